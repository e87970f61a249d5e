// Applications that are logged in block every write, so only a login can show that their Region
// works. A refusal from before the password was set must not prevent that login forever.
import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { UTILITIES } from '../../../src/core/model/utility.js'
import { failOverFromSource, TWO_BY_TWO } from '../../dr/outage-steps.js'
import {
  B,
  EU,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const WRITE = { name: 'setPassword', region: EU }
const STATE_WRITE = { name: 'PutSecretValue', secret: STATE, region: EU }
const ALTERNATING: Layout = {
  alternate: true,
  hooks: 'only-after',
  keys: [{ label: 'signing', owner: USER }],
}

test.each([
  'listKeys',
  'after-change',
])('a cold failover that is killed at %s leaves no refusal, and the next offers the Region', async (name) => {
  const clusters = [
    { region: US, hsms: 1 },
    { region: EU, hsms: 0 },
  ]
  const world = await rotatedWorld({ ...ALTERNATING, clusters })
  world.calls.at({ name }, 'kill-after')
  const request = { lost: [US], start: [EU], confirm: world.confirm }
  await world.start((family) => failOverOne(family, request)).stopped()
  expect(refusalCount(world, INACTIVE)).toBe(0)
  expect(await failOverFromSource(world, request)).toMatchObject({
    outcome: 'done',
    regions: [{ works: true }],
  })
  expect(world.applicationsWork(EU)).toBe(true)
})

test('a second repair sees that the first has mended an HSM, while applications stay logged in', async () => {
  const world = await rotatedWorld({ ...ALTERNATING, clusters: TWO_BY_TWO })
  world.hsms.setPassword(INACTIVE, FIRST_PASSWORD, world.hsms.in(B)[1]?.hsmId)
  world.applications.start(EU, world.published(EU))
  expect((await world.change('repair')).outcome).toBe('paused')
  expect((await world.change('repair')).outcome).toBe('done')
  expect(world.applicationsWork(EU)).toBe(true)
})

describe.each(UTILITIES)('with %s', (utility) => {
  /** Returns a world without `before-change`, whose standby has the previous password. */
  async function withStaleStandby(): Promise<World> {
    const world = await rotatedWorld({ utility, clusters: TWO_BY_TWO })
    const hooks = { ...world.settings.hooks, 'after-change': 'after-change' }
    world.settings = { ...world.settings, hooks, waitForLogoutMs: 15_000 }
    world.hsms.setPassword(USER, FIRST_PASSWORD, EU)
    return world
  }

  /** Returns such a world after a repair that a client with the previous password has blocked. */
  async function afterBlockedRepair(): Promise<World> {
    const world = await withStaleStandby()
    world.applications.startStray(EU, [{ user: world.settings.users[0], password: FIRST_PASSWORD }])
    expect((await world.change('repair')).error?.code).toBe('USER_LOGGED_IN')
    return world
  }

  test('a killed warm failover, which has used up the retry, is finished by the next', async () => {
    const world = await withStaleStandby()
    await world.run((family) => checkFamily(family, {}))
    world.calls.at({ name: 'after-change' }, 'kill-after')
    await world
      .start((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
      .stopped()
    expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(
      utility === 'cmu' ? 4 : 2,
    )
    expect(world.applicationsWork(EU)).toBe(true)
    expect((await failOverFromSource(world)).outcome).toBe('done')
  })

  test('an undo clears the refusal too, before it starts applications', async () => {
    const world = await afterBlockedRepair()
    world.applications.stopStrays()
    world.calls.at(WRITE, 'deny')
    world.calls.at({ name: 'after-change' }, 'kill-after')
    await world.startChange('rotate', { takeOver: true }).stopped()
    expect(world.events).toContainEqual(expect.objectContaining({ type: 'undo-started' }))
    expect(refusalCount(world)).toBe(0)
  })

  test("applications start although the refusal can't be cleared", async () => {
    const world = await withStaleStandby()
    world.calls.at(WRITE, () => world.calls.at(STATE_WRITE, 'deny', 'always'))
    await world.change('repair')
    expect(refusalCount(world)).toBe(1)
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test('without a refusal, no write of the state delays the restart', async () => {
    const world = await rotatedWorld({ utility, clusters: TWO_BY_TWO, hooks: true })
    await world.change('repair', { restart: true })
    const names = world.calls.matching({ region: EU }).map(({ name }) => name)
    expect(world.hooks).toContain(`before-change ${EU}`)
    const whileStopped = names.slice(names.indexOf('before-change'), names.indexOf('after-change'))
    expect(whileStopped).not.toContain('PutSecretValue')
  })

  test.each([
    ['repair', {}],
    ['resume', { scheduledAttempt: 1 }],
    ['failover', {}],
  ] as const)('a %s retries the published password on all HSMs of a stopped Region', async (name, request) => {
    const world = await afterBlockedRepair()
    mendByHand(world)
    expect((await world.change(name, request)).error).toBeNull()
    expect(world.state(EU)?.changing).toBeNull()
  })

  test('repeated runs retry it only once, until a person adds --retry', async () => {
    const world = await afterBlockedRepair()
    expect(failedLogins(world)).toEqual([1, 1])
    for (const name of ['repair', 'resume', 'failover', 'repair', 'failover'] as const)
      expect((await world.change(name)).error?.code).toBe('USER_LOGGED_IN')
    expect(failedLogins(world)).toEqual([2, 2])

    mendByHand(world)
    expect((await failOverFromSource(world, { retry: true })).outcome).toBe('done')
  })

  test('the run that stops the Region leaves the retry to a later one', async () => {
    const world = await withStaleStandby()
    await world.run((family) => checkFamily(family, {}))
    world.calls.at(WRITE, 'deny', 'always')
    expect((await world.change('repair')).error?.code).toBe('WRITE_FAILED')
    expect(failedLogins(world)).toEqual([1, 1])
  })

  test("a refused password that isn't published gets no retry", async () => {
    const world = await afterBlockedRepair()
    world.applications.stopStrays()
    // The new password is refused right after its write, and the undo fails.
    world.calls.at({ name: 'login', user: USER, region: EU }, () => {
      world.hsms.setPassword(USER, FIRST_PASSWORD, EU)
      world.calls.at(WRITE, 'deny', 'always')
    })
    expect((await world.change('rotate', { takeOver: true })).error?.code).toBe('LOGIN_REFUSED')
    const before = failedLogins(world)
    expect((await world.change('resume')).error?.code).toBe('WRITE_FAILED')
    expect(failedLogins(world)).toEqual(before)
  })

  test("a retry that can't be recorded isn't made, and the write is still repeated", async () => {
    const world = await afterBlockedRepair()
    world.calls.all.length = 0
    world.calls.at(WRITE, () => world.calls.at(STATE_WRITE, 'deny'))
    world.calls.at(WRITE, () => world.applications.stopStrays(), 2)
    expect((await world.change('repair')).outcome).toBe('done')
    expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(0)
  })
})

/** Gives the standby its published password, and starts its applications. */
function mendByHand(world: World): void {
  for (const { user, password } of world.published(EU))
    world.hsms.setPassword(user.name, password, EU)
  world.applications.start(EU, world.published(EU))
}

function refusalCount(world: World, user = USER): number | undefined {
  return world.state(EU)?.clusters[B]?.users[`CU:${user}`]?.refused.length
}

function failedLogins(world: World) {
  return world.hsms.in(B).map(({ hsm }) => hsm.findByName(USER)?.failures)
}
