import { setImmediate } from 'node:timers/promises'
import { afterAll, describe, expect, jest, test } from '@jest/globals'
import type { ClusterId } from '../../src/core/ids.js'
import { type Clock, systemClock } from '../../src/core/io/clock.js'
import type { Cluster } from '../../src/core/model/cluster.js'
import { findUser, type HsmUser } from '../../src/core/model/hsm-user.js'
import { Secret } from '../../src/core/text/secret.js'
import type { UnsignedToken } from '../../src/hsm/api/hsm-client.js'
import { SessionPool } from '../../src/hsm/api/session-pool.js'
import type { Target } from '../../src/hsm/api/target.js'
import { Transcript } from '../../src/hsm/api/transcript.js'
import { signDigest } from '../../src/hsm/approvals/rsa.js'
import { TerminalDriver } from '../../src/hsm/pty/terminal-driver.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import type { RunningFleet } from '../harness/simulator.js'
import { keyPairOf } from '../world/signers.js'
import { clusterOf, hsmOf } from './client-config/clusters.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  APP,
  DONE,
  failureOf,
  fastForward,
  idsOf,
  lastHsm,
  NEW,
  OLD,
  SEND,
  startFleet,
} from './fleet.js'

afterAll(runUtilitiesInProcess())

// The pauses for a busy HSM take no time.
jest.spyOn(systemClock, 'wait').mockResolvedValue()

const { privateKey, publicKey } = keyPairOf('alice')

async function sign({ digests }: UnsignedToken): Promise<Buffer[]> {
  return digests.map((digest) => signDigest(privateKey, digest))
}

const USAGE_ERROR = { code: 'USAGE' }

