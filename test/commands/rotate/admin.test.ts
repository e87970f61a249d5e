import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { ADMIN_PASSWORD, testFamily } from '../../helpers/families.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'

const fleet = sharedFleet({ payments: testFamily('payments') })

test('after rotate admin, commands read its store, which also has the earlier password', async () => {
  const place = await fleet.at('payments')
  const store = '--admin-store=file:admins.age'
  const keys = place.storeFlags.slice(1)
  const admins = ['--admin=admin', '--second-admin=admin2', store]
  const flags = [...place.clusterFlags, ...admins, ...keys, '--admin-password=env:ADMIN', '--yes']
  expect(await place.run(['rotate', 'admin', ...flags])).toMatchObject({ exitCode: 0 })
  expect(await place.holds('CO:admin', ADMIN_PASSWORD)).not.toContain(true)

  expect(await place.start([...admins, '--admin-password=env:UNSET'])).toMatchObject({
    exitCode: 0,
  })
  const earlier = ['--admin', '--user=CO:admin', '--at=2020-01-01', '--to=file:old']
  await place.run(['store', 'get', store, ...keys, ...earlier])
  expect(await readFile(join(place.folder, 'old'), 'utf8')).toBe(ADMIN_PASSWORD)
})
