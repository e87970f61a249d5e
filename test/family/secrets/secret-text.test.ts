import { expect, test } from '@jest/globals'
import type { Credential } from '../../../src/core/model/password.js'
import { Secret } from '../../../src/core/text/secret.js'
import { parseSecretText, updateSecretText } from '../../../src/family/secrets/secret-text.js'
import { errorOf } from '../../assertions/errors.js'

const BLUE = { type: 'CU', name: 'blue' } as const
const GREEN = { type: 'CU', name: 'green' } as const

test.each(['', ' {}\n'])('the empty secret %j gets a username, a password and a PIN', (text) => {
  expect(JSON.parse(update(text).text)).toEqual({
    username: 'blue',
    password: 'TEST-new',
    pin: 'blue:TEST-new',
  })
})

test('whole passwords and PINs are replaced, and the rest stays byte for byte', () => {
  const text = `\ufeff{ "9": 12345678901234567890, "password" : "TEST-old",\r\n "username":"blue",
    "note": "caf\\u00e9", "deep": [{"copy": "TEST-old"}, "blue:TEST-old"], "host": "blue:443" }`
  expect(update(text)).toEqual({ text: text.replaceAll('TEST-old', 'TEST-new'), leftovers: [] })
})

test.each([
  'blue:TEST-old\n',
  'pkcs11:object=key?pin-value=blue:TEST-old&module-name=hsm',
  '{"P11_USER":"blue","P11_PASSWORD":"blue:TEST-old","pin":"blue:TEST-old"}',
  '{"credentials":"blue:TEST-old"}',
  '{"slot":1,"CLOUDHSM_PIN":"blue:TEST-old"}',
  '{"user":"blue","hsm":{"userPin":"blue:TEST-old"}}',
  '{"uri":"pkcs11:object=key;pin-value=blue%3ATEST-old;type=private","slot":1}',
  '{"username":"blue","password":"blue:TEST-old"}',
  '{"username":"blue","password":"TEST-old","config":"slot=1\\npin=blue:TEST-old\\n"}',
])('the secret %j keeps its form', (text) => {
  const changed = text.replaceAll('TEST-old', 'TEST-new')
  expect(update(text)).toEqual({ text: changed, leftovers: [] })
  expect(update(text, GREEN).text).toBe(changed.replaceAll('blue', 'green'))
})

test.each([
  'TEST&old;1',
  'TEST%26old%3b1',
])("a URI's PIN ends where the old password %s does", (written) => {
  const uri = `pkcs11:?pin-value=blue:${written},cert=/etc/c.pem`
  const text = JSON.stringify({ username: 'blue', password: 'TEST&old;1', uri })
  expect(JSON.parse(update(text).text).uri).toBe(uri.replace(written, 'TEST-new'))
  expect(update(text, BLUE, 'TEST&old;1').text).toBe(text)
})

test('a password in a URI is percent-encoded, and read back', () => {
  const password = "TEST&$1;%'new"
  const { text } = update('pkcs11:?pin-value=blue:TEST-old', BLUE, password)
  expect(text).toBe('pkcs11:?pin-value=blue:TEST%26%241%3B%25%27new')
  expect(parseSecretText(new Secret(text), [BLUE], '')?.password.reveal()).toBe(password)
})

test("a password in a URL's login is percent-encoded, but not in a plain PIN", () => {
  const secret = {
    pin: 'blue:TEST-old',
    url: 'hsm://blue:TEST-old@signer/',
    note: 'blue:TEST-old@hsm',
  }
  const { text } = update(JSON.stringify(secret), BLUE, 'TEST/new@2')
  expect(JSON.parse(text)).toEqual({
    pin: 'blue:TEST/new@2',
    url: 'hsm://blue:TEST%2Fnew%402@signer/',
    note: 'blue:TEST/new@2@hsm',
  })
  expect(update(text, BLUE, 'TEST-old')).toEqual({ text: JSON.stringify(secret), leftovers: [] })
})