/** A clock on which no time limit ever ends. */
const PATIENT: Clock = { now: Date.now, wait: () => new Promise(() => undefined) }
/** A clock on which each time limit ends at once. */
const IMPATIENT: Clock = { now: Date.now, wait: () => setImmediate() }

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test('a wrong password counts one failed login on the target only', async () => {
    const { sim, a, b, open } = await startFleet(utility)
    const session = await open([a, b])
    expect(await session.login(b, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'login-refused',
    })
    const hsmsWithFailure = (await sim.state()).hsms.filter(({ users }) =>
      users.some(({ failures }) => failures === 1),
    )
    expect(hsmsWithFailure.map(({ hsmId }) => hsmId)).toEqual(idsOf(b))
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
    expect(await session.readQuorum(b)).toEqual(quorum)
    expect(await session.setPassword(b, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'quorum',
    })
    await session.requestApproval(b, 'change', ADMIN)
    const approval = await session.requestApproval(b, 'change', ADMIN)
    const [signature = Buffer.alloc(0)] = await sign(approval)
    const signatures = users.map(({ name }) => ({ name, signature }))
    expect(await session.approve(b, approval, signatures)).toEqual(DONE)
    expect(await session.setPassword(b, APP, NEW, { ...SEND, approval })).toEqual(DONE)
    expect(await changed()).toEqual(idsOf(b))
  })

  test('an admin whose type is PCO can log in, and can get a new password', async () => {
    const admin = { type: 'PCO', name: 'first' } as const
    const users = [{ ...admin, password: OLD.reveal() }]
    const { a, open, changed } = await startFleet(utility, { users })
    const session = await open([a])
    expect(await session.login(a, admin, OLD, SEND)).toEqual(DONE)
    await session.setPassword(a, admin, NEW, SEND)
    expect(await changed('PCO:first')).toEqual(idsOf(a))
  })

  test('with MFA, beforeSend follows the signature', async () => {
    const alice = { type: 'CO', name: 'alice' } as const
    const users = [{ ...alice, password: OLD.reveal(), mfaKey: publicKey }]
    const { a, open } = await startFleet(utility, { users })
    const calls: string[] = []
    const options = {
      beforeSend: async () => void calls.push('send'),
      signMfa: (token: UnsignedToken) => sign(token).finally(() => calls.push('sign')),
    }
    expect(await (await open([a])).login(a, alice, OLD, options)).toEqual(DONE)
    expect(calls).toEqual(['sign', 'send'])
  })

  test('a password with a control character is refused before its command is sent', async () => {
    const { a, open } = await startFleet(utility)
    const beforeSend = jest.fn(SEND.beforeSend)
    const login = (await open([a])).login(a, APP, new Secret(`${OLD.reveal()}\rlogout`), {
      beforeSend,
    })
    await expect(login).rejects.toMatchObject(USAGE_ERROR)
    expect(beforeSend).not.toHaveBeenCalled()
  })

  test("a user's name can't add words to a command", async () => {
    const { a, openAsAdmin } = await startFleet(utility)
    const session = await openAsAdmin(a)
    const user = { ...APP, name: 'app TEST-chosen-1' }
    await expect(session.login(a, user, NEW, SEND)).rejects.toMatchObject(USAGE_ERROR)
    await expect(session.setPassword(a, user, NEW, SEND)).rejects.toMatchObject(USAGE_ERROR)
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
    expect(await failureOf(session.listUsers(a))).toMatchObject({ kind: 'disconnected' })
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
    expect(await session.listUsers(a)).not.toHaveLength(0)
  })

  test('an interrupt ends a read, but not a write', async () => {
    const { sim, a, open } = await startFleet(utility)
    const stop = new AbortController()
    const [writer, reader] = [await open([a], stop.signal), await open([a], stop.signal)]
    await writer.login(a, ADMIN, ADMIN_PASSWORD, SEND)
    await sim.fault('die-after', '--operation', 'list')
    const listing = failureOf(reader.listUsers(a))
    expect(await writer.setPassword(a, APP, NEW, { beforeSend: async () => stop.abort() })).toEqual(
      DONE,
    )
    expect(await listing).toMatchObject({ code: 'INTERRUPTED' })
    expect(await failureOf(open([a], stop.signal))).toMatchObject({ code: 'INTERRUPTED' })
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

  test("a login on a connection that was dropped meanwhile isn't taken for a refusal", async () => {
    const { sim, a, open } = await startFleet(utility)
    const session = await open([a])
    await sim.fault('unreachable', '--hsm', lastHsm(a))
    await sim.fault('unreachable', '--off')
    expect(await failureOf(session.login(a, APP, OLD, SEND))).toMatchObject({
      kind: 'disconnected',
    })
  })

  test('a silent HSM is reported as a wait, and named when the time is up', async () => {
    const { sim, a, b, open, io } = await startFleet(utility, { responseTimeoutMs: 30_000 })
    await sim.fault('silent', '--hsm', lastHsm(b))
    expect(await fastForward(() => failureOf(open([a, b])))).toMatchObject({
      kind: 'not-responding',
      where: { clusterId: b.clusterId, hsmIds: utility === 'cmu' ? idsOf(b) : [] },
    })
    const what = `an answer from ${b.id} (eu-west-1)`
    expect(io.events).toMatchObject([
      { type: 'wait-started', what },
      { type: 'wait-ended', what },
    ])
  })

  test('a pool replaces the session that has lost a connection, and keeps the others', async () => {
    const { sim, client, io, a, b } = await startFleet(utility)
    const pool = new SessionPool(client, io)
    await using _closing = { [Symbol.asyncDispose]: () => pool.close() }
    const kept = await pool.get('admin', [a])
    await kept.login(a, ADMIN, ADMIN_PASSWORD, SEND)
    await pool.get('admin', [a, b])
    expect(await pool.closeBroken([a, b], PATIENT)).toBe(false)

    await sim.fault('unreachable', '--hsm', lastHsm(b))
    await sim.fault('unreachable', '--off')
    expect(await pool.closeBroken([a, b], PATIENT)).toBe(true)
    expect(await pool.get('admin', [a])).toBe(kept)
    expect(await kept.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
    const replaced = await pool.get('admin', [a, b])
    expect(await replaced.login(b, ADMIN, ADMIN_PASSWORD, SEND)).toEqual(DONE)
  })

  test('a ping fails if one HSM is silent', async () => {
    const { sim, a, open } = await startFleet(utility, { responseTimeoutMs: 30_000 })
    const session = await open([a])
    await sim.fault('silent', '--hsm', lastHsm(a))
    expect(await fastForward(() => failureOf(session.ping(a)))).toMatchObject({
      where: { clusterId: A },
    })
  })

  test("a pool closes a silent session without waiting for the utility's answer", async () => {
    const { sim, client, io, a } = await startFleet(utility)
    const pool = new SessionPool(client, io)
    await using _closing = { [Symbol.asyncDispose]: () => pool.close() }
    await pool.get('user', [a])
    await sim.fault('silent', '--hsm', lastHsm(a))
    expect(await pool.closeBroken([a], IMPATIENT)).toBe(true)
    expect(io.events).toEqual([])

    await sim.fault('silent', '--off')
    expect(await (await pool.get('user', [a])).login(a, APP, OLD, SEND)).toEqual(DONE)
  })

  test('a login on one busy HSM is repeated, and costs no failed login', async () => {
    const { sim, a, open, io } = await startFleet(utility, { cluster: { hsms: 1 } })
    const session = await open([a])
    await sim.fault('busy', '--cluster', A)
    expect(await session.login(a, APP, NEW, SEND)).toMatchObject({ reason: 'busy' })
    expect(io.events.filter(({ type }) => type === 'wait-started')).toHaveLength(6)
    expect(await maxFailedLogins(sim)).toBe(0)
  })

  test('an address that two listed clusters have gets no session', async () => {
    const listed: Cluster[] = []
    const { a, open } = await startFleet(utility, { listedClusters: () => listed })
    listed.push(
      clusterOf(
        'd',
        'us-east-1',
        a.hsms.map(({ eniIp }, at) => ({ ...hsmOf('d', at), eniIp })),
      ),
    )
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'shared-address' })
  })

  test('a transcript has the commands and answers, but no password', async () => {
    const transcript = new Transcript()
    const { a, openAsAdmin } = await startFleet(utility, { transcript })
    await (await openAsAdmin(a)).setPassword(a, APP, NEW, SEND)
    expect(transcript.format('test')).toMatch(
      /changePswd CU app.*success|change-password.*"error_code": 0/s,
    )
    expect(transcript.format('test')).not.toContain('TEST-')
  })

  test('after the signal, a write is awaited until it is silent, and no command begins', async () => {
    const { sim, a, open, io } = await startFleet(utility)
    const stop = new AbortController()
    const [writing, idle] = [await open([a], stop.signal), await open([a], stop.signal)]
    await writing.login(a, ADMIN, ADMIN_PASSWORD, SEND)
    await sim.fault('die-after')
    const write = () => writing.setPassword(a, APP, NEW, { beforeSend: async () => stop.abort() })
    expect(await failureOf(fastForward(write))).toMatchObject({ code: 'INTERRUPTED' })
    expect(io.events).toMatchObject([{ type: 'wait-started' }, { type: 'wait-ended' }])

    const beforeSend = jest.fn(async () => undefined)
    await failureOf(idle.login(a, ADMIN, ADMIN_PASSWORD, { beforeSend }))
    expect(beforeSend).not.toHaveBeenCalled()
  })
})

