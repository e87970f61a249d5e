import { expect, test } from '@jest/globals'
import { type ErrorCode, LockstepError } from '../../../src/core/errors/errors.js'
import {
  aggregateResults,
  type CommandResult,
  exitCodeFor,
  FailedResult,
  unchangedResult,
} from '../../../src/family/results/command-result.js'

const DONE: CommandResult = { ...unchangedResult('a', 'done'), changed: true }
const PAUSED: CommandResult = { ...DONE, outcome: 'paused' }

function failed(code: ErrorCode): CommandResult {
  return new FailedResult('b', new LockstepError(code, 'it failed'))
}

test.each<[string, CommandResult[], string, number]>([
  ['a pause outranks every error', [PAUSED, failed('USAGE')], 'paused', 4],
  [
    'a wrong setting outranks other errors',
    [failed('SETTINGS_INVALID'), failed('AWS_DENIED')],
    'failed',
    2,
  ],
  ['an error is partial once a family has changed', [failed('AWS_DENIED'), DONE], 'partial', 6],
  [
    'a no is partial once a family has changed',
    [unchangedResult('b', 'declined'), DONE],
    'partial',
    6,
  ],
  [
    'a family that needed no change excuses no error',
    [failed('AWS_DENIED'), unchangedResult('a', 'done')],
    'failed',
    3,
  ],
  [
    'a blocked family outranks one that is in use',
    [unchangedResult('a', 'blocked'), failed('IN_USE')],
    'blocked',
    6,
  ],
  ['a family that is in use outranks one that is done', [failed('IN_USE'), DONE], 'failed', 5],
  [
    "a dry run isn't done while a family has a plan",
    [unchangedResult('b', 'planned'), unchangedResult('a', 'done')],
    'planned',
    0,
  ],
])('with several families, %s', (_, results, outcome, exitCode) => {
  const whole = aggregateResults(results)
  expect(whole.outcome).toBe(outcome)
  expect(exitCodeFor(whole)).toBe(exitCode)
})
