import { expect, test } from '@jest/globals'
import type { FamilyCheck } from '../../src/check/verdict.js'
import { type Setup, World } from '../world/world.js'

const worldOf = (setup: Setup = {}) => new World({ clusters: [1, 1], ...setup })

const checkIn = async (world: World, flags = '') =>
  (await world.A.run(`check ${flags}`.trim())).check as FamilyCheck

test("a login with a given password makes no Region ready whose applications get the store's", async () => {
  const world = worldOf()
  for (const hsm of ['a1', 'b1']) world.hsm(hsm).setByHand('other')
  const { regions } = await checkIn(world, '--current-password env:other')
  expect(regions).toMatchObject([{ state: 'unknown' }, { state: 'unknown' }])
})
