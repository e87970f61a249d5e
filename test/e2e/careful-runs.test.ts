import { expect, test } from '@jest/globals'
import { cmuFamily as testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({ waves: testFamily('waves', { source: 2, destination: 3 }) })

test('with --bake it is watched before each wave who fails to log in', async () => {
  const place = await fleet.at('waves')
  const completed = await place.start(['--bake=1s'])
  expect([completed.exitCode, completed.json.outcome]).toEqual([0, 'completed'])
  expect(completed.stderr.match(/it is watched whether clients/g)?.length).toBeGreaterThanOrEqual(3)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual(Array(5).fill(true))
})
