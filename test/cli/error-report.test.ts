import { expect, test } from '@jest/globals'
import { renderError, reportOf } from '../../src/cli/error-report.js'
import { refusal } from '../../src/common/errors.js'

test('an error shows each command on a line of its own, and its code last', () => {
  const next = ['Check the name.', 'aws sso login   sign in again', 'lockstep rotate list', '--file F   reads F']
  expect(renderError(reportOf(refusal('SOME_CODE', 'it failed', next))).split('\n')).toEqual([
    ...['Error: it failed', 'Check the name.', 'Sign in again:', '  aws sso login'],
    ...['Run:', '  lockstep rotate list', '--file F: reads F', 'Code: SOME_CODE'],
  ])
})
