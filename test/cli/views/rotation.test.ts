import { expect, test } from '@jest/globals'
import { marks } from '../../../src/cli/terminal/style.js'
import { renderRotation } from '../../../src/cli/views/rotation.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { Problem } from '../../../src/common/problems/problem.js'
import { parseSettings } from '../../../src/family/settings.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import { lineOf } from '../../helpers/command-line.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  run,
  stopped,
  summaryAfter,
  US,
  unreachable,
  write,
} from '../../helpers/events.js'

const CONTEXT = { line: lineOf('rotate start'), settings: parseSettings({ user: [APP] }) }
const screenOf = (...events: RotationEvent[]) =>
  renderRotation(summaryAfter(events), CONTEXT).split('\n')
const pausedBy = (...problems: Problem[]): RotationEvent[] => [
  ...problems.map((problem): RotationEvent => ({ type: 'problem', problem })),
  stopped(...problems),
]

test('a completed rotation shows each cluster, and how to get the password', () => {
  expect(
    screenOf(...begun(), ...change(US), ...change(EU), finished('completed'), stopped()),
  ).toEqual([
    `${marks().ok} CU:app has the new password on all 4 HSMs (9 s)`,
    '  us-east-1  cluster-a  2 HSMs  login succeeded',
    '  eu-west-1  cluster-b  2 HSMs  login succeeded',
    'Applications need the new password:',
    '  lockstep store get payments --to file:app-password',
    'Rotation r-1',
  ])
})

test('the status of a completed rotation has dates, and leaves the present to a check', () => {
  const events = [...begun(), ...change(US), ...change(EU), finished('completed'), stopped()]
  const context = { ...CONTEXT, line: lineOf('rotate status'), past: { lastRun: [] } }
  expect(renderRotation(summaryAfter(events), context).split('\n')).toEqual([
    `${marks().ok} The rotation of CU:app completed on 2026-12-23 08:00 UTC (9 s)`,
    '  us-east-1  cluster-a  2 HSMs  accepted a login on 2026-12-23',
    '  eu-west-1  cluster-b  2 HSMs  accepted a login on 2026-12-23',
    "To copy the store's current password:",
    '  lockstep store get payments --to file:app-password',
    'To see how things are now:',
    '  lockstep check payments',
    'Rotation r-1',
  ])
})

test('a rotation that skipped a Region with unknown HSMs never says "all"', () => {
  const clusters = [US, { ...EU, hsmIds: [] }].map((where) => ({
    ...where,
    account: null,
    profile: null,
  }))
  const skipped = [{ clusterId: EU.clusterId, hsmId: null }]
  expect(
    screenOf(...begun({ clusters, skipped }), ...change(US), finished('completed'), stopped()),
  ).toContain('CU:app has the new password on 2 HSMs, but not on the skipped ones (6 s)')
})

test('a pause after --before-change says that applications may still be stopped', () => {
  const summary = summaryAfter([...begun(), ...change(US), ...pausedBy(unreachable(EU))])
  expect(renderRotation(summary, { ...CONTEXT, settings: { beforeChange: 'stop-app' } })).toContain(
    'they stay stopped',
  )
})

test('a pause shows what stopped, one line for each cluster, and the next commands', () => {
  expect(screenOf(...begun(), ...change(US), ...pausedBy(unreachable(hsmOf(EU, 1))))).toEqual([
    "Paused: can't reach hsm-b2 (eu-west-1)",
    '  us-east-1  cluster-a  2 HSMs  new password',
    "  eu-west-1  cluster-b  2 HSMs  unchanged, 1 doesn't answer",
    '',
    'Continue when the HSM is back:',
    '  lockstep rotate resume payments',
    'Or continue without hsm-b2:',
    '  lockstep rotate resume payments --skip hsm-b2',
    'Or restore the old password everywhere:',
    '  lockstep rotate rollback payments',
    '',
    'Applications in eu-west-1 keep the old password.',
    'Applications in us-east-1 need the new password:',
    '  lockstep store get payments --label pending --to file:new-password',
    'Rotation r-1, code HSM_UNREACHABLE',
  ])
})

