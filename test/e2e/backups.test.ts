import { expect, test } from '@jest/globals'
import { NEW } from '../helpers/secret-site.js'
import { EU } from '../helpers/site.js'
import { openReadySite } from './faults/ready-site.js'

test('a backup from after a rotation has the old password if its cluster was behind then', async () => {
  await using site = await openReadySite()
  const mayBeOlder = async () => {
    const { json } = await site.run(['check', 'payments', '--json'])
    return json.families[0].regions[1].backup.mayHaveOlderPasswords
  }
  await site.rotate('start', NEW, `--skip=${EU}`)
  await site.fault(`backed-up --cluster ${EU}`)
  expect(await mayBeOlder()).toBe(true)
  await site.run(['repair', 'payments', '--yes'])
  expect(await mayBeOlder()).toBe(true)
  await site.fault(`backed-up --cluster ${EU} --ms 1000`)
  expect(await mayBeOlder()).toBe(false)
})
