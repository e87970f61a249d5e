import { describe, expect, test } from '@jest/globals'
import { secretVariablesOf } from '../../src/family/members.js'
import { parseSettings, type SettingsText } from '../../src/family/settings.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

const errorOf = (text: SettingsText) => operatorErrorOf(() => parseSettings(text))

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
    expect(parseSettings({ 'admin-password': text }).adminPasswords).toEqual([
      { cluster: null, value: form },
    ])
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
    const error = await operatorErrorOf(() => parseSettings({ 'admin-password': text }))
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
  const read = (text: string) => parseSettings({ 'new-password': text }).newPasswords?.[0]

  test('a SECRET without a user is for all users', () => {
    expect(read('env:X')).toEqual({ user: null, value: { kind: 'env', name: 'X' } })
  })

  test.each(['CU:app_crypto', 'crypto-user:app_crypto'])('%s=SECRET is for that user', (user) => {
    expect(read(`${user}=file:/a=b`)).toEqual({
      user: { type: 'CU', name: 'app_crypto' },
      value: { kind: 'file', path: '/a=b' },
    })
  })

  test('an equals sign in a command does not name a user', () => {
    expect(read('command:A=b CU:x=prompt')?.user).toBeNull()
  })

  test('generate is accepted only for a new password', async () => {
    expect(read('generate')).toEqual({ user: null, value: { kind: 'generate' } })
    expect(read('CU:a=generate')).toEqual({
      user: { type: 'CU', name: 'a' },
      value: { kind: 'generate' },
    })
    expect((await errorOf({ 'current-password': 'CU:a=generate' })).code).toBe('LITERAL_SECRET')
  })

  test.each([
    'CU:app=TEST-SECRET-x',
    'app=env:X',
    'TEST-SECRET=env:X',
    'ZZ:app=env:X',
    'CU:a b=env:X',
    '=env:X',
  ])('the new password %j is refused without being shown', async (text) => {
    const error = await errorOf({ 'new-password': text })
    expect(error.code).toBe('LITERAL_SECRET')
    expect(shownParts(error)).not.toContain('TEST-SECRET')
  })
})

describe('a cluster reference', () => {
  test.each([
    ['cluster-aaaaaaaaaaa', { clusterId: 'cluster-aaaaaaaaaaa' }],
    ['eu-west-1/cluster-aaaaaaaaaaa', { clusterId: 'cluster-aaaaaaaaaaa', region: 'eu-west-1' }],
    [
      'my prod:eu-west-1/cluster-aaaaaaaaaaa',
      { clusterId: 'cluster-aaaaaaaaaaa', region: 'eu-west-1', profile: 'my prod' },
    ],
  ])('the cluster reference %s is read', (text, expected) => {
    expect(parseSettings({ source: text }).source).toEqual(expected)
  })

  test.each([
    '',
    'cluster-1',
    'cluster-aaaaaaaaaa0',
    'prod:cluster-aaaaaaaaaaa',
    'Ireland/cluster-aaaaaaaaaaa',
    'a/b/cluster-aaaaaaaaaaa',
  ])('the cluster reference %j is refused', async (text) => {
    expect(await errorOf({ source: text })).toMatchObject({
      code: 'BAD_CLUSTER_REFERENCE',
      message: expect.stringContaining("--source doesn't name a cluster"),
      exitCode: 2,
    })
  })
})

describe('where to search', () => {
  test.each([
    [{ region: ['us_east_1'] }, 'BAD_REGION', 'invalid Region "us_east_1" in --region'],
    [{ profile: [' '] }, 'BAD_PROFILE', '--profile is empty'],
    [{ 'role-arn': 'HsmReader' }, 'BAD_ROLE_ARN', "--role-arn isn't the ARN of a role"],
    [{ 'endpoint-url': 'localhost' }, 'BAD_ENDPOINT_URL', 'invalid AWS endpoint'],
    [
      { 'endpoint-url': 'https://me:TEST-SECRET@h.example' },
      'BAD_ENDPOINT_URL',
      'invalid AWS endpoint',
    ],
  ])('the setting %j is refused with %s', async (text, code, message) => {
    expect(await errorOf(text)).toMatchObject({ code, message, exitCode: 2 })
  })

  test('the error for a malformed Region suggests the nearest one', async () => {
    expect((await errorOf({ region: 'us-east1' })).next[0]).toBe('Did you mean us-east-1?')
  })

  test("well-formed Regions that lockstep doesn't know are accepted", () => {
    const region = ['xx-moon-12', 'eusc-fr-east-1']
    expect(parseSettings({ region }).regions).toEqual(region)
  })
})

test.each([
  ['90', 90_000],
  ['90s', 90_000],
  ['2m', 120_000],
  ['1h', 3_600_000],
])('the time %s is %d ms', (text, ms) => {
  expect(parseSettings({ 'response-timeout': text }).responseTimeoutMs).toBe(ms)
})

test.each<[SettingsText, string[]]>([
  [{ 'admin-password': 'env:A', 'new-password': 'CU:app=env:B' }, ['A', 'B']],
  [{ 'admin-password': 'cluster-aaaaaaaaaaa=env:A' }, ['A']],
  [{ 'admin-password': 'eu-west-1/cluster-aaaaaaaaaaa=env:A' }, ['A']],
  [{ 'admin-password': 'my profile:eu-west-1/cluster-aaaaaaaaaaa=env:A' }, ['A']],
  [{ 'current-password': 'env:A', notify: 'webhook:env:B' }, ['A', 'B']],
  [
    { 'store-passphrase': 'env:A', 'store-identity': 'env:B', 'notify-secret': 'env:C' },
    ['A', 'B', 'C'],
  ],
  [
    {
      'after-change': 'env PATH=env:A make',
      'admin-password': ['file:x=env:B', 'command:PATH=env:C'],
    },
    [],
  ],
])('the settings %j name the secret variables %j', (text, named) => {
  expect(secretVariablesOf(parseSettings(text))).toEqual([...named, 'LOCKSTEP_STORE_PASSPHRASE'])
})