test("a cluster's ID can't add words to a command of CloudHSM CLI", async () => {
  const { a, open } = await startFleet('cloudhsm-cli')
  await expect(open([{ ...a, clusterId: `${A} --help` as ClusterId }])).rejects.toMatchObject(
    USAGE_ERROR,
  )
})

describe('cmu', () => {
  test('another HSM at a known address fails the session as hsms-changed', async () => {
    const { sim, a, open } = await startFleet('cmu')
    await sim.fault('replaced', '--hsm', lastHsm(a))
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'hsms-changed' })
  })

  test("listUsers reads only its own HSM, so another one's silence doesn't matter", async () => {
    const { sim, a, b, open } = await startFleet('cmu')
    const session = await open([a, b])
    await sim.fault('silent', '--hsm', a.id)
    expect(findUser(await session.listUsers(b), APP)).toBeDefined()
  })

  test('syncUser is confirmed only after beforeSend, so nothing is copied if that throws', async () => {
    const { sim, a, b, openAsAdmin, changed } = await startFleet('cmu')
    const session = await openAsAdmin(a, b)
    await session.setPassword(a, APP, NEW, SEND)
    const user = findUser(await session.listUsers(a), APP) as HsmUser
    using send = jest.spyOn(TerminalDriver.prototype, 'send')
    const error = new Error('taken over')
    const beforeSend = () => Promise.reject(error)
    await expect(session.replicate(a, b, user, { beforeSend })).rejects.toBe(error)
    expect(send).toHaveBeenLastCalledWith({ line: `syncUser ${user.userId} 1` })
    expect(await changed()).toEqual(idsOf(a))
    expect(await operationsOf(sim, a)).not.toHaveProperty('extract')
  })

  test.each([
    ['extract', 0],
    ['insert', 1],
  ] as const)("a connection that is lost in syncUser's %s is blamed on its own HSM", async (operation, index) => {
    const { sim, a, b, openAsAdmin } = await startFleet('cmu')
    const session = await openAsAdmin(a, b)
    const user = findUser(await session.listUsers(a), APP) as HsmUser
    await sim.fault('drop', '--operation', operation)
    expect(await failureOf(session.replicate(a, b, user, SEND))).toMatchObject({
      kind: 'disconnected',
      where: { hsmIds: [idsOf(a, b)[index]] },
    })
  })

  test.each([0, 1])('a connection that is lost at a logout is blamed on HSM %i', async (index) => {
    const { sim, targetsIn, openAsAdmin } = await startFleet('cmu')
    const targets = await targetsIn(A)
    const session = await openAsAdmin(...targets)
    const lost = String(targets[index]?.id)
    await sim.fault('drop', '--hsm', lost, '--operation', 'logout')
    expect(await failureOf(session.logout())).toMatchObject({
      kind: 'disconnected',
      where: { hsmIds: [lost] },
    })
  })

  test('a logout ends each login, and asks no other HSM', async () => {
    const { sim, a, b, targetsIn, open, openAsAdmin } = await startFleet('cmu')
    const other = (await targetsIn(A))[1] as Target
    const session = await open([a, other, b])
    for (const target of [a, b]) await session.login(target, APP, OLD, SEND)
    await sim.fault('unreachable', '--hsm', other.id)
    await session.logout()
    const admin = await openAsAdmin(a, b)
    for (const target of [a, b])
      expect(await admin.setPassword(target, APP, NEW, SEND)).toEqual(DONE)
  })

  test.each([
    ['one HSM', 1],
    ['two HSMs', 2],
  ])('in a session with %s, a refused logout is repeated', async (_, count) => {
    const { sim, a, b, open, openAsAdmin } = await startFleet('cmu')
    const session = await open([a, b].slice(0, count))
    await session.login(a, APP, OLD, SEND)
    await sim.fault('refuse', '--operation', 'logout', '--nth', '1')
    await session.logout()
    expect(await (await openAsAdmin(a)).setPassword(a, APP, NEW, SEND)).toEqual(DONE)
  })

  test.each([
    ['a logout that succeeds is sent once', OLD, 1],
    ['after a failed login, the logout is refused twice', NEW, 2],
  ])('%s, and the session goes on', async (_, password, count) => {
    const { sim, a, open } = await startFleet('cmu')
    const session = await open([a])
    await session.login(a, APP, password, SEND)
    await session.logout()
    expect(await operationsOf(sim, a)).toHaveProperty('logout', count)
    expect(await session.login(a, APP, OLD, SEND)).toEqual(DONE)
  })

  test.each([
    ['one HSM, which has menus', 1],
    ['two HSMs', 2],
  ])('in a session with %s, a busy HSM is waited for at getMValue and getToken', async (_, count) => {
    const { sim, a, b, io, openAsAdmin } = await startFleet('cmu', { cluster: { quorum: 2 } })
    const session = await openAsAdmin(...[b, a].slice(0, count))
    await sim.fault('busy', '--hsm', b.id, '--times', '1')
    expect(await session.readQuorum(b)).toEqual({ change: 2, replicate: 0 })
    await sim.fault('busy', '--hsm', b.id, '--times', '1')
    expect((await session.requestApproval(b, 'change', ADMIN)).digests).toHaveLength(1)
    expect(io.events.filter(({ type }) => type === 'wait-started')).toHaveLength(2)
  })

  test.each([
    'busy',
    'unreachable',
  ])("getMValue doesn't ask another HSM, which is %s", async (fault) => {
    const { sim, a, b, open } = await startFleet('cmu', { cluster: { quorum: 2 } })
    const session = await open([a, b])
    await sim.fault(fault, '--hsm', a.id)
    expect(await session.readQuorum(b)).toMatchObject({ change: 2 })
  })

  test('a refused getMValue counts as no quorum, and its menu is aborted', async () => {
    const { sim, a, open } = await startFleet('cmu', { cluster: { quorum: 2 } })
    const session = await open([a])
    await sim.fault('refuse', '--operation', 'quorum')
    expect(await session.readQuorum(a)).toEqual({ change: 0, replicate: 0 })
    expect(await session.login(a, APP, OLD, SEND)).toEqual(DONE)
  })

  test("an admin's name can't add words to getToken, nor an approver's lines to the approval file", async () => {
    const { a, openAsAdmin } = await startFleet('cmu')
    const session = await openAsAdmin(a)
    const request = session.requestApproval(a, 'change', { ...ADMIN, name: 'admin /tmp/token' })
    await expect(request).rejects.toMatchObject(USAGE_ERROR)
    const token = { id: 'token', file: new Uint8Array(), digests: [], leftMs: 0 }
    const signatures = [
      { name: 'alice;\nApproval File = /etc/shadow', signature: new Uint8Array() },
    ]
    await expect(session.approve(a, token, signatures)).rejects.toMatchObject(USAGE_ERROR)
  })

  test('CMU in limited commands mode is refused although a prompt follows', async () => {
    const { sim, a, open } = await startFleet('cmu')
    await sim.fault('limited', '--hsm', a.id)
    expect(await failureOf(open([a]))).toMatchObject({
      kind: 'not-understood',
      message: expect.stringContaining('limited commands mode'),
    })
  })
})

