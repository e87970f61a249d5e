// While a run has a Region stopped, it keeps trying to start it.

import { describe, expect, test } from '@jest/globals'
import { UTILITIES } from '../../../src/core/model/utility.js'
import { Secret } from '../../../src/core/text/secret.js'
import { errorOf } from '../../assertions/errors.js'
import { killInStage } from '../../dr/outage-steps.js'
import { isHook } from '../../world/calls.js'
import { atEachCall, TWO_REGIONS } from '../../world/each-call.js'
import { EU, FIRST_PASSWORD, type Layout, US, USER } from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { BEGINNING } from '../../world/virtual-time.js'
import { rotatedWorld, World } from '../../world/world.js'

const MINUTE = 60_000
const HOOKS: Layout = { ...TWO_REGIONS, hooks: true }
const EU_PASSWORD = new Secret('only-in-europe')

describe('a fault of AWS', () => {
  test.each<['outage' | 'throttling', Layout]>([
    ['outage', { utility: 'cmu' }],
    ['throttling', { secrets: 'none' }],
  ])('four minutes of %s from any call on leave no Region stopped (%j)', async (kind, layout) => {
    await atEachCall({ ...HOOKS, ...layout }, async (world, nth) => {
      world.calls.latencyMs = (call) => (isHook(call) ? 6000 : 50)
      world.calls.at({}, () => world.cloud.disturb([US, EU], kind, 4 * MINUTE), nth)
      await world.startChange('rotate').stopped()
      const stopped = [US, EU].filter(
        (region) => !world.applicationsWork(region) || world.state(region)?.changing?.stopped,
      )
      expect({ nth, stopped }).toEqual({ nth, stopped: [] })
    })
  })

  test('if it is temporary, the rotation continues, with a warning for each retry', async () => {
    const world = await rotatedWorld(HOOKS)
    world.calls.at({ name: 'before-change' }, () => world.cloud.disturb([US], 'outage', 8000))
    expect((await world.change('rotate')).outcome).toBe('done')
    const failed = world.calls.all.filter(({ isAnswered }) => !isAnswered)
    expect(failed.length).toBe(4)
    expect(world.events.filter(({ type }) => type === 'warning').length).toBe(4)
  })

  test.each([
    ['before-change', 6],
    ['listUsers', 0],
  ])('if it lasts from %s on, the run gives up after %d minutes', async (name, minutes) => {
    const world = new World(HOOKS)
    world.calls.at({ name }, () => world.cloud.disturb([US], 'outage', 60 * MINUTE))
    await world.startChange('rotate').stopped()
    expect(Math.round((world.time.now() - BEGINNING) / MINUTE)).toBe(minutes)
  })

  test('once applications run again, a fault pauses the run without a retry', async () => {
    const world = await rotatedWorld(HOOKS)
    world.calls.at({ name: 'after-change', region: US }, () =>
      world.calls.at({ name: 'login' }, () => world.cloud.disturb([US], 'outage', 60 * MINUTE)),
    )
    expect((await world.change('rotate')).error?.code).toBe('AWS_UNREACHABLE')
    expect(world.applicationsWork(US)).toBe(true)
    expect(world.events.filter(({ type }) => type === 'warning')).toEqual([])
  })

  test("a stage doesn't wait for AWS in order to stop a Region", async () => {
    const world = await rotatedWorld(HOOKS)
    world.calls.at({ name: 'ping', region: EU }, () =>
      world.calls.at({ name: 'PutSecretValue', region: EU }, 'drop-after'),
    )
    expect((await world.change('rotate')).error?.code).toBe('AWS_UNREACHABLE')
    expect(world.hooks).not.toContain(`before-change ${EU}`)
    expect(world.state(EU)?.changing?.stopped).toBe(false)
  })

  test('if only the list of HSMs is missing, the undo comes within a minute', async () => {
    const world = new World(HOOKS)
    world.calls.at({ name: 'before-change' }, () =>
      world.calls.at({ name: 'DescribeClusters' }, 'drop-before', 'always'),
    )
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.applicationsWork(US)).toBe(true)
    expect(world.time.now() - BEGINNING).toBeLessThan(MINUTE)
  })

  test('if there is no password to go back to, the run waits longer for that list', async () => {
    const world = new World({ ...HOOKS, secrets: 'empty' })
    world.calls.at({ name: 'before-change' }, () => dropListingsFor(world, 4 * MINUTE))
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.applicationsWork(US)).toBe(true)
  })

  test.each<[string, (world: World) => unknown]>([
    ['refuses its password', (world) => world.hsms.lock(USER, EU)],
    ['has a password that a person has set', withEuPassword],
    ['was stopped by a killed run', (world) => killInStage(world, EU)],
  ])('it also waits longer in a Region that %s', async (_, prepare) => {
    const world = await rotatedWorld(HOOKS)
    await prepare(world)
    world.calls.at({ name: 'before-change', region: EU }, () => dropListingsFor(world, 4 * MINUTE))
    expect((await world.change('rotate', { takeOver: true })).outcome).toBe('done')
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test("a put that is repeated doesn't overwrite another run's rollback", async () => {
    const world = new World(HOOKS)
    const rotation = world.startChange('rotate')
    const put = { name: 'PutSecretValue', secret: world.secretOf(), pid: rotation.pid }
    let removeFault = () => {}
    world.calls.at({ name: 'before-change' }, () => {
      removeFault = world.calls.at(put, 'drop-before', 'always')
    })
    await world.time.pass(MINUTE)
    await world.change('rollback', { takeOver: true })
    removeFault()
    expect((await errorOf(rotation.result())).code).toBe('IN_USE')
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test('a rollback waits for a put that got no answer, although its repetition has succeeded', async () => {
    const world = new World(HOOKS)
    const put = { name: 'PutSecretValue', secret: world.secretOf() }
    world.calls.at({ name: 'before-change' }, () => world.calls.at(put, 'drop-late'))
    expect((await world.change('rotate')).outcome).toBe('done')
    await world.change('rollback')
    await world.time.pass(MINUTE)
    expect(world.acceptsPublished(US)).toBe(true)
  })
})

test.each(
  UTILITIES,
)('with %s, eight seconds without the HSMs from any call on leave no Region stopped', async (utility) => {
  await atEachCall({ ...HOOKS, utility }, async (world, nth) => {
    function cutOff(): void {
      world.hsms.setReachable(US, false)
      world.time.after(8000, () => world.hsms.setReachable(US, true))
    }
    world.calls.at({}, cutOff, nth)
    await world.startChange('rotate').stopped()
    const running = [US, EU].filter((region) => world.applicationsWork(region))
    expect({ nth, running }).toEqual({ nth, running: [US, EU] })
  })
})

describe('an after-change that fails', () => {
  test("is repeated after the stage's other Regions have had their call, however long that takes", async () => {
    const world = new World({ ...HOOKS, settings: { stages: [[US, EU]] } })
    world.calls.latencyMs = (call) => (isHook(call) && call.region === EU ? 6 * MINUTE : 50)
    for (const nth of [1, 2]) world.calls.at({ name: 'after-change', region: US }, 'partial', nth)
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.applicationsWork(US)).toBe(true)
    expect(afterChangeRegions(world)).toEqual([US, EU, US, US])
  })

  test.each([
    [0, 3],
    [3, 2],
    [5, 1],
  ])('every time, and takes %d minutes, is called %d times', async (minutes, calls) => {
    const world = new World(HOOKS)
    world.calls.latencyMs = (call) => (isHook(call) ? minutes * MINUTE : 50)
    world.calls.at({ name: 'after-change' }, 'deny', 'always')
    expect((await world.change('rotate')).stopped).toEqual([US])
    expect(afterChangeRegions(world).length).toBe(calls)
  })

  test.each<[string, (world: World) => void, string, number]>([
    [
      "isn't repeated if the user is locked",
      (world) => world.hsms.lock(USER, US),
      'LOGIN_REFUSED',
      1,
    ],
    [
      'is repeated if no HSM answers',
      (world) => world.hsms.setReachable(US, false),
      'HSM_UNREACHABLE',
      2,
    ],
  ])('%s', async (_, trouble, code, calls) => {
    const world = new World(HOOKS)
    world.calls.at({ name: 'after-change' }, (call) => {
      call.fault = 'partial'
      trouble(world)
    })
    expect((await world.change('rotate')).error?.code).toBe(code)
    expect(afterChangeRegions(world).length).toBe(calls)
  })
})

test('a failover repairs a Region although its before-change fails', async () => {
  const world = await rotatedWorld(HOOKS)
  world.hsms.lock(USER, EU)
  world.calls.at({ name: 'before-change' }, 'partial')
  const { outcome } = await world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm }),
  )
  expect(outcome).toBe('done')
  expect(world.applicationsWork(EU)).toBe(true)
})

