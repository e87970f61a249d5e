import { describe, expect, test } from '@jest/globals'
import fc from 'fast-check'
import { Secret } from '../../src/common/secret.js'
import { generatePassword, requireNewPassword, requireTypable } from '../../src/secrets/password.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

fc.configureGlobal({ seed: 1 })

describe('rules for a new password', () => {
  test.each([
    '12345678',
    'x'.repeat(32),
    'a!"#$%&\'()*+,./;<=>?@[]^_`{|}~',
    'prompt-8',
    '$uperpass123',
    '%ADMIN_PW%',
    '<your-password>',
    '"in-quotes"',
    'KEY=value1',
    'undefined',
    '********',
  ])('%j is accepted as a new password', (text) => {
    expect(() => requireNewPassword(new Secret(text), 'CU:app')).not.toThrow()
  })

  test.each([
    ['', 'has 0 characters, fewer than 8'],
    ['1234567', 'has 7 characters, fewer than 8'],
    ['x'.repeat(33), 'has 33 characters, more than 32'],
    ['TEST:SECRET', 'contains ":"'],
    ['TEST SECRET', 'contains a space'],
    ['-TESTSECRET', 'begins with "-"'],
    ['-hpswd', 'begins with "-"'],
    ['-2fa', 'begins with "-"'],
    ['TESTSECRÉT', "contains a character that isn't ASCII"],
  ])('the new password %j is refused, because it %s', async (text, rule) => {
    const error = await operatorErrorOf(() => requireNewPassword(new Secret(text), 'CU:app_crypto'))
    expect(error.code).toBe('PASSWORD_RULES')
    expect(error.exitCode).toBe(2)
    expect(error.message).toBe(`the new password of CU:app_crypto ${rule}`)
    if (text !== '') expect(shownParts(error)).not.toContain(text)
  })

  test('an existing password may break the rules for new ones, but not be empty or have two lines', async () => {
    expect(() => requireTypable(new Secret('old: 7 ä'), 'CO:admin')).not.toThrow()
    expect((await operatorErrorOf(() => requireTypable(new Secret('a\nb'), 'CO:admin'))).code).toBe(
      'PASSWORD_RULES',
    )
    expect((await operatorErrorOf(() => requireTypable(new Secret(''), 'CO:admin'))).code).toBe(
      'PASSWORD_RULES',
    )
  })
})

describe('what cannot be a password', () => {
  const refusalOf = async (text: string, of = 'CO:admin') =>
    operatorErrorOf(() => requireTypable(new Secret(text), of)).then((error) => {
      expect([error.code, error.exitCode]).toEqual(['PASSWORD_RULES', 2])
      expect(shownParts(error)).not.toContain('TEST')
      return error.message.replace(`the password of ${of} `, '')
    })

  test.each([
    ['TEST-one\nTEST-two', 'has a line break (U+000A) at position 9'],
    ['TEST-admin-001 ', 'has a space (U+0020) at position 15'],
    [' TEST-admin-001', 'has a space (U+0020) at position 1'],
    ['TEST-admin-001\r', 'has a carriage return (U+000D) at position 15'],
    ['TEST-6', 'has 6 characters, fewer than 7'],
    ['TEST'.repeat(9), 'has 36 characters, more than 32'],
  ])('the password %j is refused before it costs a login', async (text, reason) => {
    expect(await refusalOf(text)).toBe(reason)
  })

  test.each([
    ['TEST\u200b-old-1', 'a zero-width space (U+200B) at position 5'],
    ['TEST-\u00adold-1', 'an invisible character (U+00AD) at position 6'],
    ['\ufeffTEST-old-1', 'a byte order mark (U+FEFF) at position 1'],
    ['TEST\u00a0old-1', 'a non-breaking space (U+00A0) at position 5'],
    ['TEST\u2009old-1', 'an invisible character (U+2009) at position 5'],
    ['TEST\x07old-1', 'an invisible character (U+0007) at position 5'],
    ['🔑TEST\u3164old', 'an invisible character (U+3164) at position 6'],
    ['TEST\ufffdold-1', 'an invisible character (U+FFFD) at position 5'],
  ])('the password %j is refused with the name of its invisible character', async (text, what) => {
    expect(await refusalOf(text)).toBe(`has ${what}`)
    const asNew = await operatorErrorOf(() => requireNewPassword(new Secret(text), 'CU:app'))
    expect(asNew.message).toBe(`the new password of CU:app has ${what}`)
  })

  test('no printable password of a possible length is refused', () => {
    const passwords = fc.stringMatching(/^[!-~][ -~]{5,30}[!-~]$/)
    fc.assert(fc.property(passwords, (text) => requireTypable(new Secret(text), 'CO:admin')))
  })

  test.each([
    '"Xk$9!fPq"',
    "'tis-a-fine-day",
    '$uperpass123',
    '$ecret-Pa$$w0rd',
    'admin:hunter2',
    'env:ADMIN',
    '/etc/passwd',
    'correct horse battery',
    'a=b:c;d/e\\f',
    'Passw0rd=2024',
    'cu:9!fPq2xY',
    '{not-json}',
    'https-only!',
    'YWRtaW4tcGFzc3dvcmQxMjM0NQ==',
    'päßwörter',
  ])('%j is accepted as an existing password', (text) => {
    expect(() => requireTypable(new Secret(text), 'CO:cu')).not.toThrow()
  })
})

describe('a generated password', () => {
  test('a generated password keeps the rules and has all three classes of characters', () => {
    for (let count = 0; count < 200; count += 1) {
      const password = generatePassword()
      expect(() => requireNewPassword(password, 'CU:app')).not.toThrow()
      expect(password.reveal()).toMatch(/^(?=.*[A-Z])(?=.*[a-z])(?=.*[0-9])[A-Za-z0-9]{28}$/)
    }
  })

  test('a generated password that lacks a class is drawn again as a whole', () => {
    const draws = [...Array(28).fill(0), ...Array.from({ length: 28 }, (_, at) => at * 2 + 7)]
    let at = 0
    const password = generatePassword(() => draws[at++] as number)
    expect(at).toBe(56)
    expect(password.reveal()).toBe('HJLNPRTVXZbdfhjlnprtvxz13579')
  })

  test('generating a password draws from all 62 characters', () => {
    fc.assert(
      fc.property(fc.infiniteStream(fc.nat({ max: 61 })), (stream) => {
        const password = generatePassword((below) => {
          expect(below).toBe(62)
          return stream.next().value
        })
        expect(password.reveal()).toHaveLength(28)
      }),
      { numRuns: 20 },
    )
  })
})
