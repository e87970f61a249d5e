// What a run takes for the password of a Region's applications. The state records it as
// `lastPublished`, which an undo or a failover may later set on the HSMs.

import { expect, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import { errorOf } from '../../assertions/errors.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { EU, FIRST_PASSWORD, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const MANUAL_PASSWORD = new Secret('chosen-by-hand')

test("a repair doesn't replace a password that a person sets while its plan is shown", async () => {
  const world = await rotatedWorld(TWO_REGIONS)
  async function confirm(): Promise<boolean> {
    world.hsms.setPassword(USER, MANUAL_PASSWORD, EU)
    world.overwriteSecret(EU, MANUAL_PASSWORD)
    return true
  }
  expect((await errorOf(world.change('repair', { confirm }))).code).toBe('PASSWORD_UNKNOWN')
  expect(world.hsms.accept(USER, MANUAL_PASSWORD, EU)).toBe(true)
})

test.each([
  ['its HSM refuses it', 1],
  ['it has no HSM to confirm it', 0],
])("a previous password in a Region's secret isn't recorded if %s", async (_, hsms) => {
  const world = await rotatedWorld({
    clusters: [
      { region: US, hsms: 1 },
      { region: EU, hsms },
    ],
  })
  const before = world.state(EU)?.lastPublished
  world.overwriteSecret(EU, FIRST_PASSWORD)
  await rotateUntilFirstWrite(world)
  expect(world.state(EU)?.lastPublished).toBe(before)
})

test.each<[string, number, (world: World) => void, boolean]>([
  ['is cold', 0, () => undefined, true],
  ['has a locked user', 1, (world) => world.hsms.lock(USER, EU), true],
  ['has a wrong secret', 1, (world) => world.overwriteSecret(EU, MANUAL_PASSWORD), false],
])('in a Region that %s, a first rotation records the current password only if the secret has it', async (_, hsms, prepare, isRecorded) => {
  const world = new World({
    clusters: [
      { region: US, hsms: 1 },
      { region: EU, hsms },
    ],
  })
  prepare(world)
  await rotateUntilFirstWrite(world)
  const recorded = world.credentialsOf(EU, world.state(EU)?.lastPublished)
  expect(recorded.some(({ password }) => password.equals(FIRST_PASSWORD))).toBe(isRecorded)
})

async function rotateUntilFirstWrite(world: World): Promise<void> {
  world.calls.at({ name: 'setPassword' }, 'kill-before')
  const rotation = await world.startChange('rotate', { answersYes: true }).stopped()
  expect(rotation.state).toBe('killed')
}