test("a pause doesn't repeat the unreachable HSMs that the cluster's line shows", () => {
  const screen = screenOf(
    ...begun(),
    ...pausedBy(unreachable(hsmOf(EU, 0)), unreachable(hsmOf(EU, 1))),
  )
  expect(screen.slice(0, 3)).toEqual([
    "Paused: can't reach hsm-b1 (eu-west-1)",
    '  us-east-1  cluster-a  2 HSMs  unchanged',
    "  eu-west-1  cluster-b  2 HSMs  unchanged, doesn't answer",
  ])
})

test("a cluster's HSMs are listed if their passwords differ", () => {
  const screen = screenOf(
    ...begun({ utility: 'cmu' }),
    ...change(hsmOf(US, 0)),
    stopped({ code: 'INTERRUPTED' }),
  )
  expect(screen.slice(1, 4)).toEqual([
    '  us-east-1  cluster-a  2 HSMs',
    '    hsm-a1  new password',
    '    hsm-a2  password not known',
  ])
})

test("only --verbose shows the utility's output, every HSM, times and the journal", () => {
  const problem: Problem = {
    code: 'UTILITY_FAILED',
    where: EU,
    detail: 'no JSON',
    transcript: 'garbage',
  }
  const summary = summaryAfter([...begun(), ...change(US), stopped(problem)])
  const details = [
    '  | garbage',
    '    hsm-a2  new password  2026-12-23T08:00:05Z',
    'Journal  /state/r-1.jsonl',
  ]
  const shown = (verbose: boolean) =>
    renderRotation(summary, { ...CONTEXT, verbose, journal: '/state/r-1.jsonl' })
      .split('\n')
      .filter((line) => details.includes(line))
  expect([shown(false), shown(true)]).toEqual([[], details])
})

test('after a kill, a write without an answer is not known, and users that differ are named', () => {
  const batch = 'CU:batch' as UserKey
  const screen = screenOf(
    ...begun({ users: [APP, batch] }),
    { type: 'listed', where: EU, missing: [], locked: [batch] },
    ...change(US),
    ...write(US, { kind: 'done' }, batch).slice(0, 1),
  )
  expect(screen.slice(0, 3)).toEqual([
    'Paused: process 4711 of ops@jump was killed or crashed',
    '  us-east-1  cluster-a  2 HSMs  new password (CU:app), password not known (CU:batch)',
    '  eu-west-1  cluster-b  2 HSMs  unchanged, CU:batch locked',
  ])
})

test('a rotation that skipped a cluster begins with that, and claims only the others', () => {
  const skipped = [{ clusterId: EU.clusterId, hsmId: null }]
  expect(
    screenOf(...begun({ skipped }), ...change(US), finished('completed'), stopped()).slice(0, 4),
  ).toEqual([
    'Completed with issues: skipped cluster-b',
    'CU:app has the new password on 2 of 4 HSMs (6 s)',
    '  us-east-1  cluster-a  2 HSMs  new password',
    '  eu-west-1  cluster-b  2 HSMs  unchanged, skipped',
  ])
})

test('a start that a check refused says that nothing changed', () => {
  expect(
    screenOf(run(), stopped({ code: 'ADMIN_LOGIN_FAILED', where: US, admin: 'admin', at: null })),
  ).toEqual([
    'Error: cluster-a (us-east-1) rejected the login of admin "admin"',
    "lockstep won't retry by itself, because failed logins lock the admin.",
    'Nothing changed.',
    'Check the password, then run:',
    '  lockstep rotate start payments --retry',
    'Code: ADMIN_LOGIN_FAILED',
  ])
})

test('a start that failed while it wrote to the store claims only that no HSM was changed', () => {
  const cause = { code: 'STORE_UNWRITABLE', message: 'no answer' } as const
  expect(screenOf(...begun().slice(0, 2), stopped({ code: 'EXTERNAL', cause }))[1]).toBe(
    'No HSM was changed.',
  )
})

test("a running rotation's status command has none of the start's flags that status lacks", () => {
  const summary = { ...summaryAfter(begun()), outcome: 'running', problems: [] } as const
  const line = lineOf('rotate status', '--bake-time 5m --profile prod')
  expect(renderRotation(summary, { line, settings: {} })).toContain(
    '\n  lockstep rotate status payments --profile prod --watch\n',
  )
})
