import { expect, test } from '@jest/globals'
import { advise, errorOf } from '../../../src/cli/advice/advise.js'
import { exitCodeOfRotation } from '../../../src/cli/advice/exit-code.js'
import type { ExitCode } from '../../../src/common/errors.js'
import type { Problem } from '../../../src/common/problems/problem.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  lineOf,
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
const external = (exitCode: ExitCode): Problem => ({
  code: 'PROSE',
  cause: {
    code: 'STORE_UNREADABLE',
    message: "can't read it",
    next: ['Check the path.'],
    exitCode,
  },
})

test('the advice for a refused dry run repeats the typed command, with --dry-run', () => {
  const line = {
    ...lineOf('rotate start'),
    flags: ['--dry-run', '--reason', "Bob's request", '--json'],
  }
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
  expect(commandsAfter([...begun(), stopped(external(5))], line)?.[1]).toBe(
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

test('skipped HSMs catch up by a start on all clusters, also after a resume without a family', () => {
  const skipped = [{ clusterId: EU.clusterId, hsmId: null }]
  const line = lineOf('rotate resume', '--rotation r-1 --skip cluster-b --store file:s', null)
  expect(
    commandsAfter([...begun({ skipped }), ...change(US), finished('completed'), stopped()], line),
  ).toEqual([
    'start --store file:s --source us-east-1/cluster-a --destination eu-west-1/cluster-b --user CU:app --new-password current',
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

test('an external failure keeps its own code and next', () => {
  expect(
    advise(
      summaryAfter([...begun({ direction: 'back' }), stopped(external(3))]),
      lineOf('rotate resume'),
    ),
  ).toEqual({
    code: 'STORE_UNREADABLE',
    exitCode: 4,
    message: "can't read it",
    next: [
      { text: 'Check the path.', command: null },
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
  [2, 'refused', [external(2)]],
  [5, 'paused', [external(5)]],
])('the exit code is %i if the outcome is %s with %j', (exitCode, outcome, problems) => {
  expect(exitCodeOfRotation({ outcome, problems })).toBe(exitCode)
})