test("a password in a URI that isn't validly percent-encoded is read as it is", () => {
  const text = new Secret('pkcs11:?pin-value=blue:TEST%zz')
  expect(parseSecretText(text, [BLUE], '')?.password.reveal()).toBe('TEST%zz')
})

test.each([
  { url: '?p=TEST-old' },
  { uri: 'pkcs11:?pin-value=TEST-old' },
  { other: 'lightblue:TEST-old' },
  { auth: Buffer.from('blue:TEST-old').toString('base64') },
  { url: 'https://hsm?p=TEST%2dold' },
  { HSM_USER: 'red', HSM_PASSWORD: 'TEST-old' },
  { 'co.username': 'admin', 'co.password': 'TEST-old' },
])('%j keeps the old password, and is reported', (other) => {
  const { text, leftovers } = update(
    JSON.stringify({ username: 'blue', password: 'TEST-old', ...other }),
  )
  expect(JSON.parse(text)).toMatchObject(other)
  expect(leftovers).toEqual(Object.keys(other).slice(-1))
})

test("an alternating user's name is replaced under keys that mean a user, and under no others", () => {
  const names = (name: string) => ({ username: name, cuName: name, hsm: { crypto_user: name } })
  const others = {
    key_label: 'blue',
    service: 'blue',
    standby_user: 'green',
    db_user: 'blue',
    db_pass: 'blue:other',
  }
  const { text } = update(
    JSON.stringify({ ...names('blue'), password: 'TEST-old', ...others }),
    GREEN,
  )
  expect(JSON.parse(text)).toEqual({ ...names('green'), password: 'TEST-new', ...others })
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

test.each([
  'blue:TEST-older',
  'green:TEST-older',
])('the PIN %s is replaced, although another tool has changed only the other values', (pin) => {
  const secret = { username: 'blue', password: 'TEST-old', pin, uri: `pkcs11:?pin-value=${pin}` }
  expect(JSON.parse(update(JSON.stringify(secret)).text)).toMatchObject({
    pin: 'blue:TEST-new',
    uri: 'pkcs11:?pin-value=blue:TEST-new',
  })
})

test.each([
  ['no username', 'TEST-old'],
  ["isn't a valid JSON object", '{"password":"TEST-old"'],
  ["isn't a valid JSON object", '{"username":"blue","password":"TEST-old",}'],
  ['no username', '{"password":"TEST-old"}'],
  ['another user', '{"username":"TEST-red","password":"TEST-old"}'],
  ['another user', 'red:TEST-old'],
  ['another user', '{"cuName":"red","pin":"blue:TEST-old"}'],
  ['another user', '{"username":"blue","password":"TEST-old","pin":"red:TEST-red"}'],
  ['another user', '{"username":"red","pin":"blue:TEST-old"}'],
  [
    'two different',
    '{"username":"blue","password":"TEST-db","HSM_USER":"blue","HSM_PASSWORD":"TEST-old"}',
  ],
  ['no HSM could have', '{"username":"blue","password":"TEST-old\\n"}'],
])('an unusable secret is refused with "%s", and not quoted', async (fault, text) => {
  const error = await errorOf(() => update(text))
  expect(error).toMatchObject({ code: 'SECRET_UNUSABLE', message: expect.stringContaining(fault) })
  expect(JSON.stringify(error)).not.toContain('TEST')
})

/** Replaces the credential in a secret's text, and returns the result as plain text. */
function update(before: string, user: Credential['user'] = BLUE, password = 'TEST-new') {
  const old = parseSecretText(new Secret(before), [BLUE, GREEN], 'the secret')
  const next = { user, password: new Secret(password) }
  const { text, leftovers } = updateSecretText(new Secret(before), {
    users: [BLUE, GREEN],
    old,
    next,
  })
  return { text: text.reveal(), leftovers }
}
