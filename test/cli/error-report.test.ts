import { expect, test } from '@jest/globals'
import { pasteable } from '../../src/adapters/terminal/pasteable.js'
import { renderError, reportOf } from '../../src/cli/error-report.js'
import { refusal } from '../../src/domain/errors.js'

test('an error shows each command on a line of its own, and its code last', () => {
  const suggestions = ['Check the name.', 'aws sso login   sign in again', 'lockstep rotate list', '--file F   reads F']
  expect(renderError(reportOf(refusal('SOME_CODE', 'it failed', suggestions))).split('\n')).toEqual([
    ...['Error: it failed', 'Check the name.', 'Sign in again:', '  aws sso login'],
    ...['Run:', '  lockstep rotate list', '--file F: reads F', 'Code: SOME_CODE'],
  ])
})

test('words after a command in a note become a comment, so that the line can be pasted', () => {
  expect(pasteable('lockstep clusters list   shows it')).toBe('lockstep clusters list   # shows it')
  expect(pasteable('hsm-a   locked   yes')).toBe('hsm-a   locked   yes')
})
