// A failover copies a lost user from a Region that works.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import type { RegionName } from '../../../src/core/ids.js'
import { Secret } from '../../../src/core/text/secret.js'
import { ADMIN, ADMIN_SECRET, AP, EU, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { failOverFromSource } from '../outage-steps.js'

const SA = 'sa-east-1' as RegionName

/** Returns a world in which `EU` has lost `USER`. Creating that user would give it another ID. */
async function withLostUser(layout: Layout = {}, regions = [US, EU, AP]): Promise<World> {
  const clusters = regions.map((region) => ({ region, hsms: 2 }))
  const world = await rotatedWorld({ users: [USER, 'batch'], clusters, hooks: true, ...layout })
  world.hsms.deleteUser(USER, EU)
  return world
}

function howItEnded(world: World) {
  return {
    ids: new Set(world.hsms.all.map(({ hsm }) => hsm.findByName(USER)?.id)).size,
    works: world.applicationsWork(EU),
    hooks: world.hooks,
  }
}

const COPIED = { ids: 1, works: true, hooks: [`before-change ${EU}`, `after-change ${EU}`] }
const CREATED = { ...COPIED, ids: 2 }

describe.each(['cloudhsm-cli', 'cmu'] as const)('with %s, a failover', (utility) => {
  test('copies a lost user from a working Region, and changes nothing there', async () => {
    const world = await withLostUser({ utility })
    await failOverFromSource(world)
    expect(howItEnded(world)).toEqual(COPIED)
    expect(world.calls.hsmWrites.filter(({ region }) => region === AP)).toEqual([])
  })

  test.each<[string, (world: World) => unknown]>([
    ['lacks the admin', (world) => world.hsms.deleteUser(ADMIN, AP)],
    ['refuses the admin', (world) => world.hsms.setPassword(ADMIN, new Secret('another-one'), AP)],
    [
      'has refused the admin before',
      (world) => {
        world.hsms.setPassword(ADMIN, new Secret('another-one'), AP)
        return world.run((family) => checkFamily(family, { adminLogin: true }))
      },
    ],
  ])('passes over a working Region that %s', async (_, harm) => {
    for (const [regions, expected] of [
      [[US, EU, AP], CREATED],
      [[US, EU, AP, SA], COPIED],
    ] as const) {
      const world = await withLostUser({ utility }, [...regions])
      await harm(world)
      await failOverFromSource(world)
      expect(howItEnded(world)).toEqual(expected)
    }
  })

  test.each<[string, (world: World) => void]>([
    ['is only locked', (world) => world.hsms.lock(USER, EU)],
    ['is missing on one HSM', (world) => world.hsms.deleteUser(USER, world.hsms.in(EU)[0]?.hsmId)],
  ])('takes no lease in a working Region if the user %s', async (_, harm) => {
    const clusters = [US, EU, AP].map((region) => ({ region, hsms: 2 }))
    const world = await rotatedWorld({ utility, clusters })
    harm(world)
    let hadLease = false
    world.calls.onArrived = () => {
      hadLease ||= Boolean(world.state(AP)?.lease)
    }
    await failOverFromSource(world)
    expect(world.acceptsPublished(EU)).toBe(true)
    expect(hadLease).toBe(false)
  })
})

test("a failover creates the user rather than wait for a working Region's late write", async () => {
  const world = await withLostUser()
  const state = world.state(AP)
  const until = new Date(world.time.now() + 120_000).toISOString()
  const inFlight = { generation: null, until }
  world.cloud.write(AP, world.settings.state.value, JSON.stringify({ ...state, inFlight }))
  const startedAt = world.time.now()
  await failOverFromSource(world)
  expect(howItEnded(world)).toEqual(CREATED)
  expect(world.time.now() - startedAt).toBeLessThan(60_000)
})

test('a start copies a user that the backup lacks from a working Region', async () => {
  const clusters = [US, EU, AP].map((region) => ({ region, hsms: region === EU ? 0 : 1 }))
  const world = await rotatedWorld({ utility: 'cmu', users: [USER, 'batch'], clusters })
  world.calls.onArrived = ({ name }) => {
    if (name === 'CreateHsm') world.hsms.deleteUser(USER, EU)
  }
  await failOverFromSource(world, { start: [EU] })
  expect(howItEnded(world).ids).toBe(1)
  expect(world.acceptsPublished(EU)).toBe(true)
})

test("a failover creates the user if the admin's secret in the working Region is broken", async () => {
  const world = await withLostUser()
  world.cloud.write(AP, ADMIN_SECRET, '{"broken": ')
  await failOverFromSource(world)
  expect(howItEnded(world)).toEqual(CREATED)
})

test.each([
  ['done', 'has', [{ label: 'signing', owner: USER }]],
  ['partial', 'shows none of', []],
])('with CloudHSM CLI, a failover is %s if the copied user %s its keys', async (outcome, _, keys) => {
  const world = await withLostUser({ keys })
  const result = await failOverFromSource(world)
  expect(world.events.filter(({ type }) => type === 'warning')).toEqual([])
  expect(result.outcome).toBe(outcome)
  expect(result.regions.map(({ works }) => works)).toEqual([outcome === 'done', true])
})