describe('a Region whose password the state lacks', () => {
  test('gets the one back that it had before lockstep', async () => {
    const world = withEuPassword(new World(HOOKS))
    world.applications.startStray(EU, world.published(EU))
    expect((await world.change('rotate')).undone).toEqual([EU])
    expect(world.applicationsWork(EU)).toBe(true)
    expect(world.hsms.accept(USER, EU_PASSWORD, EU)).toBe(true)
  })

  test('starts with one that a person has set, which still stops a rollback', async () => {
    const world = withEuPassword(await rotatedWorld(HOOKS))
    world.calls.at({ name: 'before-change', region: EU }, 'partial')
    expect(await world.change('rotate')).toMatchObject({ undone: [EU], working: [US, EU] })
    expect(world.applicationsWork(EU)).toBe(true)
    expect(world.hsms.accept(USER, EU_PASSWORD, EU)).toBe(true)
    expect((await errorOf(world.change('rollback'))).code).toBe('PASSWORD_UNKNOWN')
  })

  test("starts although lockstep has never seen one, and isn't said to work", async () => {
    const world = new World({ ...HOOKS, secrets: 'none' })
    world.calls.at({ name: 'before-change' }, 'signal')
    expect(await world.change('rotate')).toMatchObject({ stopped: [], working: [] })
    expect(world.hooks).toEqual([`after-change ${US}`])
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
  })
})

function withEuPassword(world: World): World {
  world.hsms.setPassword(USER, EU_PASSWORD, EU)
  world.overwriteSecret(EU, EU_PASSWORD)
  return world
}

/** Returns the Region of each call of `after-change`, in order. */
function afterChangeRegions(world: World): unknown[] {
  return world.calls.matching({ name: 'after-change' }).map(({ region }) => region)
}

function dropListingsFor(world: World, ms: number): void {
  const removeFault = world.calls.at({ name: 'DescribeClusters' }, 'drop-before', 'always')
  world.time.after(ms, removeFault)
}
