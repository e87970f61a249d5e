import { expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack, USER } from '../helpers/cli-rotation.js'
import { killedInWrite } from '../helpers/hold.js'
import { falseClaims } from '../helpers/observed.js'
import { cmuFamily, OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  forward: testFamily('forward'),
  back: testFamily('back'),
  cmuForward: cmuFamily('cmuforward'),
  cmuBack: cmuFamily('cmuback'),
})

// The next run waits this long for a write that may still arrive.
const SOON = '--silence-timeout=3'

test.each([
  ['resume', 'cloudhsm-cli', 'forward', expectCompleted],
  ['rollback', 'cloudhsm-cli', 'back', expectRolledBack],
  ['resume', 'CMU', 'cmuForward', expectCompleted],
  ['rollback', 'CMU', 'cmuBack', expectRolledBack],
] as const)('%s finishes a %s rotation after kill -9 during a write', async (command, _utility, name, expectFinished) => {
  const place = await fleet.at(name)
  expect((await killedInWrite(place, fleet.running)).exitCode).toBeNull()
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, false])

  const status = await place.status()
  expect(status.exitCode).toBe(4)
  expect(await falseClaims(place, status.json, { old: OLD_PASSWORD, new: NEW_PASSWORD })).toEqual([])

  await expectFinished(place, await place[command]([SOON]))
})