/** The simulator's switches with which the utilities' output says the least. */
const behaviour = { errorTexts: 'nonsense' }

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s with nonsense for every error', (utility) => {
  test('a wrong password is a refused login', async () => {
    const { a, open } = await startFleet(utility, { behaviour })
    expect(await (await open([a])).login(a, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'login-refused',
    })
  })

  test('a refused write has failed, and the next one is done', async () => {
    const { sim, a, b, openAsAdmin } = await startFleet(utility, { behaviour })
    const session = await openAsAdmin(a, b)
    await sim.fault('refuse', '--hsm', lastHsm(a), '--operation', 'change', '--nth', '1')
    expect(await session.setPassword(a, APP, NEW, SEND)).toMatchObject({ kind: 'failed' })
    expect(await session.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
  })

  test.each([
    'login',
    'change',
    'list',
    'quorum',
  ] as const)('an HSM that is lost in a %s is found', async (operation) => {
    const cliLostInHsmInfo = operation === 'list' ? 'left-out' : 'listed'
    const { sim, a, open, openAsAdmin } = await startFleet(utility, {
      behaviour: { ...behaviour, cliLostInHsmInfo },
    })
    const session = await (operation === 'change' ? openAsAdmin(a) : open([a]))
    await sim.fault('drop', '--hsm', lastHsm(a), '--operation', operation)
    const commands = {
      login: () => session.login(a, APP, OLD, SEND),
      change: () => session.setPassword(a, APP, NEW, SEND),
      list: () => session.listUsers(a),
      quorum: () => session.readQuorum(a),
    }
    // A change connects again after either kind.
    expect((await failureOf(commands[operation]())).kind).toMatch(/^(disconnected|not-responding)$/)
  })

  test('an unreachable cluster is named at the start of a session', async () => {
    const { sim, a, open } = await startFleet(utility, { behaviour })
    await sim.fault('unreachable', '--cluster', A)
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'unreachable' })
  })
})

