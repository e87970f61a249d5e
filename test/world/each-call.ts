import { sample } from '../harness/test-all.js'
import { EU, type Layout, US } from './layout.js'
import { rotatedWorld, type World } from './world.js'

/**
 * A small family, for tests that need many worlds. It has no certificates, since reading them is
 * slow.
 */
export const TWO_REGIONS: Layout = {
  clusters: [
    { region: US, hsms: 2, certificate: 'absent' },
    { region: EU, hsms: 1, certificate: 'absent' },
  ],
}

/** The distance between the calls that `npm test` takes as its sample. */
const STRIDE = 13

/**
 * Calls `play` for each of the `callNumbers` of a rotation without faults, each time with a new
 * world that has been rotated once.
 * @param play gets the number of the call, counted from 1
 */
export async function atEachCall(
  layout: Layout,
  play: (world: World, nth: number) => Promise<void>,
): Promise<void> {
  const baseline = await rotatedWorld(layout)
  await baseline.change('rotate')
  for (const nth of callNumbers(baseline)) await play(await rotatedWorld(layout), nth)
}

/**
 * Returns the numbers of the calls made in a world, counted from 1. `npm test` gets only a sample,
 * which is spread over the whole run.
 */
export function callNumbers(world: World): number[] {
  const numbers = world.calls.all.map((_, index) => index + 1)
  return sample(numbers, STRIDE)
}
