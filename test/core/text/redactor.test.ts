import { expect, test } from '@jest/globals'
import { redactAndTruncate, rememberPassword } from '../../../src/core/text/redactor.js'

const PASSWORD = `TEST-"it's/a\\-1`

// The forms are spelled out, since a list from `encodingsOf` would lose a form whenever the code did.
// In base64, the characters that also depend on the neighboring bytes aren't masked.
test.each([
  ['plain text', PASSWORD, '[secret]'],
  ['JSON', String.raw`TEST-\"it's/a\\-1`, '[secret]'],
  ['JSON within JSON', String.raw`TEST-\\\"it's/a\\\\-1`, '[secret]'],
  ['a URL', 'TEST-%22it%27s%2Fa%5C-1', '[secret]'],
  ['a URL that keeps apostrophes', "TEST-%22it's%2Fa%5C-1", '[secret]'],
  ['base64', btoa(PASSWORD), '[secret]'],
  ['base64 after one other byte', btoa(`:${PASSWORD}`), 'Ol[secret]Q=='],
  ['base64 after two other bytes', btoa(`u:${PASSWORD}`), 'dTp[secret]E='],
])('a password is masked in %s', (_, text, masked) => {
  rememberPassword(PASSWORD)
  expect(redactAndTruncate(text, Infinity, 'others')).toBe(masked)
})