test("a wrong password that one busy HSM hides isn't repeated", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  const session = await open([a])
  await sim.fault('busy', '--hsm', lastHsm(a), '--times', '1')
  expect(await session.login(a, APP, NEW, SEND)).toMatchObject({
    reason: 'busy',
  })
  expect(await maxFailedLogins(sim)).toBe(1)
})

function skippingLast(target: Target): Target {
  return {
    ...target,
    hsms: target.hsms.slice(0, -1),
    ignored: [lastHsm(target)],
  }
}

test('a missing HSM that accepts connections fails the session, and only its cluster is named', async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  await sim.fault('silent', '--hsm', lastHsm(a))
  expect(await fastForward(() => failureOf(open([a])))).toMatchObject({
    kind: 'not-responding',
    where: { clusterId: A, hsmIds: [] },
  })
  await sim.fault('silent', '--off')
  await open([a])
})

test.each([
  'unreachable',
  'silent',
])("a skipped HSM that is %s doesn't stop a write", async (fault) => {
  const { sim, a, openAsAdmin, changed } = await startFleet('cloudhsm-cli')
  await sim.fault(fault, '--hsm', lastHsm(a))
  const target = skippingLast(a)
  expect(
    await (await fastForward(() => openAsAdmin(target))).setPassword(target, APP, NEW, SEND),
  ).toEqual(DONE)
  expect(await changed()).toEqual(idsOf(target))
})

