import { expect, test } from '@jest/globals'
import { expectCompleted, USER } from '../helpers/cli-rotation.js'
import { falseClaims, mostFailures } from '../helpers/observed.js'
import { OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const families = {
  locked: testFamily('locked', { source: 2, destination: 2 }),
  changed: testFamily('changed', { destination: 3 }),
  added: testFamily('added', { source: 2, destination: 2 }),
}
const fleet = sharedFleet(families)
const clusterOf = (ref: string) => ref.split('/')[1] ?? ''

test('a user that clients locked on one HSM of a cluster is written by a change there, and proved', async () => {
  const place = await fleet.at('locked')
  const [first = ''] = (await place.hsmIds()).source
  expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
  await fleet.fault('failures', '--user', USER, '--count', '5', '--hsm', first)

  await expectCompleted(place, await place.resume())
  for (const { users } of await place.truth()) {
    expect(users.find(({ name }) => name === 'app_crypto')).toMatchObject({ locked: false })
  }
})

test('an HSM that joined a cluster before a rollback goes back with it', async () => {
  const place = await fleet.at('added')
  expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
  await fleet.fault('added', '--cluster', clusterOf(families.added.source))

  const back = await place.rollback()
  expect([back.json.error, back.exitCode, back.json.outcome]).toEqual([undefined, 0, 'rolled-back'])
  expect(back.json.cells).toHaveLength(5)
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true, true, true])
})

test('resume never reports a password as new that was changed by hand on one HSM', async () => {
  const place = await fleet.at('changed')
  const [, hsmId = ''] = (await place.hsmIds()).destination
  expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
  const path = await place.write('by-hand', 'TEST-by-hand-1')
  await fleet.fault('set-password', '--user', USER, '--password', `file:${path}`, '--hsm', hsmId)

  const { json } = await place.resume()
  const claims = await falseClaims(place, json, { old: OLD_PASSWORD, new: NEW_PASSWORD })
  expect(claims.filter((claim) => claim.startsWith(hsmId))).toEqual([])
  expect(await mostFailures(place)).toBeLessThanOrEqual(1)
  await expectCompleted(place, await place.resume(['--overwrite-other']))
})
