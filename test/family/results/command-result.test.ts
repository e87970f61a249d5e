import { expect, test } from '@jest/globals'
import { type ErrorCode, LockstepError } from '../../../src/core/errors/errors.js'
import {
  type Ending,
  exitCodeFor,
  Failure,
  overall,
  unchanged,
} from '../../../src/family/results/command-result.js'

const DONE: Ending = { ...unchanged('a', 'done'), changed: true }
const PAUSED: Ending = { ...DONE, outcome: 'paused' }

function failed(code: ErrorCode): Ending {
  return new Failure('b', new LockstepError(code, 'it failed'))
}

test.each<[string, Ending[], string, number]>([
  ['a pause outranks every error', [PAUSED, failed('USAGE')], 'paused', 4],
  [
    'a wrong setting outranks other errors',
    [failed('SETTINGS_INVALID'), failed('AWS_DENIED')],
    'failed',
    2,
  ],
  ['an error is partial once a family has changed', [failed('AWS_DENIED'), DONE], 'partial', 6],
  ['a no is partial once a family has changed', [unchanged('b', 'declined'), DONE], 'partial', 6],
  [
    'a family that needed no change excuses no error',
    [failed('AWS_DENIED'), unchanged('a', 'done')],
    'failed',
    3,
  ],
  [
    'a blocked family outranks one that is in use',
    [unchanged('a', 'blocked'), failed('IN_USE')],
    'blocked',
    6,
  ],
  ['a family that is in use outranks one that is done', [failed('IN_USE'), DONE], 'failed', 5],
  [
    "a dry run isn't done while a family has a plan",
    [unchanged('b', 'planned'), unchanged('a', 'done')],
    'planned',
    0,
  ],
])('with several families, %s', (_, endings, outcome, exitCode) => {
  const whole = overall(endings)
  expect([whole.outcome, exitCodeFor(whole)]).toEqual([outcome, exitCode])
})
