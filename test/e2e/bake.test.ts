import { expect, test } from '@jest/globals'
import { expectCompleted, USER } from '../helpers/cli-rotation.js'
import { onHsms } from '../helpers/observed.js'
import { OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({ quiet: testFamily('quiet', { third: 1 }), stale: testFamily('stale', { third: 1 }) })

test('a rotation with --bake completes if no application fails to log in', async () => {
  const place = await fleet.at('quiet')
  await expectCompleted(place, await place.start(['--bake=1s']))
})

test('a rotation with --bake pauses before the last cluster if applications lock the user', async () => {
  const place = await fleet.at('stale')
  await fleet.fault('stale-clients', '--user', USER, ...onHsms((await place.hsmIds()).destination))
  const { exitCode, json } = await place.start(['--bake=1s'])
  expect([exitCode, json.outcome]).toEqual([4, 'paused'])
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([false, false, true])
})
