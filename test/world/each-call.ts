import { TEST_ALL } from '../harness/test-all.js'
import { EU, type Layout, US } from './layout.js'
import { rotated, type World } from './world.js'

/** A small family, for tests that need many worlds. Reading certificates would slow them down. */
export const TWO_REGIONS: Layout = {
  clusters: [
    { region: US, hsms: 2, certificate: 'absent' },
    { region: EU, hsms: 1, certificate: 'absent' },
  ],
}

/** The short run takes every seventh call, so that it still reaches each part of a rotation. */
const STRIDE = TEST_ALL ? 1 : 7

/**
 * Plays a scene once for each call that a calm rotation makes, each time in a new world that has
 * been rotated once.
 * @param scene gets the number of the call, counted from 1
 */
export async function atEachCall(
  layout: Layout,
  scene: (world: World, nth: number) => Promise<void>,
): Promise<void> {
  const calm = await rotated(layout)
  await calm.change('rotate')
  for (const nth of callNumbers(calm)) await scene(await rotated(layout), nth)
}

/** Numbers the calls that were made in a world, from 1. `npm test` gets only some of the numbers. */
export function callNumbers(world: World): number[] {
  return world.calls.all.flatMap((_, index) => (index % STRIDE === 0 ? [index + 1] : []))
}
