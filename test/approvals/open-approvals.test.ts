import { expect, jest, test } from '@jest/globals'
import { type ApprovalEvent, NotApproved, type Subject } from '../../src/approvals/approvals.js'
import { openApprovals } from '../../src/approvals/open-approvals.js'
import type { DirectorySigner, ProgramSigner, Signer } from '../../src/approvals/signers.js'
import type { SigningRequest } from '../../src/approvals/signing-request.js'
import { messageOf } from '../../src/cli/catalog/catalog.js'
import { LockstepError } from '../../src/common/errors.js'
import { sha256 } from '../../src/common/sha256.js'
import type { Answer, ApprovalToken, HsmSession, RefusalReason } from '../../src/hsm/hsm-client.js'
import { isSignedBy, keysOf } from '../helpers/rsa-keys.js'
import { DIGEST, signedBy, TOKEN } from './fixtures.js'

const MINUTE = 60_000
const DONE: Answer = { kind: 'done' }
const refused = (reason: RefusalReason, text = 'refused'): Answer => ({
  kind: 'refused',
  reason,
  text,
})

const SUBJECT = {
  operation: 'set-password',
  target: {
    region: 'us-east-1',
    clusterId: 'cluster-aaaaaaaaaaa',
    hsms: [{ hsmId: 'hsm-aaaaaaaaaaa' }],
  },
  user: { type: 'CU', name: 'app' },
  password: 'new',
  admin: { type: 'CO', name: 'admin' },
} as unknown as Subject

const program: ProgramSigner = { sign: async (request, name) => signedBy(name, request) }
const failing: ProgramSigner = {
  sign: () =>
    Promise.reject(
      new LockstepError({ code: 'SIGNER_FAILED', reason: 'ended', ending: 'exited with 3' }),
    ),
}
const hanging: ProgramSigner = {
  sign: (_request, _name, signal) =>
    new Promise((_, reject) =>
      signal.addEventListener('abort', () =>
        reject(new LockstepError({ code: 'SIGNER_FAILED', reason: 'ended', ending: 'killed' })),
      ),
    ),
}
const unwritable: DirectorySigner = {
  post: () =>
    Promise.reject(
      new LockstepError({
        code: 'REQUEST_UNWRITABLE',
        reason: 'requests',
        path: 'no folder',
        fault: { kind: 'system', errno: 'ENOENT', syscall: 'mkdir' },
      }),
    ),
}

/** A directory in which `files` says what there is at each poll, counted from 1. */
const directory = (
  files: (request: SigningRequest, poll: number) => Record<string, Uint8Array>,
) => {
  const closed: string[] = []
  const post: DirectorySigner['post'] = async (request) => {
    let polls = 0
    return {
      folder: `requests/${request.number}`,
      answers: async () => new Map(Object.entries(files(request, ++polls))),
      close: async (reason) => void closed.push(reason),
    }
  }
  return { post, closed }
}

const people = (...names: string[]) =>
  directory((request) => Object.fromEntries(names.map((name) => [name, signedBy(name, request)])))

/** A run with a quorum of 2, tokens that last 10 minutes, and `--wait-for-approval 25m`. */
const setUp = (signers: Record<string, Signer>, { allowSelfApproval = false } = {}) => {
  const time = { now: 0 }
  const clock = {
    now: () => new Date(time.now),
    wait: async (ms: number) => {
      time.now += ms
    },
  }
  const all = Object.entries(signers).map(([name, signer]) => ({
    name,
    publicKey: keysOf(name).publicKey,
    signer,
  }))
  const events: ApprovalEvent[] = []
  const interrupt = new AbortController()
  const approvals = openApprovals(
    {
      approvers: () => all,
      mfa: (_, user) => all.find(({ name }) => name === user.name),
      waitMs: 25 * MINUTE,
      allowSelfApproval,
    },
    clock,
  )({
    describe: messageOf,
    rotationId: null,
    signal: interrupt.signal,
    onEvent: async (event) => void events.push(event),
  })
  let tokens = 0
  const session = {
    quorum: jest.fn(async () => ({ change: 2, replicate: 0 })),
    approve: jest.fn<HsmSession['approve']>(async () => DONE),
    requestApproval: async (): Promise<ApprovalToken> => {
      const id = `token-${++tokens}`
      return {
        id,
        file: TOKEN,
        digests: [{ hsmId: null, digest: sha256(id) }],
        leftMs: 10 * MINUTE,
      }
    },
  }
  /** The token of each write. */
  const writes: (string | undefined)[] = []
  const write = (answers: Answer[] = [], { subject = SUBJECT, needed = 2 } = {}) =>
    approvals.withQuorum(session as unknown as HsmSession, subject, needed, async (token) => {
      writes.push(token?.id)
      return answers.shift() ?? DONE
    })
  const submitted = () =>
    session.approve.mock.calls.map(([, , signatures]) => signatures.map(({ name }) => name))
  const log = () =>
    events.map((event) =>
      event.type === 'signing-requested' ? `ask [${event.folders}]` : `${event.type} ${event.by}`,
    )
  return { approvals, session, time, interrupt, write, writes, submitted, log }
}

const notApproved = (text: string) => ({
  name: NotApproved.name,
  message: expect.stringContaining(text),
})

test('a write that needs no quorum runs without a request', async () => {
  const run = setUp({ alice: program, bob: program })
  expect(await run.write([], { needed: 1 })).toBe(DONE)
  expect([run.writes, run.log()]).toEqual([[undefined], []])
})

