import { inspect } from 'node:util'
import { describe, expect, test } from '@jest/globals'
import { parseUserRef } from '../../../src/core/model/hsm-user.js'
import {
  generatePassword,
  isValidHsmPassword,
  requireValidNewPassword,
} from '../../../src/core/model/password.js'
import { Secret } from '../../../src/core/text/secret.js'
import { errorOf } from '../../assertions/errors.js'

describe('passwords', () => {
  test.each([
    ['a line break', 'TEST-one\nquit'],
    ['a zero-width space', 'TEST-\u200bone'],
    ['a no-break space', 'TEST\u00a0one'],
    ['a space at its end', 'TEST-one '],
    ['6 characters', 'x'.repeat(6)],
    ['33 characters', 'x'.repeat(33)],
  ])('a password with %s is never typed', (_, text) => {
    expect(isValidHsmPassword(new Secret(text))).toBe(false)
  })

  test.each([
    ['a colon', 'TEST:one'],
    ['a space', 'TEST one'],
    ['a leading hyphen', '-TEST-one'],
    ['an umlaut', 'TEST-\u00f6ne'],
    ['7 characters', 'TEST-on'],
    ['double quotes around it', '"TEST-one"'],
    ['single quotes around it', "'TEST-one'"],
    ["the form of a pipeline's variable", '$(TEST.hsm-password_1)'],
  ])('a password with %s can be an old one, but not a new one', async (_, text) => {
    expect(isValidHsmPassword(new Secret(text))).toBe(true)
    const error = await errorOf(() => requireValidNewPassword(new Secret(text), 'it'))
    expect(error.code).toBe('PASSWORD_UNUSABLE')
  })

  test.each([
    '"TEST-one',
    `"TEST-one'`,
    'TEST-"one"',
    '$(TEST)one',
    '$TEST-one',
  ])('%s can be a new password', (text) => {
    expect(() => requireValidNewPassword(new Secret(text), 'it')).not.toThrow()
  })

  test("quotes are named as the cause, although they've made the password too long", async () => {
    const quoted = new Secret(`"${'x'.repeat(32)}"`)
    expect((await errorOf(() => requireValidNewPassword(quoted, 'it'))).message).toContain('quotes')
  })

  test('generated passwords differ, and have 28 characters of all three classes', () => {
    const texts = Array.from({ length: 1000 }, () => generatePassword().reveal())
    const good = texts.filter((text) => /^(?=.*[A-Z])(?=.*[a-z])(?=.*\d)[^\W_]{28}$/.test(text))
    expect(new Set(good).size).toBe(1000)
  })

  test('a Secret is hidden in text, JSON and inspection', () => {
    const secret = new Secret('TEST-one')
    expect(`${secret} ${JSON.stringify(secret)} ${inspect(secret)}`).not.toContain('TEST')
  })

  test("a PIN isn't taken for a user", () => {
    expect(parseUserRef('crypto-user:app')).toEqual({ type: 'CU', name: 'app' })
    expect(parseUserRef('admin:TESTone')).toBeNull()
  })
})
