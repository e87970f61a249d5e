import { test } from '@jest/globals'
import { expectCompleted } from '../helpers/cli-rotation.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const HSM1 = { hsmType: 'hsm1.medium' }
const fleet = sharedFleet({
  down: testFamily('down', { destinationFields: HSM1, destination: 2 }),
})

test('from hsm2m.medium to hsm1.medium nothing is replicated: it is changed', async () => {
  const place = await fleet.at('down')
  const started = await place.start()
  await expectCompleted(place, started)
})
