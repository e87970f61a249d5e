import { GetSecretValueCommand, PutSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import { Application, secretsClient } from '../helpers/application.js'
import { OLD_PASSWORD } from '../helpers/families.js'
import { BATCH_USER, EU, endOf, openSite, type Site, US, USER } from '../helpers/site.js'

const SecretId = 'hsm/payments'
const FLAGS = [
  `--user=${USER}`,
  '--admin=admin',
  '--admin-password=env:ADMIN',
  `--store=secretsmanager:${SecretId}`,
]
const ALTERNATE = [`--user=${BATCH_USER}`, '--alternate']

/**
 * The secret is as a person wrote it. `app_crypto` owns the key, and the source cluster shares it
 * with `app_batch`.
 */
const openWithSecret = async (sharedInEu: readonly string[]): Promise<Site> => {
  const keys = (sharedWith: readonly string[]) => ({
    keys: [{ label: 'signing', owner: 'app_crypto', sharedWith }],
  })
  const clusters = {
    source: 2,
    sourceFields: keys(['app_batch']),
    destinationFields: keys(sharedInEu),
  }
  const site = await openSite({ ...clusters, fleet: { secrets: [SecretId] } })
  await putSecret(site, { username: 'app_crypto', password: OLD_PASSWORD })
  return site
}

const putSecret = async (site: Site, value: object): Promise<void> => {
  const client = secretsClient(site.fleet)
  await client.send(new PutSecretValueCommand({ SecretId, SecretString: JSON.stringify(value) }))
  client.destroy()
}

const start = (site: Site, flags: readonly string[]) =>
  site.run([
    'rotate',
    'start',
    ...site.clusterFlags,
    ...FLAGS,
    ...flags,
    '--new-password=generate',
    '--yes',
    '--json',
  ])

test('applications sign without an error through three rotations and a rollback', async () => {
  await using site = await openWithSecret(['app_batch'])
  await using us = new Application(site.fleet, US, SecretId)
  await using eu = new Application(site.fleet, EU, SecretId)
  const bothSignAs = (username: string) => Promise.all([us.signsAs(username), eu.signsAs(username)])

  await bothSignAs('app_crypto')
  for (const username of ['app_batch', 'app_crypto', 'app_batch']) {
    expect(endOf(await start(site, ALTERNATE))).toBe('0 completed')
    await bothSignAs(username)
  }
  expect(
    endOf(
      await site.run([
        'rotate',
        'rollback',
        ...site.clusterFlags,
        ...FLAGS,
        ...ALTERNATE,
        '--json',
      ]),
    ),
  ).toBe('0 rolled-back')
  await bothSignAs('app_crypto')

  for (const { errors, phases } of [us, eu]) {
    expect(errors).toEqual([])
    const users = phases.map(({ username }) => username)
    expect(users).toEqual(['app_crypto', 'app_batch', 'app_crypto', 'app_batch', 'app_crypto'])
  }
  // The second rotation has replaced the password that the applications began with.
  expect(await site.passwords()).toBe('other other other')
})

test("a rotation of one user can't change the password of the same application", async () => {
  await using site = await openWithSecret(['app_batch'])
  await using us = new Application(site.fleet, US, SecretId)
  await us.signsAs('app_crypto')
  expect(endOf(await start(site, []))).toBe('4 paused USER_LOGGED_IN')
})

test('lockstep pauses for a key that one cluster lacks, and the application fails if a person switches', async () => {
  await using site = await openWithSecret([])
  await using eu = new Application(site.fleet, EU, SecretId)
  await eu.signsAs('app_crypto')
  expect(endOf(await start(site, ALTERNATE))).toBe('4 paused KEYS_NOT_SHARED')
  await eu.signsAs('app_crypto')
  expect(eu.errors).toEqual([])

  const client = secretsClient(site.fleet)
  const { SecretString = '' } = await client.send(
    new GetSecretValueCommand({ SecretId, VersionStage: 'AWSPENDING' }),
  )
  client.destroy()
  await putSecret(site, JSON.parse(SecretString))
  await eu.signsAs('app_batch')
  expect(eu.errors[0]).toBe("app_batch can't sign")
})
