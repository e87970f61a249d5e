import { expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack, USER } from '../helpers/cli-rotation.js'
import { endOf } from '../helpers/observed.js'
import { singleFamily } from '../helpers/payments.js'
import { expectRefused } from '../helpers/refusal.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({
  unknown: singleFamily('unknown', { source: 3 }),
  back: singleFamily('back', { source: 3 }),
})

test('a rotation without the old password needs consent beyond --yes; the next one reads the store', async () => {
  const place = await fleet.at('unknown')
  await expectRefused(place, () => place.startWithoutOld(), { exitCode: 3, code: 'NO_WAY_BACK' })
  await expectCompleted(place, await place.startWithoutOld(['--accept-no-way-back']))

  const second = await place.startWithoutOld([], { env: { NEW: 'TEST-next-1' } })
  expect(endOf(second)).toEqual([0, 'completed', undefined])
  expect(await place.holds(USER, 'TEST-next-1')).toEqual([true, true, true])
})

test('a rotation of a single cluster rolls back after every HSM was changed', async () => {
  const place = await fleet.at('back')
  expect(endOf(await place.start(['--pause-before=finalize']))).toEqual([4, 'paused', 'PAUSED_AS_ASKED'])
  await expectRolledBack(place, await place.rollback())
})
