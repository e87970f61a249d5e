// A secret takes about 100 versions a day, and a failover may find that none is left.

import { expect, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import { exitCodeFor } from '../../../src/family/results/command-result.js'
import { expectScreen, stepText } from '../../assertions/screens.js'
import { AP, EU, type Layout, STATE, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { failOverFromSource, screenOfFailover, TWO_BY_TWO } from '../outage-steps.js'

const DAY_MS = 86_400_000

test('a failover names a Region that works, ends with 6, and records the outage a day later', async () => {
  const world = await worldWithFullState({ clusters: TWO_BY_TWO })
  const result = await failOverFromSource(world)
  expect(result.regions).toMatchObject([{ region: EU, works: true }])
  expect(exitCodeFor(result)).toBe(6)
  expect(world.state(EU)?.outages).toEqual([])
  expectScreen('failover-full-state.txt', screenOfFailover(result))

  await world.time.pass(DAY_MS)
  expect((await failOverFromSource(world)).outcome).toBe('done')
})

test('a refused login is tried once, is not repaired, and says to wait', async () => {
  const world = await worldWithFullState({ clusters: TWO_BY_TWO })
  world.hsms.setPassword(USER, new Secret('set-by-hand'), EU)
  const result = await failOverFromSource(world)
  expect(world.calls.matching({ name: 'login' })).toHaveLength(1)
  expect(world.hooks).toEqual([])
  expect(exitCodeFor(result)).toBe(6)
  expect(stepText(result.next)).toContain('Wait a day')
})

test("a full state doesn't keep another Region from being repaired", async () => {
  const world = await worldWithFullState()
  for (const region of [EU, AP]) world.hsms.lock(USER, region)
  await failOverFromSource(world)
  expect(world.acceptsPublished(AP)).toBe(true)
  expect(world.calls.hsmWrites.filter(({ region }) => region === EU)).toEqual([])
})

test("a Region whose state can't be written for another reason gets no login", async () => {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO })
  world.calls.at({ name: 'PutSecretValue', secret: STATE, region: EU }, 'deny')
  await failOverFromSource(world)
  expect(world.calls.matching({ name: 'login' })).toEqual([])
})

/** Returns a world whose state in eu-west-1 has used up its versions. */
async function worldWithFullState(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({
    hooks: true,
    switches: { secretVersionsOverQuota: 'refuse' },
    ...layout,
  })
  const filler = { SecretId: STATE, SecretString: 'filler', VersionStages: ['FILLER'] }
  while (world.cloud.versionsOf(EU, STATE).length < 100)
    world.cloud.send(EU, 'PutSecretValue', filler)
  return world
}
