import { expect, test } from '@jest/globals'
import { advise, errorOf } from '../../../src/cli/advice/advise.js'
import { exitCodeOfRotation } from '../../../src/cli/advice/exit-code.js'
import { formatNotice } from '../../../src/cli/catalog/catalog.js'
import type { Problem } from '../../../src/common/problems/problem.js'
import { withoutText } from '../../../src/common/recorded-problems.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import { lineOf } from '../../helpers/command-line.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  OWNER,
  run,
  stopped,
  summaryAfter,
  US,
  unreachable,
} from '../../helpers/events.js'

const commandsAfter = (events: readonly RotationEvent[], line = lineOf('rotate start')) =>
  advise(summaryAfter(events), line)?.next.map(({ command }) =>
    command?.replace('lockstep rotate ', ''),
  )

const INTERRUPTED = stopped({ code: 'INTERRUPTED' })
const UNREADABLE: Problem = {
  code: 'STORE_UNREADABLE',
  reason: 'file',
  path: 'store.age',
  fault: { kind: 'system', errno: 'EISDIR', syscall: 'read' },
}
const BUSY: Problem = { code: 'STORE_BUSY', store: 'file:store.age' }

test('the advice for a refused dry run repeats the typed command, with --dry-run', () => {
  const line = lineOf('rotate start', ['--dry-run', '--reason', "Bob's request", '--json'])
  expect(commandsAfter([run(), INTERRUPTED], line)).toEqual([
    "start payments --dry-run --reason 'Bob'\\''s request'",
  ])
})

test('without a family, resume and rollback name the rotation', () => {
  const line = lineOf('rotate start', '--user CU:app --store file:s --pause-before canary', null)
  expect(
    commandsAfter([...begun(), stopped({ code: 'PAUSE_REQUESTED', before: 'canary' })], line),
  ).toEqual([
    'resume --user CU:app --store file:s --rotation r-1',
    'rollback --user CU:app --store file:s --rotation r-1',
  ])
})

test('no rollback is offered if the old password is unknown and something was written', () => {
  expect(commandsAfter([...begun({ knowsOld: false }), ...change(US), INTERRUPTED])).toEqual([
    'resume payments',
  ])
})

test('the advice is rollback, not resume, if a rollback stopped before it updated the record', () => {
  const events = [...begun(), stopped({ code: 'OWNER_MAY_BE_RUNNING', owner: OWNER })]
  expect(commandsAfter(events, lineOf('rotate rollback'))).toEqual(['rollback payments --yes'])
})

test('a resume repeats --new-password only if it may not have replaced the pending one', () => {
  const line = lineOf('rotate resume', '--new-password generate')
  expect(commandsAfter([...begun(), stopped(BUSY)], line)?.[1]).toBe(
    'resume payments --new-password generate',
  )
  expect(commandsAfter([...begun(), stopped(unreachable(US))], line)?.[0]).toBe('resume payments')
})

test.each<[string, Problem[], string | undefined]>([
  [
    'two HSMs',
    [unreachable(hsmOf(US, 0)), unreachable(hsmOf(EU, 1))],
    '--skip hsm-a1 --skip hsm-b2',
  ],
  [
    'all HSMs of a cluster',
    [unreachable(hsmOf(EU, 0)), unreachable(hsmOf(EU, 1))],
    '--skip cluster-b',
  ],
  [
    'a Region and its HSM',
    [
      unreachable(hsmOf(EU, 0)),
      { code: 'REGION_NOT_RESPONDING', where: { ...EU, hsmIds: [] }, detail: '' },
    ],
    '--skip eu-west-1',
  ],
  ['everything', [unreachable(US), unreachable(EU)], undefined],
])('one command skips %s, if any HSM is left', (_, problems, flags) => {
  expect(commandsAfter([run(), stopped(...problems)])?.[1]).toBe(flags && `start payments ${flags}`)
})

test('a rollback may skip everything', () => {
  expect(
    commandsAfter([...begun({ direction: 'back' }), stopped(unreachable(US), unreachable(EU))]),
  ).toEqual(['rollback payments', 'rollback payments --skip cluster-a --skip cluster-b'])
})

test('skipped HSMs are repaired with all clusters, also after a resume without a family', () => {
  const skipped = [{ clusterId: EU.clusterId, hsmId: null }]
  const line = lineOf('rotate resume', '--rotation r-1 --skip cluster-b --store file:s', null)
  expect(
    commandsAfter([...begun({ skipped }), ...change(US), finished('completed'), stopped()], line),
  ).toEqual([
    'lockstep repair --store file:s --source us-east-1/cluster-a --destination eu-west-1/cluster-b --user CU:app',
  ])
  expect(commandsAfter([...begun({ skipped }), finished('rolled-back'), stopped()], line)).toEqual(
    [],
  )
})

test('a rollback that is too late names the old password by its version', () => {
  const events = [
    ...begun(),
    finished('completed'),
    stopped({ code: 'ROLLBACK_TOO_LATE', versions: { [APP]: 'v1' } }),
  ]
  expect(commandsAfter(events, lineOf('rotate rollback'))).toEqual([
    'start payments --new-password store:v1',
  ])
})

