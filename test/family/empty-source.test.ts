import { expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import type { Step } from '../../src/core/steps/step.js'
import { errorOf } from '../assertions/errors.js'
import { stepText } from '../assertions/screens.js'
import { A, B, EU, US } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, type World } from '../world/world.js'

test.each([
  ['a check', stepOfCheck],
  ['a rotation', stepOfRotation],
  ['a failover with --start', stepOfStart],
])("%s doesn't advise listing a source without HSMs as cold", async (_, stepOf) => {
  const world = await rotatedWorld()
  world.hsms.remove(A)
  const text = stepText(await stepOf(world))
  expect(text).toContain('"source"')
  expect(text).not.toContain('"cold"')
})

test('a check advises listing a destination without HSMs as cold', async () => {
  const world = await rotatedWorld()
  world.hsms.remove(B)
  expect(stepText(await stepOfCheck(world))).toContain('"cold"')
})

async function stepOfCheck(world: World): Promise<Step | null> {
  return (await world.run(checkFamily)).next
}

async function stepOfRotation(world: World): Promise<Step | null> {
  return (await errorOf(world.change('rotate'))).remedy
}

async function stepOfStart(world: World): Promise<Step | null> {
  const request = { lost: [EU], start: [US], confirm: world.confirm }
  return (await errorOf(world.run((family) => failOverOne(family, request)))).remedy
}
