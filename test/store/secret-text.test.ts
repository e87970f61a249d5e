import { expect, test } from '@jest/globals'
import { Secret } from '../../src/common/secret.js'
import {
  alignKeys,
  keysThatKeep,
  readLogin,
  replaceLogin,
} from '../../src/store/secrets-manager/secret-text.js'

const login = (name: string, password: string) => ({ name, password: new Secret(password) })
const OLD = login('app', 'TEST-old')

const rotated = (text: string, name = 'app') => replaceLogin(text, [OLD], login(name, 'TEST-new'))

test.each([
  '{}',
  '{"username":"app"}',
])('%s, which has no password yet, gets a username, a password and a PIN', (text) => {
  expect(rotated(text)).toBe('{"username":"app","password":"TEST-new","pin":"app:TEST-new"}')
})

test('HSM_USER with HSM_PASSWORD is a login, and needs no other keys', () => {
  const text = '{"HSM_USER":"app","HSM_PASSWORD":"TEST-old"}'
  expect(readLogin(text)?.password?.reveal()).toBe('TEST-old')
  expect(rotated(text, 'other')).toBe('{"HSM_USER":"other","HSM_PASSWORD":"TEST-new"}')
})

test('every old password and PIN follows, and all else stays byte for byte', () => {
  const textWith = (password: string) => `{
\t"9": 12345678901234567890123, "1": 1.50e0, "password" : "${password}",\r
  "__proto__": {"deep": ["${password}", "APP:${password}", "x\\u00e9\\/"]},
  "username": "\\u0061pp", "other": "bob:TEST-old", "password": "${password}"
}
`
  expect(rotated(textWith('TEST\\u002dold'))).toBe(textWith('TEST-new'))
})

test("the user's name follows only in its two keys and in PINs, and not beside another password", () => {
  const textWith = (name: string, password: string) =>
    JSON.stringify({
      username: name,
      password,
      CLOUDHSM_PIN: `${name}:${password}`,
      env: { HSM_USER: name, HSM_PASSWORD: password },
      application: 'app',
      database: { username: 'app', password: 'TEST-database' },
    })
  expect(rotated(textWith('app', 'TEST-old'), 'other')).toBe(textWith('other', 'TEST-new'))
})

test("a password that is the user's name replaces no name, and each doubtful key is found", () => {
  const old = login('app_crypto', 'app_crypto')
  const textWith = (password: string) =>
    JSON.stringify({ username: old.name, password, HSM_PASSWORD: password, user: old.name })
  const text = textWith(old.name)
  expect(replaceLogin(text, [old], login(old.name, 'TEST-new'))).toBe(textWith('TEST-new'))
  expect(keysThatKeep(text, [old])).toEqual(['user'])
})

test('a key lockstep of any kind is replaced as a whole', () => {
  const text = '{"username":"app","password":"TEST-old","lockstep":{"a":"TEST-old"}}'
  expect(replaceLogin(text, [OLD], login('app', 'TEST-"new'), 'ours')).toBe(
    '{"username":"app","password":"TEST-\\"new","lockstep":"ours"}',
  )
})

test('keys that only contain the password are found, and never named by it', () => {
  const old = login('app', 'TEST old')
  const text = JSON.stringify({
    username: 'app',
    password: 'TEST old',
    pin: 'app:TEST old',
    uri: 'pkcs11:?pin-value=app:TEST%20old',
    config: { lines: ['pin = TEST old'] },
    'TEST old': true,
  })
  expect(keysThatKeep(text, [old])).toEqual(['uri', 'config', ''])
})

test.each([
  [{ pin: 'app:TEST-stale' }, { pin: 'app:TEST-old' }],
  [{ CLOUDHSM_PIN: 'standby:TEST-stale' }, { CLOUDHSM_PIN: 'app:TEST-old' }],
  [{ HSM_PASSWORD: 'TEST-stale' }, { HSM_PASSWORD: 'TEST-old' }],
  [
    { HSM_USER: 'standby', HSM_PASSWORD: 'TEST-stale' },
    { HSM_USER: 'app', HSM_PASSWORD: 'TEST-old' },
  ],
  [{ pin: 'APP:TEST-old', HSM_USER: 'App' }, {}],
  [{ pin: '1234', PIN: 'bob:TEST-bob', HSM_USER: 'bob', HSM_PASSWORD: 'TEST-bob' }, {}],
])('of the keys %j, those that disagree with the login become %j', (keys, aligned) => {
  const secret = { username: 'app', password: 'TEST-old', ...keys }
  expect(alignKeys(JSON.stringify(secret), ['app', 'standby'])).toEqual({
    keys: Object.keys(aligned),
    text: JSON.stringify({ ...secret, ...aligned }),
  })
})
