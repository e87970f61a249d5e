// What a team does with a cold standby, for the tests of what that has missed.

import { checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import { COLD, checkedWorld, runFailback, runFailover } from '../family/keys/key-steps.js'
import type { Layout } from '../world/layout.js'
import { B, EU } from '../world/layout.js'
import type { World } from '../world/world.js'

/** An hour, after which a key memory has another write. */
export const HOUR_MS = 3_600_000

/** Returns a world with the cold cluster `B`, which a drill has listed. */
export async function drilledWorld(layout?: Layout): Promise<World> {
  const world = await checkedWorld({ clusters: COLD, ...layout })
  await drill(world)
  await goCold(world)
  return world
}

/** Starts the cold clusters of a Region, and fails back. They stay running. */
export async function drill(world: World, region = EU): Promise<void> {
  await runFailover(world, { start: [region] })
  await runFailback(world)
}

/** Deletes a cluster's HSMs a while after the last command, and lets a day pass. */
export async function goCold(world: World, clusterId: string = B): Promise<void> {
  await world.time.pass(60_000)
  world.hsms.goCold(clusterId, world.time.now())
  await world.time.pass(24 * HOUR_MS)
}

/** Runs `check`. */
export function fullCheck(
  world: World,
  options?: Parameters<typeof checkFamily>[1],
): Promise<FamilyCheck> {
  return world.run((family) => checkFamily(family, options))
}

/** Runs `check`, and returns the text of each `COLD_BEHIND` note. */
export async function coldNotes(world: World): Promise<string[]> {
  const { findings } = await fullCheck(world)
  return findings.flatMap(({ code, message }) => (code === 'COLD_BEHIND' ? String(message) : []))
}
