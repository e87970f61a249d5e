import { expect, test } from '@jest/globals'
import { Skip } from '../../../src/core/model/skip.js'
import { activeClusters } from '../../../src/family/regions/targets.js'
import { SessionPool } from '../../../src/hsm/api/session-pool.js'
import { readClusterUsers } from '../../../src/rotation/plan/cluster-users.js'
import { EU, US } from '../../world/layout.js'
import { World } from '../../world/world.js'

test.each([
  ['the same cluster', US, {}, 1],
  ['another cluster', EU, {}, 2],
  ['another client config', US, { clientConfig: 'other.cfg' }, 2],
  ['another utility', US, { utilityPath: 'other-cli' }, 2],
])('shares a listing of users only if it fits: %s', async (_, region, changes, count) => {
  const world = new World()
  await world.run(async (family) => {
    const { settings } = family
    const sessions = new SessionPool(await family.openClient([]), family.io)
    const cache = new Map()
    for (const [name, own] of [
      [US, settings],
      [region, { ...settings, ...changes }],
    ] as const) {
      const listed = await family.listClusters(name)
      for (const cluster of activeClusters(settings.members, listed, 'cloudhsm-cli', Skip.NOTHING))
        await readClusterUsers(own, sessions, cluster, cache)
    }
    await sessions.close()
  })
  expect(world.calls.matching({ name: 'listUsers' })).toHaveLength(count)
})