test("a skipped HSM that is up doesn't count for a needed one that is down", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  const down = idsOf(a).slice(0, 1)
  await sim.fault('unreachable', '--hsm', ...down)
  expect(await failureOf(open([skippingLast(a)]))).toMatchObject({
    kind: 'unreachable',
    where: { hsmIds: down },
  })
})

test('an added HSM fails sessions until the target lists it', async () => {
  const { sim, a, open, targetIn } = await startFleet('cloudhsm-cli')
  await open([a])
  await sim.fault('added', '--cluster', A)
  expect(await failureOf(open([a]))).toMatchObject({ kind: 'hsms-changed' })
  await open([await targetIn(A)])
})

test("a successful login doesn't count if an HSM was lost in it", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', {
    behaviour: { cliLoginRefusedByOne: 'success' },
  })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'login')
  expect(await failureOf(session.login(a, APP, OLD, SEND))).toMatchObject({ kind: 'disconnected' })
})

test.each([
  'left-out',
  'listed',
])("a lost HSM that is %s in hsm-info doesn't refuse a login", async (reading) => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', {
    behaviour: { cliLostInHsmInfo: reading },
  })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'login')
  expect(await failureOf(session.login(a, APP, OLD, SEND))).toMatchObject({ kind: 'disconnected' })
})

test.each([
  'distinct',
  'equal',
])("with %s serial numbers, a list of users doesn't count if an HSM was lost in it", async (cliSerialNumbers) => {
  const { sim, a, open } = await startFleet('cloudhsm-cli', { behaviour: { cliSerialNumbers } })
  const session = await open([a])
  await sim.fault('drop', '--hsm', lastHsm(a), '--operation', 'list')
  expect(await failureOf(session.listUsers(a))).toMatchObject({ kind: 'disconnected' })
})

test('hsm-info and list-quorum-values come without a login, --cluster-id ends each command, and key list pages by offset (cloudhsm_cli-*)', async () => {
  const keys = [{ label: 'key', type: 'aes', owner: 'app', count: 201 }]
  const { a, open } = await startFleet('cloudhsm-cli', { cluster: { keys, hsms: 2 } })
  using send = jest.spyOn(TerminalDriver.prototype, 'send')
  const session = await open([a])
  await session.readQuorum(a)
  await session.login(a, APP, OLD, { ...SEND, signMfa: sign })
  await session.keys?.list(a)
  const commands = send.mock.calls.map(([{ line }]) => line).filter((line) => line.includes(' '))
  expect(commands).toEqual(
    [
      '^cluster hsm-info',
      'list-quorum-values',
      'mfa-token-sign --token \\S+',
      'hsm-info',
      '--max-items 200',
      '--starting-token 199',
      'hsm-info',
    ].map((command) => expect.stringMatching(`${command} --cluster-id ${A}$`)),
  )
})

test.each([
  true,
  false,
])('--config is used whether the help lists it or not: %s (cloudhsm_cli-login, of 2023 and later)', async (cliConfigInHelp) => {
  const { a, open } = await startFleet('cloudhsm-cli', { behaviour: { cliConfigInHelp } })
  await expect(open([a])).resolves.toBeDefined()
})

test.each([
  ['per-service', '5.17.1', 'APPROVAL_NEEDED'],
  ['per-service', '5.16.1', 'APPROVAL_NEEDED'],
  ['per-user', '5.17.1', 'a token'],
])("with one token %s in %s, another admin's leads to %s (quorum-auth-chsm-cli, cloudhsm_cli-qm-token-gen)", async (tokenLimit, cliVersion, expected) => {
  const users = [{ type: 'CO', name: 'night_ops', password: 'TEST-other-1' }]
  const { sim, a, openAsAdmin } = await startFleet('cloudhsm-cli', {
    users,
    behaviour: { tokenLimit, cliVersion },
  })
  for (const user of ['CO:night_ops', 'CU:app']) await sim.fault('left-token', '--user', user)
  const checked = (await openAsAdmin(a)).requireNoBlockingToken?.(a, ADMIN)
  expect(
    await checked?.then(
      () => 'a token',
      (error) => error.code,
    ),
  ).toBe(expected)
})

