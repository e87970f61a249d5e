import { expect, test } from '@jest/globals'
import { describeLastRun } from '../../../src/cli/views/status.js'
import type { Problem } from '../../../src/common/problems/problem.js'
import type { RotationStatus } from '../../../src/family/actions/status.js'
import { parseSettings } from '../../../src/family/settings.js'
import { begun, OWNER, stopped, summaryAfter } from '../../helpers/events.js'

const ELSEWHERE: Problem = { code: 'OWNER_MAY_BE_RUNNING', owner: OWNER }
const owner = { ...OWNER, since: '2026-12-23T08:00:00.000Z' }
const TABLE = { lock: 'dynamodb:us-east-1/locks' }

test.each([
  ['paused', { code: 'INTERRUPTED' } as Problem, {}, false, 'Its last run began on 2026-12-23'],
  ['runs on another host', ELSEWHERE, TABLE, true, "Its lease hasn't expired"],
  ['lost its locks', ELSEWHERE, TABLE, false, 'most likely killed'],
  ["has locks that can't be read", ELSEWHERE, TABLE, null, 'may be running or killed'],
  ['shares no locks', ELSEWHERE, {}, false, "can't see whether it was killed"],
])('the status of a rotation that %s says so', (_, problem, written, holdsLocks, text) => {
  const summary = summaryAfter([...begun(), stopped(problem)])
  const status = { summary, state: { record: { owner } }, holdsLocks } as RotationStatus
  expect(describeLastRun(status, parseSettings(written))).toEqual([expect.stringContaining(text)])
})