test('only as many programs as needed sign, and no request is posted', async () => {
  const spare = { sign: jest.fn(program.sign) }
  const run = setUp({
    admin: program,
    carol: people('carol'),
    alice: program,
    bob: program,
    app: spare,
  })
  await run.write()
  expect([run.writes, run.submitted()]).toEqual([['token-1'], [['alice', 'bob']]])
  expect(run.log()).toEqual(['ask []', 'signed alice', 'signed bob'])
  expect(spare.sign).not.toHaveBeenCalled()
})

test('the admin counts as an approver only with --allow-self-approval', async () => {
  const signers = { admin: program, alice: program }
  await expect(setUp(signers).write()).rejects.toMatchObject(notApproved('needs 2 approvers'))
  expect(await setUp(signers, { allowSelfApproval: true }).write()).toBe(DONE)
})

test('people who share a directory get one request, which is closed when they have signed', async () => {
  const inbox = people('alice', 'bob', 'carol')
  const run = setUp({ alice: inbox, bob: inbox, carol: inbox })
  await run.write()
  expect([run.log(), inbox.closed]).toEqual([
    ['ask [requests/1]', 'signed alice', 'signed bob'],
    ['signed'],
  ])
})

test.each([
  ['fails', failing],
  ['hangs', hanging],
  ["uses another's key", { sign: async (request: SigningRequest) => signedBy('alice', request) }],
])('a person signs instead of a program that %s', async (_, bob) => {
  const run = setUp({ alice: program, bob, carol: people('carol') })
  await run.write()
  expect(run.submitted()).toEqual([['alice', 'carol']])
  expect(run.log()).toContain('ask [requests/1]')
})

test('too few working signers end the wait at once, with each failure', async () => {
  const run = setUp({ alice: failing, bob: unwritable, carol: people() })
  await expect(run.write()).rejects.toMatchObject(
    notApproved('alice: the signing command exited with 3'),
  )
  expect(run.log()).toEqual([
    'ask [requests/1]',
    'signature-rejected bob',
    'signature-rejected alice',
  ])
  expect(run.time.now).toBeLessThan(MINUTE)
})

test('wrong and misnamed files are reported once, half-written ones never, and can be corrected', async () => {
  const inbox = directory((request, poll) => ({
    Alice: signedBy('alice', request).subarray(0, poll === 1 ? 100 : 256),
    bob: signedBy(poll < 6 ? 'alice' : 'bob', request),
    bbo: signedBy('bob', request),
  }))
  const run = setUp({ alice: inbox, bob: inbox })
  await run.write()
  expect(run.log().slice(1)).toEqual([
    'signed alice',
    'signature-rejected bob',
    'signature-rejected bbo',
    'signed bob',
  ])
})

test('an expired token is requested again until --wait-for-approval is over', async () => {
  const inbox = people()
  const run = setUp({ alice: program, bob: inbox })
  await expect(run.write()).rejects.toMatchObject(notApproved('--wait-for-approval'))
  expect([inbox.closed, run.time.now, run.writes]).toEqual([
    ['expired', 'expired', 'expired'],
    25 * MINUTE,
    [],
  ])
})

test('an interrupt ends the wait and cancels the request', async () => {
  const inbox = directory(() => {
    run.interrupt.abort()
    return {}
  })
  const run = setUp({ alice: inbox, bob: hanging })
  await expect(run.write()).rejects.toMatchObject(notApproved('interrupted'))
  expect(inbox.closed).toEqual(['canceled'])
})

test('an unused approval is reused, but only once, for the same change and before it expires', async () => {
  const run = setUp({ alice: program, bob: program })
  const loggedIn = () => [refused('user-logged-in')]
  await run.write(loggedIn())
  await run.write()
  await run.write(loggedIn())
  run.time.now += 10 * MINUTE
  await run.write(loggedIn())
  await run.write([], { subject: { ...SUBJECT, password: 'old' } })
  expect(run.writes).toEqual(['token-1', 'token-1', 'token-2', 'token-3', 'token-4'])
})

test('a quorum that was set after preflight is approved after the first refusal', async () => {
  const run = setUp({ alice: program, bob: program })
  expect(await run.write([refused('quorum')], { needed: 0 })).toBe(DONE)
  expect(run.writes).toEqual([undefined, 'token-1'])
})

test('the third quorum refusal is returned to the caller', async () => {
  const run = setUp({ alice: program, bob: program })
  expect(await run.write(Array(4).fill(refused('quorum')))).toEqual(refused('quorum'))
  expect(run.writes).toEqual(['token-1', 'token-2', 'token-3'])
})

test('signatures that the HSMs reject, on approval or on the write, are not requested again', async () => {
  const run = setUp({ alice: program, bob: program })
  const invalid = refused('quorum', 'Invalid signature')
  await expect(run.write([invalid])).rejects.toMatchObject(
    notApproved('Check that each --approver-key'),
  )
  run.session.approve.mockResolvedValue(invalid)
  await expect(run.write()).rejects.toMatchObject(notApproved('signatures of alice, bob'))
  expect(run.writes).toEqual(['token-1'])
})

test('MFA returns a checked signature for each digest, and has no signer for other users', async () => {
  const digests = [DIGEST, sha256('second HSM')]
  const token = { file: TOKEN, digests: digests.map((digest) => ({ hsmId: null, digest })) }
  const signatures = await setUp({ app: program }).approvals.mfa(SUBJECT)?.sign(token)
  const { publicKey } = keysOf('app')
  expect(
    signatures?.map((signature, at) => isSignedBy(publicKey, digests[at] as Buffer, signature)),
  ).toEqual([true, true])
  await expect(setUp({ app: people() }).approvals.mfa(SUBJECT)?.sign(token)).rejects.toThrow(
    NotApproved,
  )
  expect(setUp({ alice: program }).approvals.mfa(SUBJECT)).toBeUndefined()
})
