import { expect, test } from '@jest/globals'
import type { Login } from '../../src/common/password.js'
import { Secret } from '../../src/common/secret.js'
import { parseSecretText, updateSecretText } from '../../src/regions/secret-text.js'
import { errorOf } from '../helpers/errors.js'

const BLUE = { type: 'CU', name: 'blue' } as const
const GREEN = { type: 'CU', name: 'green' } as const

test.each(['', ' {}\n'])('the empty secret %j gets a username, a password and a PIN', (text) => {
  expect(JSON.parse(update(text).text)).toEqual({
    username: 'blue',
    password: 'TEST-new',
    pin: 'blue:TEST-new',
  })
})

test('whole passwords and PINs follow, and the rest stays byte for byte', () => {
  const text = `\ufeff{ "9": 12345678901234567890, "password" : "TEST-old",\r\n "username":"blue",
    "note": "caf\\u00e9", "deep": [{"copy": "TEST-old"}, "blue:TEST-old"], "host": "blue:443" }`
  expect(update(text)).toEqual({ text: text.replaceAll('TEST-old', 'TEST-new'), leftovers: [] })
})

test('a value that merely contains the password stays, and is reported', () => {
  const { text, leftovers } = update(
    '{"username":"blue","password":"TEST-old","url":"?p=TEST-old"}',
  )
  expect([JSON.parse(text).url, leftovers]).toEqual(['?p=TEST-old', ['url']])
})

test("HSM_USER follows an alternating user, and another system's login stays", () => {
  const database = { username: 'postgres', password: 'TEST-database' }
  const text = JSON.stringify({ ...database, HSM_USER: 'BLUE', HSM_PASSWORD: 'TEST-old' })
  expect(JSON.parse(update(text, GREEN).text)).toEqual({
    ...database,
    HSM_USER: 'green',
    HSM_PASSWORD: 'TEST-new',
  })
})

test('a PIN follows even if another tool has changed only the password', () => {
  const { text } = update('{"username":"blue","password":"TEST-old","pin":"blue:TEST-older"}')
  expect(JSON.parse(text).pin).toBe('blue:TEST-new')
})

test.each([
  ['bare password or PIN', 'blue:TEST-old'],
  ["isn't a JSON object", '{"password":"TEST-old"'],
  ["another user's", '{"username":"TEST-red","password":"TEST-old"}'],
  ['lacks a username', '{"password":"TEST-old"}'],
  ['no HSM could have', '{"username":"blue","password":"TEST-old\\n"}'],
])('an unusable secret is refused with "%s", and not quoted', async (fault, text) => {
  const error = await errorOf(() => update(text))
  expect(error).toMatchObject({ code: 'SECRET_UNUSABLE', message: expect.stringContaining(fault) })
  expect(JSON.stringify(error)).not.toContain('TEST')
})

function update(before: string, user: Login['user'] = BLUE) {
  const old = parseSecretText(new Secret(before), [BLUE, GREEN], 'the secret')
  const next = { user, password: new Secret('TEST-new') }
  const { text, leftovers } = updateSecretText(new Secret(before), old, next)
  return { text: text.reveal(), leftovers }
}
