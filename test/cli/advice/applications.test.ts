import { expect, test } from '@jest/globals'
import { adviseApplications } from '../../../src/cli/advice/applications.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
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
  stopped,
  summaryAfter,
  US,
  write,
} from '../../helpers/events.js'

const adviceAfter = (
  events: readonly RotationEvent[],
  store = 'file:passwords.age',
  line = lineOf('rotate start'),
) =>
  adviseApplications(summaryAfter(events), line, parseSettings({ store, user: [APP] })).map(
    ({ text, command }) =>
      command === null ? text : `${text}: ${command.replace('lockstep store get ', '')}`,
  )

const PAUSED = stopped({ code: 'INTERRUPTED' })
const COMPLETED = [finished('completed'), stopped()]
const ROLLED_BACK = [finished('rolled-back'), stopped()]
const UNANSWERED = { kind: 'unknown', text: '' } as const
const skipping = (hsmId: (typeof EU.hsmIds)[number] | null = null) =>
  begun({ skipped: [{ clusterId: EU.clusterId, hsmId }] })

test.each<[string, RotationEvent[], string[]]>([
  ['a pause before the first write', [...begun(), PAUSED], ['Applications keep the old password.']],
  [
    'a write without an answer',
    [...begun(), ...change(US), ...write(EU, UNANSWERED), PAUSED],
    [
      'Applications in eu-west-1 should stay stopped until you resume or roll back.',
      'Applications in us-east-1 need the new password: payments --label pending --to file:new-password',
    ],
  ],
  [
    'a pause with two passwords in each cluster',
    [...begun(), ...change(hsmOf(US, 0)), ...change(hsmOf(EU, 0)), PAUSED],
    ['Applications should stay stopped until you resume or roll back.'],
  ],
  [
    'a skipped cluster',
    [...skipping(), ...change(US), ...COMPLETED],
    [
      `Until you repair, applications in eu-west-1 need an earlier password: payments --cluster ${EU.clusterId} --to file:cluster-password`,
      'Applications in us-east-1 need the new password: payments --to file:app-password',
    ],
  ],
  [
    'a skipped HSM',
    [...skipping(EU.hsmIds[1]), ...change(US), ...change(hsmOf(EU, 0)), ...COMPLETED],
    ['Applications need the new password: payments --to file:app-password'],
  ],
  [
    'a paused repair',
    [...begun({ repair: true, downtime: [EU.clusterId] }), ...change(US), PAUSED],
    ['Applications in eu-west-1 may be unable to log in.'],
  ],
  [
    'a rollback that skipped a changed cluster',
    [...skipping(), ...change(EU), ...change(US, APP, 'old'), ...ROLLED_BACK],
    [
      'Applications in eu-west-1 need the new password until you repair.',
      'Applications in us-east-1 need the old password. If you replaced it, copy it back: payments --to file:old-password',
    ],
  ],
  [
    "a rollback whose old password isn't in the store",
    [...begun({ knowsOld: false }), ...ROLLED_BACK],
    ['Applications keep the old password.'],
  ],
  ['a takeover', [...begun(), ...change(US), stopped({ code: 'TAKEN_OVER', owner: null })], []],
])('after %s, the advice for applications names only known passwords', (_, events, expected) => {
  expect(adviceAfter(events)).toEqual(expected)
})

test('with Secrets Manager, the advice says what AWSCURRENT has', () => {
  const store = 'secretsmanager:hsm'
  expect(adviceAfter([...begun(), ...change(US), PAUSED], store)[1]).toContain(
    '(AWSPENDING, not AWSCURRENT)',
  )
  expect(adviceAfter([...skipping(), ...change(US), ...COMPLETED], store).slice(0, 2)).toEqual([
    expect.stringContaining(
      'applications in eu-west-1 need an earlier password, not AWSCURRENT: payments --cluster',
    ),
    'Applications in us-east-1 need the new password. AWSCURRENT has it now.',
  ])
})

test('the status of a past rotation advises no password', () => {
  const events = [...begun(), ...change(US), ...change(EU), ...COMPLETED]
  expect(
    adviceAfter(events, 'secretsmanager:hsm', lineOf('rotate status', '--rotation r-1')),
  ).toEqual([])
})

test("store get names the user unless it's the family's only one", () => {
  const events = [...begun({ users: ['CU:batch' as UserKey] }), ...COMPLETED]
  expect(adviceAfter(events)[0]).toContain('payments --user CU:batch --to')
})

test("without a family, store get has the source's Region and only flags that it accepts", () => {
  const line = lineOf(
    'rotate start',
    '--source us-east-1/cluster-a --store secretsmanager:hsm --bake-time 1m',
    null,
  )
  expect(adviceAfter([...begun(), ...COMPLETED], 'secretsmanager:hsm', line)[1]).toContain(
    ': --store secretsmanager:hsm --region us-east-1 --user CU:app --to file:app-password',
  )
})

const OTHER = 'CU:other' as UserKey
const SWITCH = { users: [APP, OTHER], alternate: { from: APP, to: OTHER } }

test('applications of alternating users are never told to stop, or to use a pending password', () => {
  const changed = [...begun(SWITCH), ...change(US, OTHER)]
  expect(adviceAfter([...changed, PAUSED])).toEqual([
    "Applications keep using CU:app. They don't have to stop.",
  ])
})

test('after a switch without a cluster, its applications must keep the former user', () => {
  const skipped = [{ clusterId: EU.clusterId, hsmId: null }]
  expect(
    adviceAfter([...begun({ ...SWITCH, skipped }), ...change(US, OTHER), ...COMPLETED]),
  ).toEqual([
    'Move your applications to CU:other. Copy its password: payments --to file:app-password',
    'CU:app keeps its password until the next rotation.',
    'Until you repair, applications in eu-west-1 must keep using CU:app.',
    'To switch back: lockstep rotate rollback payments',
  ])
})

test("after a switch back, applications aren't told to move where the former user is behind", () => {
  const behind = [{ clusterId: EU.clusterId, user: APP, since: null }]
  const back = begun({ ...SWITCH, direction: 'back' })
  expect(adviceAfter([...back, { type: 'behind', behind }, ...ROLLED_BACK])).toContain(
    "Until you repair, don't move applications in eu-west-1: they could lock CU:app.",
  )
})

test("during a paused switch back, applications aren't told to move to the user that they are to leave", () => {
  const promoted = { type: 'store', user: APP, action: 'promoted' } as const
  expect(adviceAfter([...begun({ ...SWITCH, direction: 'back' }), promoted, PAUSED])).toEqual([
    'The store names CU:other until the rollback ends.',
  ])
})
