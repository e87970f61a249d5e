import { expect, test } from '@jest/globals'
import { expectCompleted } from '../helpers/cli-rotation.js'
import { mostFailures } from '../helpers/observed.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({ busy: testFamily('busy', { source: 2 }) }, { behaviour: { cliLogNoise: 3 } })

test('a rotation completes on busy HSMs, without a failed login or log noise', async () => {
  const place = await fleet.at('busy')
  await fleet.fault('busy', '--times', '3')
  const started = await place.start()
  await expectCompleted(place, started)
  expect(started.stderr).not.toContain('ThreadId')
  expect(await mostFailures(place)).toBe(0)
})
