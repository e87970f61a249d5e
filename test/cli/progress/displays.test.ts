import { expect, test } from '@jest/globals'
import { plainDisplay } from '../../../src/cli/progress/displays.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  run,
  SIGNING_REQUEST,
  stopped,
  summaryAfter,
  US,
  unreachable,
  write,
} from '../../helpers/events.js'

const linesOf = (...events: RotationEvent[]): string[] => {
  const lines: string[] = []
  summaryAfter(events, plainDisplay((line) => lines.push(line)).onEvent)
  return lines
}
const withoutTime = (lines: readonly string[]) => lines.map((line) => line.replace(/^\S+ /, ''))
const SOURCE: RotationEvent = { type: 'step', step: 'source' }

test('a log has one line for each target, however many users it has', () => {
  const users = [APP, 'CU:batch' as UserKey]
  expect(
    linesOf(
      run({ users }),
      { type: 'listed', where: US, missing: [], locked: [] },
      { type: 'login', where: US, user: APP, password: 'admin', result: 'accepted' },
      ...begun({ users }).slice(1),
      SOURCE,
      ...users.flatMap((user) => change(US, user)),
      { type: 'step', step: 'finalize' },
      { type: 'store', user: APP, action: 'promoted' },
      finished('completed'),
      stopped(),
    ),
  ).toEqual([
    '2026-12-23T08:00:03Z preflight  2 HSMs reachable, admin logged in',
    '2026-12-23T08:00:05Z store      new password stored',
    '2026-12-23T08:00:11Z source     us-east-1 cluster-a changed, login succeeded',
    '2026-12-23T08:00:15Z finalize   new password is current',
  ])
})

test('a write without a clear answer is logged as one that may have worked', () => {
  const events = [
    ...write(US, { kind: 'unknown', text: '' }),
    ...write(EU, { kind: 'refused', reason: 'user-logged-in', text: '' }),
  ]
  expect(
    withoutTime(linesOf(...begun(), SOURCE, ...events, stopped(unreachable(US)))).slice(1),
  ).toEqual([
    'source     us-east-1 cluster-a may have changed: no clear answer',
    'source     stopped',
  ])
})

test('a wait shows its end, and a signing request its folder and code', () => {
  const wait: RotationEvent = {
    type: 'wait',
    reason: 'bake-time',
    until: '2026-12-23T08:05:04.000Z',
  }
  expect(withoutTime(linesOf(...begun(), SOURCE, wait, SIGNING_REQUEST)).slice(1)).toEqual([
    'source     Waiting 5 min (until 2026-12-23T08:05:04Z): bake time',
    expect.stringContaining(
      '2 of alice, bob, carol must approve changing CU:app on cluster-a (us-east-1)',
    ),
    'source       Folder /stick/1',
    expect.stringContaining('Code K7Q2-9XPM'),
  ])
})
