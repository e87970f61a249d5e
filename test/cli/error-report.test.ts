import { expect, test } from '@jest/globals'
import { explainError } from '../../src/cli/advice/advise.js'
import { NO_LINE } from '../../src/cli/command-line.js'
import { renderError, resolveAdvice } from '../../src/cli/error-report.js'
import { wrap } from '../../src/cli/terminal/wrap.js'

test('an error wraps its sentences, shows each command whole on its own line, and ends with its code', () => {
  const advice = [
    'Check the name.',
    { text: 'Sign in again', command: 'aws sso login --profile prod --no-browser' },
    { text: 'Or use another profile', flags: { profile: 'a' } },
    { text: 'Or use another profile', flags: { profile: 'b' } },
  ]
  const next = resolveAdvice(advice, ({ profile }) => `lockstep doctor --profile ${profile}`)
  const report = { code: 'SOME_CODE', message: 'the session of profile "prod" has expired', next }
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

test('an error that is no LockstepError is reported as a bug, with exit code 1', () => {
  const { exitCode, report } = explainError(new TypeError('x is undefined'), NO_LINE)
  expect([exitCode, renderError(report)]).toEqual([1, expect.stringMatching(/bug.*UNEXPECTED$/s)])
})
