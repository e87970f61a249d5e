import { expect, test } from '@jest/globals'
import { withOverrides } from '../../src/family/overrides.js'
import { parseSettings, type SettingsText } from '../../src/family/settings.js'

const B = 'cluster-bbbbbbbbbbb'
const FAMILY = {
  user: ['CU:app', 'CU:batch'],
  admin: 'admin',
  'admin-password': ['env:ALL', `${B}=env:EU`],
  'current-password': ['env:OLD', 'CU:batch=env:BATCH'],
  'new-password': 'generate',
}

const overridden = (family: SettingsText, typed: SettingsText) =>
  withOverrides(parseSettings(family), parseSettings(typed))

const FIELDS = {
  'admin-password': 'adminPasswords',
  'current-password': 'currentPasswords',
  'new-password': 'newPasswords',
} as const

test.each<[string, SettingsText, keyof typeof FIELDS, string[] | undefined]>([
  ['an override replaces the list', { 'admin-password': ['prompt'] }, 'admin-password', ['prompt']],
  [
    'a value for one cluster keeps the others',
    { 'admin-password': [`eu-west-1/${B}=prompt`] },
    'admin-password',
    [`eu-west-1/${B}=prompt`, 'env:ALL'],
  ],
  [
    "the family's admin keeps its password",
    { admin: ['Admin'] },
    'admin-password',
    FAMILY['admin-password'],
  ],
  ["another admin doesn't get it", { admin: ['other'] }, 'admin-password', undefined],
  [
    "another admin of one cluster doesn't get it",
    { admin: [`${B}=other`] },
    'admin-password',
    undefined,
  ],
  [
    'passwords of users that are left out go',
    { user: ['crypto-user:APP'] },
    'current-password',
    ['env:OLD'],
  ],
  [
    "another user doesn't get the common password",
    { user: ['CU:other'] },
    'current-password',
    undefined,
  ],
  ['another user still gets a generated one', { user: ['CU:other'] }, 'new-password', ['generate']],
])('with a family, %s', (_, typed, key, values) => {
  const field = FIELDS[key]
  expect(overridden(FAMILY, typed)[field]).toEqual(parseSettings({ [key]: values })[field])
})

test("the family's admin doesn't get the password of a cluster's own admin", () => {
  const family = { ...FAMILY, admin: ['admin', `${B}=eu`] }
  expect(overridden(family, { admin: 'admin' }).adminPasswords).toBeUndefined()
  expect(overridden(family, { admin: `${B}=eu` }).adminPasswords).toHaveLength(2)
})

test('a family that names no admin has its passwords for whichever is named', () => {
  const family = { 'admin-password': 'env:ALL' }
  expect(overridden(family, { admin: 'other' }).adminPasswords).toHaveLength(1)
})

test("the family's MFA signers aren't asked for other admins or users", () => {
  const family = { ...FAMILY, 'admin-mfa': 'command:a', 'user-mfa': 'CU:batch=command:b' }
  const settings = overridden(family, { admin: 'other', user: 'CU:app' })
  expect(settings.adminMfa).toBeUndefined()
  expect(settings.userMfa).toBeUndefined()
})

test('an override moves a cluster into the cold ones, or out of them', () => {
  expect(overridden({ destination: B }, { cold: B }).destinations).toEqual([])
  expect(overridden({ cold: B }, { destination: B }).cold).toEqual([])
})
