import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { signDigest } from '../../src/approvals/signature.js'
import { findUser, type HsmUser } from '../../src/common/hsm-user.js'
import type { ClusterId } from '../../src/common/ids.js'
import { Secret } from '../../src/common/secret.js'
import { collectSilences, type Silence } from '../../src/common/silence.js'
import type { Mfa } from '../../src/hsm/hsm-client.js'
import { TerminalDriver } from '../../src/hsm/process/terminal-driver.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { keysOf } from '../helpers/rsa-keys.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  APP,
  DONE,
  failureOf,
  idsOf,
  lastHsm,
  NEW,
  OLD,
  SEND,
  startFleet,
} from './fleet.js'

afterAll(runUtilitiesInProcess())

const { key, publicKey } = keysOf('signer')
const mfa: Mfa = {
  publicKey,
  isQuorumKey: false,
  sign: async ({ digests }) => digests.map(({ digest }) => signDigest(key, digest)),
}

const NOT_TYPABLE = { code: 'NOT_TYPABLE' }

/** Other interpretations of what AWS documents. */
const VARIANTS = {
  cmu: [
    {},
    {
      promptStyle: 'wide',
      successLines: false,
      syncUserWording: 'sibling',
      createUserWording: 'sentence',
    },
  ],
  'cloudhsm-cli': [
    {},
    {
      cliLineEditor: 'asks-cursor',
      cliTwoLoginsPrompt: 'default',
      cliSerialNumbers: 'equal',
      cliWrongPasswordCounts: 'one-hsm',
      cliLogNoise: 1,
    },
    { cliPromptStream: 'stderr', cliLogNoise: 3, cliDiscovery: false, cliVersion: '5.15.0' },
  ],
}

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test.each<object>(
    VARIANTS[utility],
  )('a session changes, creates and replicates users with %j', async (behaviour) => {
    const { a, b, open, openAsAdmin, changed } = await startFleet(utility, { behaviour })
    const admin = await openAsAdmin(a, b)
    expect(await admin.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
    expect(await changed()).toEqual(idsOf(a))

    const added = { type: 'CU', name: 'added' } as const
    expect(await admin.createUser(a, added, NEW, SEND)).toEqual(DONE)
    expect(await admin.createUser(a, added, OLD, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'user-exists',
    })
    const lists = await admin.listUsers()
    expect(findUser(lists.get(b.id) ?? [], added)).toBeUndefined()
    expect(
      await admin.replicate(a, b, findUser(lists.get(a.id) ?? [], added) as HsmUser, SEND),
    ).toEqual(DONE)
    expect(await changed('CU:added')).toEqual(idsOf(a, b))

    const user = await open([a])
    expect(await user.login(a, APP, NEW, SEND)).toEqual(DONE)
    expect(await admin.setPassword(a, APP, OLD, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'user-logged-in',
    })
    await user.logout()
    expect(await admin.setPassword(a, APP, OLD, SEND)).toEqual(DONE)
  })

  test('a wrong password counts one failed login on the target only', async () => {
    const { sim, a, b, open } = await startFleet(utility)
    const session = await open([a, b])
    expect(await session.login(b, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'login-refused',
    })
    const counted = (await sim.state()).hsms.filter(({ users }) =>
      users.some(({ failures }) => failures === 1),
    )
    expect(counted.map(({ hsmId }) => hsmId)).toEqual(idsOf(b))
  })

  test('a write that fails with an unknown message counts as failed, and can be repeated', async () => {
    const { sim, a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    await sim.fault('refuse', '--hsm', lastHsm(a), '--operation', 'change', '--nth', '1')
    expect(await session.setPassword(a, APP, NEW, SEND)).toMatchObject({ kind: 'failed' })
    expect(await session.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
  })

  test('a write needs approvals if the cluster has a quorum', async () => {
    const users = ['alice', 'bob'].map((name) => ({
      type: 'CO',
      name,
      password: 'TEST-admin-2',
      quorumKey: publicKey,
    }))
    const { b, a, openAsAdmin, changed } = await startFleet(utility, {
      users,
      cluster: { quorum: 2 },
    })
    const session = await openAsAdmin(a, b)
    const quorum = { change: 2, replicate: 0 }
    expect(await session.quorum(b)).toEqual(quorum)
    if (utility === 'cmu') expect((await session.quorums?.())?.get(b.id)).toEqual(quorum)
    expect(await session.setPassword(b, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'quorum',
    })
    await session.requestApproval(b, 'change', ADMIN)
    const approval = await session.requestApproval(b, 'change', ADMIN)
    if (approval === null) throw new Error('expected a token')
    const [signature = Buffer.alloc(0)] = await mfa.sign(approval)
    const signatures = users.map(({ name }) => ({ name, signature }))
    expect(await session.approve(b, approval, signatures)).toEqual(DONE)
    expect(await session.setPassword(b, APP, NEW, { ...SEND, approval })).toEqual(DONE)
    expect(await changed()).toEqual(idsOf(b))
  })

  test('with MFA, beforeSend follows the signature and a change registers MFA again', async () => {
    const alice = { type: 'CO', name: 'alice' } as const
    const users = [{ ...alice, password: OLD.reveal(), mfaKey: publicKey }]
    const { a, open, openAsAdmin } = await startFleet(utility, { users })
    const calls: string[] = []
    const options = {
      beforeSend: async () => void calls.push('send'),
      mfa: {
        ...mfa,
        sign: (token) => mfa.sign(token).finally(() => calls.push('sign')),
      } satisfies Mfa,
    }
    const admin = await openAsAdmin(a)
    expect(await admin.setPassword(a, alice, NEW, options)).toEqual(DONE)
    expect(await (await open([a])).login(a, alice, NEW, options)).toEqual(DONE)
    expect(calls).toEqual(['sign', 'send', 'sign', 'send'])
    expect(findUser((await admin.listUsers()).get(a.id) ?? [], alice)).toMatchObject({ mfa: true })
  })

  test('a password with a control character is refused before its command is sent', async () => {
    const { a, open } = await startFleet(utility)
    const beforeSend = jest.fn(SEND.beforeSend)
    const login = (await open([a])).login(a, APP, new Secret(`${OLD.reveal()}\rlogout`), {
      beforeSend,
    })
    await expect(login).rejects.toMatchObject(NOT_TYPABLE)
    expect(beforeSend).not.toHaveBeenCalled()
  })

  test("a user's name can't add words to a command", async () => {
    const { a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    const user = { ...APP, name: 'app TEST-chosen-1' }
    await expect(session.login(a, user, NEW, SEND)).rejects.toMatchObject(NOT_TYPABLE)
    await expect(session.setPassword(a, user, NEW, SEND)).rejects.toMatchObject(NOT_TYPABLE)
  })

  test('a write is typed right after beforeSend, before any other work can run', async () => {
    const { a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    const send = jest.spyOn(TerminalDriver.prototype, 'send')
    let typed = 0
    const beforeSend = async () => {
      send.mockClear()
      process.nextTick(() => {
        typed = send.mock.calls.length
      })
    }
    await session.setPassword(a, APP, NEW, { beforeSend }).finally(() => send.mockRestore())
    expect(typed).toBe(1)
  })

  test('if beforeSend throws, nothing is written and the session has ended', async () => {
    const { a, openAsAdmin, changed } = await startFleet(utility)
    const session = await openAsAdmin(a)
    const error = new Error('taken over')
    await expect(
      session.setPassword(a, APP, NEW, { beforeSend: () => Promise.reject(error) }),
    ).rejects.toBe(error)
    expect(await failureOf(session.listUsers())).toMatchObject({ kind: 'disconnected' })
    expect(await changed()).toEqual([])
  })

  test('a write to a busy HSM is retried, with beforeSend before each attempt', async () => {
    const { sim, a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    await sim.fault('busy', '--cluster', A, '--times', '1')
    const beforeSend = jest.fn(SEND.beforeSend)
    expect(await session.setPassword(a, APP, NEW, { beforeSend })).toEqual(DONE)
    expect(beforeSend).toHaveBeenCalledTimes(2)
    await sim.fault('busy', '--cluster', A, '--times', '1')
    expect((await session.listUsers()).get(a.id)).not.toHaveLength(0)
  })

  test('an interrupt ends a read, but not a write', async () => {
    const { sim, a, open } = await startFleet(utility)
    const stop = new AbortController()
    const [writer, reader] = [await open([a], stop.signal), await open([a], stop.signal)]
    await writer.login(a, ADMIN, ADMIN_PASSWORD, SEND)
    await sim.fault('die-after', '--operation', 'list')
    const listing = failureOf(reader.listUsers())
    expect(await writer.setPassword(a, APP, NEW, { beforeSend: async () => stop.abort() })).toEqual(
      DONE,
    )
    expect(await listing).toMatchObject({ kind: 'disconnected', message: 'interrupted' })
    expect(await failureOf(open([a], stop.signal))).toMatchObject({ kind: 'disconnected' })
  })

  test('an HSM that refuses connections is named alone, in a session and at the next start', async () => {
    const { sim, a, b, open, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a, b)
    await sim.fault('unreachable', '--hsm', lastHsm(b))
    const expected = {
      kind: 'unreachable',
      where: { clusterId: b.clusterId, hsmIds: [lastHsm(b)] },
    }
    expect(await failureOf(session.setPassword(b, APP, NEW, SEND))).toMatchObject(expected)
    expect(await failureOf(open([a, b]))).toMatchObject(expected)
  })

  test('a connection that is lost after a write breaks the session', async () => {
    const { sim, a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    await sim.fault('drop', '--hsm', lastHsm(a), '--executes')
    expect(await failureOf(session.setPassword(a, APP, NEW, SEND))).toMatchObject({
      kind: 'disconnected',
    })
  })

  test('a silent target is announced once for all sessions, and then times out', async () => {
    const announced = new Set<Silence>()
    let present: readonly Silence[] = []
    const onSilence = collectSilences((silences) => {
      present = silences
      for (const silence of silences) announced.add(silence)
    })
    const { sim, a, b, open } = await startFleet(utility, { responseTimeoutMs: 3000, onSilence })
    await sim.fault('silent', '--hsm', lastHsm(b))
    const where = {
      region: b.region,
      clusterId: b.clusterId,
      hsmIds: utility === 'cmu' ? idsOf(b) : [],
    }
    const failures = await Promise.all([failureOf(open([a, b])), failureOf(open([b]))])
    expect(failures).toMatchObject(Array(2).fill({ kind: 'not-responding', where }))
    // On a busy machine, the other cluster may be slow enough to be announced too.
    const ofB = [...announced].filter((silence) => JSON.stringify(silence).includes(b.clusterId))
    expect(ofB).toEqual([{ kind: 'hsm', suspects: [where], giveUpAt: expect.any(String) }])
    expect(present).toEqual([])
  })

  test('after the signal, a write is awaited until it is silent, and no command begins', async () => {
    const onSilence = jest.fn(() => () => {})
    const { sim, a, open } = await startFleet(utility, { responseTimeoutMs: 4500, onSilence })
    const stop = new AbortController()
    const [writing, idle] = [await open([a], stop.signal), await open([a], stop.signal)]
    await writing.login(a, ADMIN, ADMIN_PASSWORD, SEND)
    await sim.fault('die-after')
    onSilence.mockClear()
    const write = writing.setPassword(a, APP, NEW, { beforeSend: async () => stop.abort() })
    expect(await failureOf(write)).toMatchObject({ kind: 'disconnected', message: 'interrupted' })
    expect(onSilence).toHaveBeenCalledTimes(1)

    const beforeSend = jest.fn(async () => undefined)
    await failureOf(idle.login(a, ADMIN, ADMIN_PASSWORD, { beforeSend }))
    expect(beforeSend).not.toHaveBeenCalled()
  })

  test('another HSM at a known address fails the session as hsms-changed', async () => {
    const { sim, a, open } = await startFleet(utility)
    await open([a])
    await sim.fault('replaced', '--hsm', lastHsm(a))
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'hsms-changed' })
  })
})

test("a cluster's ID can't add words to a command of CloudHSM CLI", async () => {
  const { a, open } = await startFleet('cloudhsm-cli')
  await expect(open([{ ...a, clusterId: `${A} --help` as ClusterId }])).rejects.toMatchObject(
    NOT_TYPABLE,
  )
})

describe('cmu', () => {
  test("an admin's name can't add words to getToken, nor an approver's lines to the approval file", async () => {
    const { a, openAsAdmin } = await startFleet('cmu')
    const session = await openAsAdmin(a)
    const request = session.requestApproval(a, 'change', { ...ADMIN, name: 'admin /tmp/token' })
    await expect(request).rejects.toMatchObject(NOT_TYPABLE)
    const token = { id: 'token', file: new Uint8Array(), digests: [], leftMs: 0 }
    const signatures = [
      { name: 'alice;\nApproval File = /etc/shadow', signature: new Uint8Array() },
    ]
    await expect(session.approve(a, token, signatures)).rejects.toMatchObject(NOT_TYPABLE)
  })

  test('CMU in limited commands mode is refused although a prompt follows', async () => {
    const { sim, a, open } = await startFleet('cmu')
    await sim.fault('limited', '--hsm', a.id)
    expect(await failureOf(open([a]))).toMatchObject({
      kind: 'not-understood',
      message: expect.stringContaining('limited commands mode'),
    })
  })

  test("an HSM that CMU itself has given up is silent, and so isn't waited for again", async () => {
    const behaviour = { connectTimeoutMs: 3000 }
    const { sim, a, open } = await startFleet('cmu', { responseTimeoutMs: 4500, behaviour })
    await sim.fault('silent', '--hsm', a.id)
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'not-responding' })
  })

  test('a listUsers of many HSMs names the HSM that it waits for', async () => {
    const { sim, targetsIn, open } = await startFleet('cmu', { responseTimeoutMs: 3000 })
    const targets = await targetsIn(A)
    const session = await open(targets)
    const silent = idsOf(...targets).slice(1, 2)
    await sim.fault('silent', '--hsm', ...silent)
    expect(await failureOf(session.listUsers())).toMatchObject({
      kind: 'not-responding',
      where: { hsmIds: silent },
    })
  })
})

test("a write that CloudHSM CLI itself has given up is silent, and so isn't waited for again", async () => {
  const options = { responseTimeoutMs: 4500, behaviour: { cliTimeoutMs: 3000 } }
  const { sim, a, openAsAdmin } = await startFleet('cloudhsm-cli', options)
  const session = await openAsAdmin(a)
  await sim.fault('silent', '--hsm', lastHsm(a))
  const failure = await failureOf(session.setPassword(a, APP, NEW, SEND))
  expect(failure).toMatchObject({ kind: 'not-responding' })
})
