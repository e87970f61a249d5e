import { describe, expect, test } from '@jest/globals'
import {
  parseNewPassword,
  parseSecretForm,
  parseUserSecret,
} from '../../src/secrets/secret-form.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

describe('where a secret comes from', () => {
  test.each([
    ['prompt', { kind: 'prompt' }],
    ['env:APP_PASSWORD', { kind: 'env', name: 'APP_PASSWORD' }],
    ['file:/run/secrets/a=b', { kind: 'file', path: '/run/secrets/a=b' }],
    ['command:pass show hsm/app', { kind: 'command', command: 'pass show hsm/app' }],
    ['secretsmanager:hsm/app', { kind: 'secretsmanager', id: 'hsm/app', key: null }],
    ['secretsmanager:hsm/app#password', { kind: 'secretsmanager', id: 'hsm/app', key: 'password' }],
    [
      'secretsmanager:arn:aws:secretsmanager:eu-west-1:111122223333:secret:hsm-AbCdEf#k#2',
      {
        kind: 'secretsmanager',
        id: 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:hsm-AbCdEf',
        key: 'k#2',
      },
    ],
  ])('the SECRET %s is parsed', (text, form) => {
    expect(parseSecretForm(text, '--admin-password')).toEqual(form)
  })

  test.each([
    'TEST-SECRET-literal',
    '',
    'env:',
    'env:TEST-SECRET-no-name',
    'file:',
    'file: ',
    'command:',
    'secretsmanager:',
    'secretsmanager:#TEST-SECRET',
    'secretsmanager:id#',
    'PROMPT',
    'TEST-SECRET:colon',
    'generate',
  ])('the literal secret %j is refused without being shown', async (text) => {
    const error = await operatorErrorOf(() => parseSecretForm(text, '--admin-password'))
    expect(error.code).toBe('LITERAL_SECRET')
    expect(error.exitCode).toBe(2)
    expect(error.message).toContain('--admin-password')
    expect(error.next).toContainEqual({
      text: expect.any(String),
      flags: { 'admin-password': 'prompt' },
    })
    expect(shownParts(error)).not.toContain('TEST-SECRET')
  })
})

describe('a secret for one user or for all', () => {
  test('a SECRET without a user is for all users', () => {
    expect(parseUserSecret('env:X', '--new-password')).toEqual({
      user: null,
      form: { kind: 'env', name: 'X' },
    })
  })

  test.each(['CU:app_crypto', 'crypto-user:app_crypto'])('%s=SECRET is for that user', (user) => {
    expect(parseUserSecret(`${user}=file:/a=b`, '--new-password')).toEqual({
      user: { type: 'CU', name: 'app_crypto' },
      form: { kind: 'file', path: '/a=b' },
    })
  })

  test('an equals sign in a command does not name a user', () => {
    expect(parseUserSecret('command:A=b CU:x=prompt', '--new-password').user).toBeNull()
  })

  test('generate is accepted only for a new password', async () => {
    expect(parseNewPassword('generate', '--new-password').form).toEqual({ kind: 'generate' })
    expect(parseNewPassword('CU:a=generate', '--new-password')).toEqual({
      user: { type: 'CU', name: 'a' },
      form: { kind: 'generate' },
    })
    const error = await operatorErrorOf(() =>
      parseUserSecret('CU:a=generate', '--current-password'),
    )
    expect(error.code).toBe('LITERAL_SECRET')
  })

  test.each([
    'CU:app=TEST-SECRET-x',
    'app=env:X',
    'TEST-SECRET=env:X',
    'ZZ:app=env:X',
    'CU:a b=env:X',
    '=env:X',
  ])('--new-password %j is refused without being shown', async (text) => {
    const error = await operatorErrorOf(() => parseNewPassword(text, '--new-password'))
    expect(error.code).toBe('LITERAL_SECRET')
    expect(shownParts(error)).not.toContain('TEST-SECRET')
  })
})
