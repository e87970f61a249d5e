// A Region that owes `after-change` isn't stopped: with alternating users, its applications go on
// working after a rollout has failed.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { expectScreen } from '../../assertions/screens.js'
import {
  failBackToSource,
  failOverFromSource,
  MINUTE,
  screenOfFailover,
} from '../../dr/outage-steps.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { ADMIN, EU, INACTIVE, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const ALTERNATING: Layout = {
  ...TWO_REGIONS,
  alternate: true,
  hooks: true,
  keys: [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }],
}

test("the job after a failed rollout doesn't stop the applications", async () => {
  const world = new World({ ...ALTERNATING, settings: { everyMs: 1_000 * MINUTE } })
  world.calls.at({ name: 'after-change' }, 'deny', 'always')
  for (const _night of [1, 2]) {
    const result = await world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
    expect(result).toMatchObject({ error: { code: 'HOOK_FAILED' }, stopped: [] })
    await world.time.pass(30 * MINUTE)
  }
  expect(world.calls.matching({ name: 'before-change' })).toEqual([])
  expect(runningUser(world, US)).toBe(USER)
})

describe('after a failed rollout', () => {
  test.each([
    ['resume', INACTIVE],
    ['rollback', USER],
  ] as const)('a %s restarts the applications without stopping them', async (name, user) => {
    const world = await afterFailedRollout()
    expect((await world.change(name)).outcome).toBe('done')
    expect(world.plans.at(-1)?.stages[0]).toMatchObject([
      { region: EU, stops: false, awaitsHook: true },
    ])
    expect(world.calls.matching({ name: 'before-change' })).toEqual([])
    expect(world.hooks[0]).toBe(`after-change ${EU}`)
    expect(runningUser(world, EU)).toBe(user)
  })

  test('a killed rollback is resumed while the previous user is still logged in', async () => {
    const world = await afterFailedRollout()
    world.calls.at({ name: 'setPassword' }, 'kill-before')
    await world.startChange('rollback').stopped()
    expect((await world.change('resume', { takeOver: true })).outcome).toBe('done')
    expect(world.calls.matching({ name: 'before-change' })).toEqual([])
  })

  test("a new rotation stops the applications before it replaces the previous user's password", async () => {
    const world = await afterFailedRollout()
    expect((await world.change('rotate', { takeOver: true })).outcome).toBe('done')
    expect(world.plans.at(-1)?.stages[0]).toMatchObject([{ region: EU, stops: true }])
    expect(world.hooks).toEqual([`before-change ${EU}`, `after-change ${EU}`, `after-change ${US}`])
  })

  test.each([
    ['resume', []],
    ['rollback', [EU]],
  ] as const)('a %s that is interrupted before it has shared the keys restarts %j', async (name, regions) => {
    const world = await afterFailedRollout()
    world.calls.at({ name: 'setPassword' }, 'signal')
    expect((await world.change(name)).outcome).toBe('paused')
    expect(world.hooks).toEqual(regions.map((region) => `after-change ${region}`))
  })

  test('a rehearsal still runs before-change', async () => {
    const world = await afterFailedRollout()
    await world.change('repair', { restart: true })
    expect(world.hooks.slice(0, 2)).toEqual([`before-change ${EU}`, `after-change ${EU}`])
  })

  test("a check says that the Region works, but isn't ready", async () => {
    const world = await afterFailedRollout()
    const { regions } = await world.run((family) => checkFamily(family))
    expect(regions[1]).toMatchObject({ state: 'not-ready', works: true, stopped: false })
  })

  test('a failover offers the Region at once, and still does if the hook fails again', async () => {
    const world = await afterFailedRollout()
    world.calls.failAfterChange(EU)
    const offers: (boolean | null)[] = []
    const failover = await failOverFromSource(world, {
      onRegion: ({ works }) => offers.push(works),
    })
    expect(offers).toEqual([true])
    expect(failover).toMatchObject({ outcome: 'paused', regions: [{ works: true }] })
    expect(runningUser(world, EU)).toBe(USER)
    expectScreen('failover-owed-hook.txt', screenOfFailover(failover))
  })

  test('a failback leaves the Region with the traffic alone', async () => {
    const world = await afterFailedRollout()
    world.calls.at({ name: 'after-change', region: EU }, 'deny', 'always')
    await failOverFromSource(world)
    world.calls.all.length = 0
    expect(await failBackToSource(world)).toMatchObject({ outcome: 'partial', returned: [US] })
    expect(world.calls.matching({ name: 'after-change' })).toEqual([])
  })

  test('a failover still repairs the Region if its user is locked', async () => {
    const world = await afterFailedRollout()
    world.hsms.lock(INACTIVE, EU)
    expect((await failOverFromSource(world)).outcome).toBe('done')
    expect(world.applicationsWork(EU)).toBe(true)
  })
})

test('after a kill during a restart, a failover runs after-change, and nothing else', async () => {
  const world = new World(ALTERNATING)
  world.calls.at({ name: 'after-change', region: EU }, 'kill-before')
  await world.startChange('rotate').stopped()
  world.applications.stop(EU)
  world.hooks.length = 0
  expect((await failOverFromSource(world)).outcome).toBe('done')
  expect(world.hooks).toEqual([`after-change ${EU}`])
  expect(world.applicationsWork(EU)).toBe(true)
  expect(world.calls.hsmWrites).toEqual([])
  expect(world.calls.matching({ user: ADMIN })).toEqual([])
})

test("a rehearsal that has only after-change owes it, and doesn't call the Region stopped", async () => {
  const world = await rotatedWorld({ ...ALTERNATING, hooks: 'only-after' })
  world.calls.failAfterChange(US)
  await world.change('repair', { restart: true })
  expect(world.state(US)?.changing).toMatchObject({ stopped: false, owesAfterChange: true })
})

/** Returns a world whose rotation has switched us-east-1, but whose rollout failed in eu-west-1. */
async function afterFailedRollout(): Promise<World> {
  const world = new World(ALTERNATING)
  world.calls.failAfterChange(EU)
  await world.change('rotate')
  await world.time.pass(MINUTE)
  world.hooks.length = 0
  return world
}

function runningUser(world: World, region: string): string | undefined {
  return world.applications.running.get(region)?.[0]?.user.name
}
