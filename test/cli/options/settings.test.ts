import { expect, jest, test } from '@jest/globals'
import { flagsOf } from '../../../src/cli/options/flags.js'
import { withDefaults } from '../../../src/cli/options/settings.js'

const B = 'cluster-bbbbbbbbbbb'
const FAMILY = {
  user: ['CU:app', 'CU:batch'],
  admin: 'admin',
  'admin-password': ['env:ALL', `${B}=env:EU`],
  'current-password': ['env:OLD', 'CU:batch=env:BATCH'],
  'new-password': 'generate',
}
const FLAGS = flagsOf('rotate start')

test.each<[string, Record<string, string[]>, string, string[] | undefined]>([
  ['a flag replaces the list', { 'admin-password': ['prompt'] }, 'admin-password', ['prompt']],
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
])('with a family, %s', (_, typed, flag, values) => {
  expect(withDefaults(FLAGS, typed, FAMILY)[flag]).toEqual(values)
})

test("AWS_ENDPOINT_URL overrides the family's endpoint-url", () => {
  const family = { 'endpoint-url': 'https://vpce.example.com' }
  const env = jest.replaceProperty(process, 'env', {})
  expect(withDefaults(FLAGS, {}, family)).toEqual(family)
  env.replaceValue({ AWS_ENDPOINT_URL: 'http://127.0.0.1:4566' })
  expect(withDefaults(FLAGS, {}, family)).toEqual({})
  env.restore()
})
