import { describe, expect, test } from '@jest/globals'
import fc from 'fast-check'
import { Secret } from '../../src/common/secret.js'
import { brokenPasswordRule, generatePassword, requireNewPassword, requireTypable } from '../../src/secrets/password.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

fc.configureGlobal({ seed: 1 })

describe('rules for a new password', () => {
  test.each(['12345678', 'x'.repeat(32), 'a!"#$%&\'()*+,./;<=>?@[]^_`{|}~', 'prompt-8'])('%j is accepted', (text) => {
    expect(brokenPasswordRule(new Secret(text))).toBeNull()
  })

  test.each([
    ['', 'is empty'],
    ['1234567', 'has 7 characters, fewer than 8'],
    ['x'.repeat(33), 'has 33 characters, more than 32'],
    ['TEST:SECRET', 'holds ":"'],
    ['TEST SECRET', 'holds a blank'],
    ['TEST\u00a0SECRET', 'holds a blank'],
    ['TEST\tSECRET', 'holds a control character'],
    ['TEST\x7fSECRET', 'holds a control character'],
    ['TEST\u200bSECRET', 'holds a control character'],
    ['-TESTSECRET', 'begins with "-"'],
    ['-hpswd', 'begins with "-"'],
    ['-2fa', 'begins with "-"'],
    ['TESTSECRÉT', 'holds a character outside of printable ASCII'],
  ])('%j is refused: it %s', async (text, rule) => {
    const error = await operatorErrorOf(() => requireNewPassword(new Secret(text), 'CU:app_crypto'))
    expect(error.code).toBe('PASSWORD_RULES')
    expect(error.exitCode).toBe(2)
    expect(error.message).toBe(`the new password of CU:app_crypto ${rule}`)
    if (text !== '') expect(shownParts(error)).not.toContain(text)
  })

  test('a password in force need only be typable', async () => {
    expect(() => requireTypable(new Secret('old: 7 ä'), 'CO:admin')).not.toThrow()
    expect((await operatorErrorOf(() => requireTypable(new Secret('a\nb'), 'CO:admin'))).code).toBe('PASSWORD_RULES')
    expect((await operatorErrorOf(() => requireTypable(new Secret(''), 'CO:admin'))).code).toBe('PASSWORD_RULES')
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
    ['admin:TEST-officer-1', 'has the form NAME:password, as CLOUDHSM_PIN has it'],
    ['CO:Admin:TEST-officer-1', 'has the form NAME:password, as CLOUDHSM_PIN has it'],
    ['"TEST-officer-1"', 'is in quotes, like a value in an env file or in JSON'],
    ["'TEST-officer-1'", 'is in quotes, like a value in an env file or in JSON'],
    ['“TEST officer!”', 'is in quotes, like a value in an env file or in JSON'],
    ['OFFICER=TEST-officer-1', 'has the form KEY=value, as a line of an env file'],
    ['export HSM_PW=TEST-officer-1', 'has the form KEY=value, as a line of an env file'],
    ['password: TEST-officer-1', 'has the form KEY=value, as a line of an env file'],
    ['# HSM\nOFFICER=TEST-officer-1\nNEW=TEST-new-111', 'has the form KEY=value, as a line of an env file'],
    ['{\n  "password": "TEST-officer-1"\n}', 'is a JSON document'],
    ['["TEST-officer-1"]', 'is a JSON document'],
    ['-----BEGIN RSA PRIVATE KEY-----\nTEST\n', 'is a key or a certificate in PEM format'],
    ['AGE-SECRET-KEY-1TEST', 'is an age identity'],
    ['TEST-one\r\nTEST-two\r\nTEST-three', 'has 3 lines'],
    ['TEST-officer-1 ', 'ends with a blank'],
    [' TEST-officer-1', 'begins with a blank'],
    ['TEST-officer-1\r', 'has a carriage return (U+000D) as character 15, which came along when it was copied'],
    ['$OFFICER', 'is the name of a variable, or a command, that no shell has replaced'],
    ['$HSM2_PW', 'is the name of a variable, or a command, that no shell has replaced'],
    [`$${'{officer:-TEST}'}`, 'is the name of a variable, or a command, that no shell has replaced'],
    ['$(cat /run/TEST)', 'is the name of a variable, or a command, that no shell has replaced'],
    ['%OFFICER%', 'is the name of a variable, or a command, that no shell has replaced'],
    ['{{ hsm.officer }}', 'is the name of a variable, or a command, that no shell has replaced'],
    ['env:OFFICER', 'says where a password comes from, and is none'],
    ['CU:app=file:/run/TEST', 'says where a password comes from, and is none'],
    ['prompt', 'says where a password comes from, and is none'],
    ['arn:aws:secretsmanager:eu-west-1:1:secret:TEST', 'is an ARN'],
    ['op://hsm/officer/TEST', 'is the address of a secret, not the secret'],
    ['••••••••••', 'is what a page shows in its place'],
    ['<your-password>', 'is a placeholder'],
    ['TEST-6', 'has 6 characters, and no HSM takes fewer than 7'],
    ['TEST'.repeat(9), 'has 36 characters, and no HSM takes more than 32'],
  ])('%j is refused before it costs a login', async (text, why) => {
    expect(await refusalOf(text)).toBe(why)
  })

  test.each([
    ['TEST\u200b-old-1', 'a zero width space (U+200B) as character 5'],
    ['TEST-\u00adold-1', 'a soft hyphen (U+00AD) as character 6'],
    ['\ufeffTEST-old-1', 'a byte order mark (U+FEFF) as character 1'],
    ['TEST\u00a0old-1', 'a non-breaking blank (U+00A0) as character 5'],
    ['TEST\u2009old-1', 'an unusual blank (U+2009) as character 5'],
    ['TEST\x07old-1', 'an invisible character (U+0007) as character 5'],
    ['🔑TEST\u3164old', 'an invisible character (U+3164) as character 6'],
    ['TEST\ufffdold-1', 'a character that was lost in another encoding (U+FFFD) as character 5'],
  ])('%j is refused by the name of what nobody sees in it', async (text, what) => {
    expect(await refusalOf(text)).toBe(`has ${what}, which came along when it was copied`)
    const asNew = await operatorErrorOf(() => requireNewPassword(new Secret(text), 'CU:app'))
    expect(asNew.next[0]).toBe(`it has ${what}`)
  })

  test.each([
    `$${'{NEW_PASSWORD}'}`,
    'generate',
    'undefined',
    'app:TEST-new-111',
  ])('%j becomes no new password', async (text) => {
    const error = await operatorErrorOf(() => requireNewPassword(new Secret(text), 'CU:app'))
    expect([error.code, error.next]).toEqual(['PASSWORD_RULES', [expect.any(String)]])
  })

  test('no password drawn from all printable characters is taken for one', () => {
    // Xorshift: the same 100,000 passwords each time.
    let state = 2_463_534_242
    const below = (limit: number) => {
      state ^= state << 13
      state ^= state >>> 17
      state ^= state << 5
      return (state >>> 0) % limit
    }
    for (let count = 0; count < 100_000; count += 1) {
      const text = Array.from({ length: 8 + below(25) }, () => String.fromCharCode(0x21 + below(94))).join('')
      requireTypable(new Secret(text), 'CO:admin')
    }
  })

  test.each([
    '"Xk$9!fPq"',
    "'tis-a-fine-day",
    '$ecret-Pa$$w0rd',
    'correct horse battery',
    'a=b:c;d/e\\f',
    'Passw0rd=2024',
    'cu:9!fPq2xY',
    '{not-json}',
    'https-only!',
    'YWRtaW4tcGFzc3dvcmQxMjM0NQ==',
    'päßwörter',
  ])('%j may be one in force', (text) => {
    expect(() => requireTypable(new Secret(text), 'CO:cu')).not.toThrow()
  })
})

describe('a generated password', () => {
  test('keeps the rules and holds all three classes', () => {
    for (let count = 0; count < 200; count += 1) {
      const password = generatePassword()
      expect(brokenPasswordRule(password)).toBeNull()
      expect(password.reveal()).toMatch(/^(?=.*[A-Z])(?=.*[a-z])(?=.*[0-9])[A-Za-z0-9]{28}$/)
    }
  })

  test('is drawn again as a whole while a class is missing', () => {
    const draws = [...Array(28).fill(0), ...Array.from({ length: 28 }, (_, at) => at * 2 + 7)]
    let at = 0
    const password = generatePassword(() => draws[at++] as number)
    expect(at).toBe(56)
    expect(password.reveal()).toBe('HJLNPRTVXZbdfhjlnprtvxz13579')
  })

  test('uses each character of the alphabet, and no value of the source is out of range', () => {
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
