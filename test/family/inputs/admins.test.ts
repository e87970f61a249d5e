import { expect, test } from '@jest/globals'
import { Secret } from '../../../src/common/secret.js'
import { chooseAdmins, fetchAdminPasswords } from '../../../src/family/inputs/admins.js'
import { parseSettings } from '../../../src/family/settings.js'
import type { SecretSource } from '../../../src/secrets/secret-source.js'
import { ref } from '../../helpers/aws-fixtures.js'
import { operatorErrorOf } from '../../helpers/errors.js'

const [A, B, C] = [
  'us-east-1/cluster-aaaaaaaaaaa',
  'eu-west-1/cluster-bbbbbbbbbbb',
  'cluster-ccccccccccc',
]
const CLUSTERS = [A, B].map(ref)

/** Each fetch returns another password. */
const loginsOf = async (admin: string[], passwords: string[]) => {
  let fetches = 0
  const source: SecretSource = { resolve: async () => new Secret(`TEST-fetch-${++fetches}`) }
  const settings = parseSettings({ admin, 'admin-password': passwords })
  const admins = chooseAdmins(settings, { used: CLUSTERS, all: [...CLUSTERS, ref(C)] }, false)
  const adminOf = await fetchAdminPasswords(admins, source)
  return CLUSTERS.map(({ clusterId }) => adminOf(clusterId)).map(
    ({ user, password }) => `${user.name} ${password.reveal().at(-1)}`,
  )
}

test.each([
  ['one admin is asked once', ['admin'], ['prompt'], ['admin 1', 'admin 1']],
  ['two admins are asked one by one', ['admin', `${B}=eu`], ['prompt'], ['admin 1', 'eu 2']],
  ['two admins share a variable', ['admin', `${B}=eu`], ['env:ALL'], ['admin 1', 'eu 1']],
  ['a cluster has its own prompt', ['admin'], ['prompt', `${B}=prompt`], ['admin 1', 'admin 2']],
  [
    "a skipped cluster's password isn't fetched",
    ['admin'],
    [`${C}=env:C`, 'env:ALL'],
    ['admin 1', 'admin 1'],
  ],
])('each cluster gets its login: %s', async (_, admin, passwords, logins) => {
  expect(await loginsOf(admin, passwords)).toEqual(logins)
})

test.each([
  [[`${A}=admin`], ['env:ALL'], 'FLAG_MISSING'],
  [['admin'], [`${A}=env:A`], 'FLAG_MISSING'],
  [['admin', 'other'], ['env:ALL'], 'FLAG_TWICE'],
  [['admin', 'us-west-2/cluster-bbbbbbbbbbb=eu'], ['env:ALL'], 'ADMIN_FOR_OTHER_CLUSTER'],
  [['CU:app'], ['env:ALL'], 'ADMIN_MALFORMED'],
])('the admins %j with the passwords %j are refused with %s', async (admin, passwords, code) => {
  expect(await operatorErrorOf(() => loginsOf(admin, passwords))).toMatchObject({
    code,
    exitCode: 2,
  })
})

test("an admin's password that no setting names is asked for, if there is a person", async () => {
  const choose = (canAsk: boolean) =>
    chooseAdmins(parseSettings({ admin: 'admin' }), { used: CLUSTERS, all: CLUSTERS }, canAsk)
  expect(choose(true).map(({ form }) => form.kind)).toEqual(['prompt', 'prompt'])
  expect(await operatorErrorOf(() => choose(false))).toMatchObject({ code: 'FLAG_MISSING' })
})
