import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { ADMIN_PASSWORD, testFamily } from '../../helpers/families.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'

const fleet = sharedFleet({ payments: testFamily('payments'), untouched: testFamily('untouched') })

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

test.each([
  ['parsed', 'nonsense', "--admin-store isn't a store"],
  ['opened', 'command:echo 1', 'Check --admin-store.'],
  ['written', 'command:test $LOCKSTEP_STORE_ACTION = read', 'the command of --admin-store.'],
])("if the admins' store can't be %s, the error names its flag", async (_, store, words) => {
  const place = await fleet.at('untouched')
  const admins = ['--admin=admin', '--second-admin=admin2', `--admin-store=${store}`]
  const flags = [...place.clusterFlags, ...admins, '--admin-password=env:ADMIN', '--yes']
  const { stderr } = await place.run(['rotate', 'admin', ...flags])
  expect(stderr).toContain(words)
})
