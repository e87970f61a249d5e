import { describe, expect, jest, test } from '@jest/globals'
import { HookFailure } from '../../../src/family/context/hooks.js'
import { isHook } from '../../world/calls.js'
import { change } from '../../world/changes.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { AP, EU, type Layout, STATE, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const MINUTE = 60_000
const HOOKS: Layout = { ...TWO_REGIONS, hooks: true }

describe('after a hook has failed, another Region counts as working', () => {
  /** Rotates until `after-change` fails in a Region, and lets something happen during that hook. */
  async function failHookIn(region: string, event = (_: World) => {}, layout: Layout = {}) {
    const world = await rotatedWorld({ hooks: true, ...layout })
    world.calls.at({ name: 'after-change', region }, () => event(world))
    world.calls.failAfterChange(region)
    const result = await world.change('rotate')
    expect(result.error?.code).toBe('HOOK_FAILED')
    const hookEndedAt = world.calls.matching({ name: 'after-change' }).at(-1)?.sentAt ?? 0
    return { world, working: result.working, afterHookMs: world.time.now() - hookEndedAt }
  }

  test.each([0, MINUTE])('if it still accepts a login (bake-time %d ms)', async (bakeTimeMs) => {
    const { working } = await failHookIn(EU, undefined, { settings: { bakeTimeMs } })
    expect(working).toEqual([US, AP])
  })

  test.each([
    [AP, US],
    [US, AP],
  ])('but not %s, once an application has locked its user there', async (locked, other) => {
    const { working } = await failHookIn(EU, (world) => world.hsms.lock(USER, locked))
    expect(working).toEqual([other])
  })

  test('also if a firewall has dropped the idle connections', async () => {
    const drop = (world: World) => world.processes.at(-1)?.dropConnections(true)
    expect((await failHookIn(US, drop)).working).toEqual([EU, AP])
  })

  test("but not if it has fallen silent, for which the run doesn't wait", async () => {
    const { working, afterHookMs } = await failHookIn(US, (world) => {
      world.processes.at(-1)?.dropConnections(true)
      world.hsms.setReachable(EU, false)
    })
    expect(working).toEqual([AP])
    expect(afterHookMs).toBeLessThan(15_000)
  })

  test('but gets no login if the run may have lost its lease there', async () => {
    const { world } = await failHookIn(US, (world) => {
      world.calls.at(
        { name: 'after-change' },
        () => world.calls.at({ secret: STATE, region: EU }, 'deny', 'always'),
        2,
      )
    })
    const hookAt = world.calls.matching({ name: 'after-change' })[0]?.sentAt ?? 0
    const logins = world.calls.matching({ name: 'login', region: EU })
    expect(logins.filter(({ sentAt }) => sentAt > hookAt)).toEqual([])
  })
})

test("syncUser copies no password from a Region whose lease can't be confirmed", async () => {
  const world = new World({ ...HOOKS, utility: 'cmu' })
  world.calls.latencyMs = (call) => (isHook(call) ? 6000 : 50)
  world.calls.at({ name: 'before-change', region: EU }, () =>
    world.calls.at({ secret: STATE, region: US }, 'deny', 'always'),
  )
  await world.change('rotate')
  expect(world.hooks).toContain(`before-change ${EU}`)
  expect(world.calls.matching({ name: 'replicate', region: EU })).toEqual([])
})

describe("if one Region of a stage can't confirm its lease", () => {
  async function rotateAndDenyStateAt(hook: string): Promise<World> {
    const world = new World({ ...HOOKS, settings: { stages: [[US, EU]] } })
    // A hook takes so long that the run no longer trusts its leases.
    world.calls.latencyMs = (call) => (isHook(call) ? 6000 : 50)
    world.calls.at({ name: hook, region: US }, () =>
      world.calls.at({ secret: STATE, region: US }, 'deny', 'always'),
    )
    await world.change('rotate')
    return world
  }

  test("the other isn't stopped", async () => {
    const world = await rotateAndDenyStateAt('before-change')
    expect(world.hooks).toEqual([`before-change ${US}`])
  })

  test('the other is still started', async () => {
    const world = await rotateAndDenyStateAt('after-change')
    expect(world.applicationsWork(EU)).toBe(true)
  })
})

test.each([
  ['is ended by a signal gets a', 'signal', 1],
  ['fails by itself gets no', 'deny', 0],
] as const)('a before-change that %s warning that applications may stop late', async (_, fault, count) => {
  const world = new World(HOOKS)
  world.calls.at({ name: 'before-change' }, fault)
  await world.change('rotate')
  expect(lateStopWarnings(world)).toHaveLength(count)
})

test.each([
  ['before-change', 1],
  ['after-change', 0],
] as const)("a %s that has timed out isn't repeated (warnings of a late stop: %d)", async (hook, count) => {
  const world = new World(HOOKS)
  const names: string[] = []
  await world.run((family) => {
    // `hook-timeout` runs on the real clock.
    family.hooks.run = async (name) => {
      names.push(name)
      if (name === hook) throw new HookFailure(name, 'it has timed out', MINUTE, true)
      world.applications.stop(US)
    }
    return change(family, 'rotate', { confirm: world.confirm })
  })
  expect(names).toEqual(['before-change', 'after-change'])
  expect(lateStopWarnings(world)).toHaveLength(count)
})

test.each([
  ["a person's", undefined, false],
  ["a job's", 1, true],
])('hooks learn that a run is %s', async (_, scheduledAttempt, isJob) => {
  const world = new World(HOOKS)
  await world.run(async (family) => {
    const runHook = jest.spyOn(family.hooks, 'run')
    await change(family, 'rotate', { confirm: world.confirm, scheduledAttempt })
    expect(runHook).toHaveBeenCalledWith('after-change', expect.objectContaining({ isJob }))
  })
})

test("a login from before a failed after-change doesn't show that a Region works", async () => {
  const world = await rotatedWorld({
    ...HOOKS,
    hooks: 'only-after',
    alternate: true,
    keys: [{ label: 'key', owner: USER }],
  })
  world.calls.failAfterChange(US)
  world.calls.at({ name: 'after-change' }, () => world.hsms.lock(USER, US), 3)
  expect((await world.change('rotate')).working).toEqual([EU])
})

describe('during the bake time', () => {
  test('no admin is logged in', async () => {
    const world = new World({ ...HOOKS, settings: { bakeTimeMs: MINUTE } })
    const rotation = world.startChange('rotate')
    await world.time.pass(MINUTE / 2)
    expect([...rotation.sessions].some(({ isLoggedIn }) => isLoggedIn)).toBe(false)
  })

  test("a user that is locked in the last stage's last minute is noticed", async () => {
    const world = new World({ ...HOOKS, settings: { bakeTimeMs: MINUTE } })
    world.calls.at({ name: 'after-change', region: EU }, () =>
      world.time.after(MINUTE / 2, () => world.hsms.lock(USER, EU)),
    )
    expect(await world.change('rotate')).toMatchObject({ outcome: 'paused', working: [US] })
  })
})

function lateStopWarnings({ events }: World) {
  return events.filter(
    (event) => event.type === 'warning' && /stop late/.test(String(event.message)),
  )
}
