import { expect, test } from '@jest/globals'
import { secretFinder } from './secret-search.js'
import { PASSWORDS } from './workspace.js'

const findPasswords = secretFinder(Object.values(PASSWORDS))

test('the search finds a password that is encoded, split or cut', () => {
  const password = PASSWORDS.new
  const forms = [
    Buffer.from(`x${password}y`).toString('base64'),
    Buffer.from(password).toString('hex').toUpperCase(),
    encodeURIComponent(password),
    [...password].join('\u001b[1m\r\n'),
    password.slice(5, 13),
  ]
  for (const form of forms) expect(findPasswords(`before ${form} after`)).not.toEqual([])
})
