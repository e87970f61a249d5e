import { expect, test } from '@jest/globals'
import { exitCodeOfError, renderError, reportOf } from '../../src/cli/error-report.js'
import { refusal } from '../../src/common/errors.js'
import { wrap } from '../../src/host/terminal/wrap.js'

test('an error wraps its sentences, shows each command whole on its own line, and ends with its code', () => {
  const error = refusal('SOME_CODE', 'the session of profile "prod" has expired', [
    'Check the name.',
    { text: 'Sign in again', command: 'aws sso login --profile prod --no-browser' },
    { text: 'Or use another profile', flags: { profile: 'a' } },
    { text: 'Or use another profile', flags: { profile: 'b' } },
  ])
  const report = reportOf(error, ({ profile }) => `lockstep doctor --profile ${profile}`)
  expect(wrap(renderError(report), 30).split('\n')).toEqual([
    'Error: the session of profile',
    '"prod" has expired',
    'Check the name.',
    'Sign in again:',
    '  aws sso login --profile prod --no-browser',
    'Or use another profile:',
    '  lockstep doctor --profile a',
    '  lockstep doctor --profile b',
    'Code: SOME_CODE',
  ])
})

test('an error that is no OperatorError is reported as a bug, with exit code 1', () => {
  const error = new TypeError('x is undefined')
  expect([exitCodeOfError(error), renderError(reportOf(error))]).toEqual([
    1,
    expect.stringMatching(/bug.*UNEXPECTED$/s),
  ])
})
