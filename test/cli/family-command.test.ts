import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const family = testFamily('named')
const fleet = sharedFleet({ family })
const CLUSTERS = { source: family.source, destination: family.destination }

const withFile = async (content: object) => {
  const place = await fleet.at('family')
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, ...content }))
  return place
}

test.each([
  'cluster-prod',
  'cluster-paymentsprod',
])("a family named %s isn't taken for a cluster", async (name) => {
  const place = await withFile({ families: { [name]: { ...CLUSTERS, user: 'CU:app_crypto' } } })
  for (const command of ['users list', 'rotate plan']) {
    const { exitCode, stderr } = await place.run([...command.split(' '), name])
    expect({ command, exitCode, stderr }).toMatchObject({ exitCode: 0 })
  }
})

test('no program that lockstep starts inherits a secret variable that lockstep.yaml names', async () => {
  const place = await withFile({
    defaults: { 'admin-password': 'env:OVERRIDDEN' },
    families: {
      payments: {
        ...CLUSTERS,
        user: 'CU:app_crypto',
        'admin-password': 'env:ADMIN',
        'before-change': 'env > hook.env; false',
      },
      batch: {
        ...CLUSTERS,
        'admin-password': 'env:OF_BATCH',
        'store-passphrase': 'env:BELOW_ENVIRONMENT',
      },
    },
  })
  const names = ['OVERRIDDEN', 'OF_BATCH', 'BELOW_ENVIRONMENT', 'LOCKSTEP_STORE_PASSPHRASE']
  const env = Object.fromEntries(names.map((name) => [name, 'TEST-SECRET-hidden']))
  const flags = ['--admin=admin', '--new-password=generate', '--no-rollback', '--yes']
  await place.run(['rotate', 'start', 'payments', ...place.storeFlags, ...flags], { env })
  const inherited = (await readFile(join(place.folder, 'hook.env'), 'utf8')).match(/^\w+/gm)
  expect(inherited).toContain('LOCKSTEP_HOOK')
  expect(inherited?.filter((name) => [...names, 'ADMIN', 'STORE_KEY'].includes(name))).toEqual([])
})