describe('keys', () => {
  const OTHER = { type: 'CU', name: 'other', password: 'TEST-other-1' }
  const loggedIn = async (keys: readonly object[], behaviour = {}, hsms = 2) => {
    const { sim, b, open } = await startFleet('cloudhsm-cli', {
      users: [OTHER],
      cluster: { keys, hsms },
      behaviour,
    })
    const session = await open([b])
    await session.login(b, APP, OLD, SEND)
    return {
      sim,
      b,
      list: async (beforePage?: () => Promise<void>) =>
        (await session.keys?.list(b, beforePage)) ?? [],
    }
  }

  test('a list has owned, shared and all public keys, despite log lines and odd labels', async () => {
    const keys = [
      { label: 'a "b" \\ {\n}\u001b[2J\u009b\u007f\u202e é', owner: 'app' },
      { label: 'shared', type: 'aes', owner: 'other', sharedWith: ['app'] },
      { label: 'foreign', owner: 'other' },
    ]
    const { list } = await loggedIn(keys, { cliLogNoise: 2 })
    const [app, other] = ['app', 'other'].map((name) => ({ name, isEverywhere: true }))
    const reference = expect.stringMatching(/^0x[\da-f]{16}$/)
    expect(await list()).toMatchObject([
      { keyClass: 'public-key', owner: 'app' },
      { reference, label: 'a "b" \\ {?}?[2J??? é', keyClass: 'private-key', users: [app] },
      { reference, label: 'shared', owner: 'other', users: [other, app] },
      { label: 'foreign-public', owner: 'other' },
    ])
  })

  test('a list of keys can be ended between two pages', async () => {
    const { sim, list } = await loggedIn([{ label: 'key', type: 'aes', owner: 'app', count: 401 }])
    let pages = 0
    const listing = list(async () => {
      if (++pages === 2) throw new Error('a lease has appeared')
    })
    await expect(listing).rejects.toThrow('a lease has appeared')
    const { hsms } = await sim.state({ counters: true })
    expect(hsms.flatMap(({ operations }) => operations?.['describe-keys'] ?? [])).toEqual([1, 1])
  })

  test('a list of keys reads all pages', async () => {
    const { list } = await loggedIn([{ label: 'key', type: 'aes', owner: 'app', count: 401 }])
    expect((await list()).map(({ label }) => label)).toEqual(
      Array.from({ length: 401 }, (_, at) => `key-${at + 1}`),
    )
  })

  test('a list of keys works in a cluster with one HSM', async () => {
    const { list } = await loggedIn([{ label: 'key', type: 'aes', owner: 'app' }], {}, 1)
    expect(await list()).toMatchObject([{ checkValue: expect.any(String), isOnEveryHsm: true }])
  })

  test("a list of keys doesn't count if an HSM was lost in it", async () => {
    const { sim, b, list } = await loggedIn([{ label: 'key', owner: 'app' }])
    await sim.fault('drop', '--hsm', lastHsm(b), '--operation', 'list-keys')
    expect(await failureOf(list())).toMatchObject({ kind: 'disconnected' })
  })
})

test('"HSM is disconnected" at an open port points to mutual TLS (pix-proxy-samples)', async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  await sim.fault('mtls')
  expect(await failureOf(open([a]))).toMatchObject({ kind: 'turned-away' })
})

/** Returns how often a target of CMU has got each operation. */
async function operationsOf(sim: RunningFleet, { id }: Target) {
  return (await sim.state({ counters: true })).hsms.find(({ hsmId }) => hsmId === id)?.operations
}

/** Returns the highest count of failed logins that any user has on any HSM. */
async function maxFailedLogins(sim: RunningFleet): Promise<number> {
  const { hsms } = await sim.state()
  return Math.max(...hsms.flatMap(({ users }) => users.map(({ failures }) => failures)))
}