test('a failure of the store keeps its own code and advice', () => {
  const summary = summaryAfter([...begun({ direction: 'back' }), stopped(UNREADABLE)])
  expect(exitCodeOfRotation(summary)).toBe(4)
  expect(advise(summary, lineOf('rotate resume'))).toEqual({
    code: 'STORE_UNREADABLE',
    message: 'the store store.age is a folder',
    next: [
      { text: 'Check --store.', command: null },
      { text: 'When that is fixed, run', command: 'lockstep rotate rollback payments' },
    ],
  })
})

test('outside a rotation, the same command is advised, with a limit that allows one more login', () => {
  const problem: Problem = {
    code: 'LOCKOUT_RISK',
    where: US,
    user: APP,
    isAdmin: true,
    failures: 3,
    unanswered: 0,
  }
  expect(
    errorOf(problem, lineOf('users sync', '--from hsm-a1 --lockout-limit 5')).next.at(-1)?.command,
  ).toBe('lockstep users sync payments --from hsm-a1 --lockout-limit 6 --retry')
})

test.each<[number, Parameters<typeof exitCodeOfRotation>[0]['outcome'], Problem[]]>([
  [0, 'completed', []],
  [0, 'planned', []],
  [4, 'running', []],
  [6, 'rolled-back', [{ code: 'HSMS_SKIPPED' }]],
  [3, 'refused', [{ code: 'DECLINED' }]],
  [130, 'refused', [{ code: 'INTERRUPTED' }]],
  [4, 'paused', [{ code: 'INTERRUPTED' }]],
  [3, 'paused', [{ code: 'CANNOT_ROLL_BACK' }]],
  [2, 'refused', [{ code: 'STORE_KEYS', reason: 'bad-identity' }]],
  [5, 'paused', [BUSY]],
])('the exit code is %i if the outcome is %s with %j', (exitCode, outcome, problems) => {
  expect(exitCodeOfRotation({ outcome, problems })).toBe(exitCode)
})

const TABLE_IN_USE: Problem = {
  code: 'LOCKED',
  reason: 'keeps-changing',
  clusterId: US.clusterId,
  table: 'eu-west-1/locks',
}

test.each([
  ['paused', begun(), "resume payments --lock ''"],
  ['was refused', [run()], "start payments --lock ''"],
])('advice to change a flag of a start that %s names the command that helps', (_, events, command) => {
  expect(commandsAfter([...events, stopped(TABLE_IN_USE)], lineOf('rotate start'))).toContain(
    command,
  )
})

test('advice to do without the lock table leads from force-unlock to the rotation', () => {
  const { next } = errorOf(TABLE_IN_USE, lineOf('rotate force-unlock'))
  expect(next.at(-1)?.command).toBe("lockstep rotate resume payments --lock ''")
})

test('advice from a plan names the start if only that takes the flag', () => {
  const locked: Problem = { code: 'USER_LOCKED', where: hsmOf(US, 0), user: APP, isAdmin: true }
  expect(commandsAfter([run(), stopped(locked)], lineOf('rotate plan'))?.[0]).toBe(
    'start payments --retry',
  )
})

test('where a record has only the code of a failure, its meaning says why the run paused', () => {
  const summary = summaryAfter([...begun(), stopped(withoutText(BUSY))])
  expect(exitCodeOfRotation(summary)).toBe(5)
  expect(advise(summary, lineOf('rotate status'))).toMatchObject({
    code: 'STORE_BUSY',
    message: "another process is writing to the store's file",
  })
})

test('a record that skips everything is offered a rollback that was not checked', () => {
  const paused = summaryAfter([...begun(), stopped({ code: 'EVERYTHING_SKIPPED' })])
  const summary = { ...paused, rollback: { possible: null, reason: 'not-checked' } as const }
  expect(advise(summary, lineOf('rotate resume'))?.next.at(-1)?.command).toBe(
    'lockstep rotate rollback payments',
  )
})

test.each([
  ['dr failover', ['lost'], 'lockstep dr failover payments --lost REGION'],
  ['dr failover', ['user'], 'lockstep.yaml, for example "user: CU:app_crypto"'],
  ['rotate admin', ['second-admin'], 'lockstep rotate admin payments --second-admin admin2'],
  ['rotate admin', ['admin-store'], 'lockstep.yaml, for example "admin-store: file:admins.age"'],
])('%s without %j says where to add it', (command, settings, advice) => {
  const { next } = errorOf({ code: 'FLAG_MISSING', reason: 'settings', settings }, lineOf(command))
  expect(next[0]?.command ?? next[0]?.text).toContain(advice)
})

test("the warning of a changed secret doesn't say who stored the earlier password", () => {
  const secret = { id: 'app', name: 'app', access: { profile: null, region: 'us-east-1' } }
  const notice = { code: 'SECRET_CHANGED', secret, hasPassword: false, hasPending: false } as const
  expect(formatNotice(notice, lineOf('store get'))).toContain(
    'the password from before that change',
  )
})

test('a job without the old password is told the key, since it has no prompt', () => {
  const summary = summaryAfter([run(), stopped({ code: 'OLD_PASSWORD_UNKNOWN', user: APP })])
  expect(advise(summary, lineOf('rotate start', ['--due']))?.next[0]).toEqual({
    text: expect.stringContaining('set "current-password"'),
    command: null,
  })
})

test('a command for one family says how to run it for several', () => {
  const problem = {
    code: 'USAGE',
    reason: 'stray-argument',
    command: 'repair',
    argument: 'family',
  } as const
  expect(errorOf(problem, lineOf('repair')).next[0]?.text).toContain('once for each')
})
