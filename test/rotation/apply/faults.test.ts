// Promise 9: after trouble in a stage, applications run again if they can.
import { describe, expect, test } from '@jest/globals'
import type { Credential } from '../../../src/core/model/password.js'
import { UTILITIES } from '../../../src/core/model/utility.js'
import { Secret } from '../../../src/core/text/secret.js'
import { RETRY_LIMIT_MS } from '../../../src/rotation/apply/retries.js'
import type { Fault } from '../../world/calls.js'
import { atEachCall, TWO_REGIONS } from '../../world/each-call.js'
import {
  A,
  AP,
  B,
  EU,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../../world/layout.js'
import { RESPONSE_TIMEOUT_MS, rotatedWorld, World } from '../../world/world.js'

const ALL = [US, EU, AP]
const MANUAL_PASSWORD = new Secret('chosen-by-hand')

describe('the undo', () => {
  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, a client that is logged in on one HSM leaves every Region running with its old password', async (utility) => {
    const world = new World({ utility, hooks: true })
    world.applications.startStray(world.hsms.in(US)[1]?.hsmId ?? '', world.published(US))
    const { error, undone, working, status } = await world.change('rotate')
    expect(error?.code).toBe('USER_LOGGED_IN')
    expect(undone).toEqual([US])
    expect(working).toEqual(ALL)
    expect(status.state).toBe('pending')
    expect(runningRegions(world)).toEqual(ALL)
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
    expect(world.calls.matching({ outcome: 'login-refused' })).toEqual([])

    world.applications.stopStrays()
    expect((await world.change('repair')).status.state).toBe('current')
  })

  test('after a failed before-change, the applications start again, and no HSM gets a write', async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'before-change' }, 'deny')
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.hooks).toEqual([`after-change ${US}`])
    expect(world.calls.hsmWrites).toEqual([])
  })

  test("it runs no hook in a Region that before-change hasn't reached", async () => {
    const world = new World({ hooks: true, settings: { stages: [ALL] } })
    for (const name of ['before-change', 'after-change'])
      world.calls.at({ name }, 'partial', 'always')
    const { stopped, working } = await world.change('rotate')
    expect(stopped).toEqual([US])
    expect(working).toEqual([EU, AP])
    expect(runningRegions(world)).toEqual([EU, AP])
  })

  test("if no HSM has got a write, it doesn't need the applications' secret", async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'before-change' }, (call) => {
      call.fault = 'partial'
      world.calls.at({ secret: world.secretOf() }, 'deny', 'always')
    })
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(runningRegions(world)).toEqual(ALL)
  })

  test("if it can't confirm the lease, the pause says so", async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'before-change' }, (call) => {
      call.fault = 'partial'
      // The hook takes so long that the run no longer trusts its lease.
      world.calls.latencyMs = ({ name }) => (name === 'before-change' ? 6000 : 50)
      world.calls.at({ secret: STATE, region: US }, 'deny', 'always')
    })
    const { error, stopped } = await world.change('rotate')
    expect(error?.message).toEqual(expect.stringContaining('tried to undo'))
    expect(stopped).toEqual([US])
  })

  test('a password that was set but is then refused is never published', async () => {
    const world = new World()
    world.calls.at({ name: 'setPassword' }, () =>
      world.calls.at({ name: 'login' }, () => world.hsms.lock(USER, US)),
    )
    const { error, undone } = await world.change('rotate')
    expect(error?.code).toBe('LOGIN_REFUSED')
    expect(undone).toEqual([US])
    expect(world.acceptsPublished(US)).toBe(true)
    expect(world.cloud.versionsOf(US, world.secretOf())).toHaveLength(1)
  })

  test('a first rotation with empty secrets is undone to the password of --current-password', async () => {
    const world = new World({ secrets: 'empty', hooks: true })
    world.applications.startStray(EU, world.applications.running.get(EU) ?? [])
    const currentPasswords = [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }]
    expect((await world.change('rotate', { currentPasswords })).undone).toEqual([EU])
    expect(runningRegions(world)).toEqual(ALL)
  })

  test('a stage of several Regions is undone in all of them', async () => {
    const world = await rotatedWorld({ secrets: 'none', hooks: true })
    const [{ password }] = world.published(US) as [Credential]
    world.applications.startStray(AP, world.published(AP))
    expect((await world.change('rotate')).undone).toEqual(ALL)
    expect(world.hsms.accept(USER, password)).toBe(true)
    expect(runningRegions(world)).toEqual(ALL)
  })

  test('an undo returns to a password that a person has set, and not to the leaked one', async () => {
    const world = await rotatedWorld({ hooks: true })
    world.hsms.setPassword(USER, MANUAL_PASSWORD)
    for (const region of ALL) world.overwriteSecret(region, MANUAL_PASSWORD)
    world.applications.startStray(world.hsms.in(US)[1]?.hsmId ?? '', world.published(US))
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.hsms.accept(USER, MANUAL_PASSWORD)).toBe(true)
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test('if an undo fails, the Region stays stopped, and its state claims no password', async () => {
    const world = new World({ hooks: true })
    world.applications.startStray(world.hsms.in(US)[1]?.hsmId ?? '', world.published(US))
    world.calls.at({ name: 'setPassword' }, 'deny', 2)
    const { stopped, status } = await world.change('rotate')
    expect(stopped).toEqual([US])
    expect(status.regions[0]?.clusters[0]?.verified).toBeNull()
    expect(world.applications.running.has(US)).toBe(false)
  })

  test.each<[string, (world: World) => unknown]>([
    ['adds an HSM', (world) => world.hsms.add(A, 'CREATE_IN_PROGRESS')],
    ['calls the cluster DEGRADED', (world) => world.hsms.clusterStates.set(A, 'DEGRADED')],
    [
      "doesn't list the clusters",
      (world) => world.calls.at({ name: 'DescribeClusters' }, 'deny', 'always'),
    ],
  ])('if AWS %s during the stage, the old password is set again all the same', async (_, trouble) => {
    const world = new World({ hooks: true })
    const hsms = world.hsms.in(US)
    world.calls.at({ name: 'before-change' }, () => trouble(world))
    expect(await world.change('rotate')).toMatchObject({ undone: [US], stopped: [], working: ALL })
    expect(hsms.map(({ hsmId }) => world.hsms.accept(USER, FIRST_PASSWORD, hsmId))).toEqual([
      true,
      true,
    ])
    expect(world.applications.running.has(US)).toBe(true)
  })

  test.each(
    UTILITIES,
  )('with %s, an HSM that has joined with the new password gets the old one too', async (utility) => {
    const world = new World({ utility, hooks: true, switches: { addedHsmUsers: 'sibling' } })
    world.calls.at({ name: 'setPassword' }, 'signal')
    world.calls.at({ name: 'DescribeClusters', region: US }, () => world.hsms.add(A), 2)
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.hsms.in(US).length).toBe(3)
    expect(runningRegions(world)).toEqual(ALL)
  })

  test.each(
    UTILITIES,
  )('with %s, an HSM that dies during before-change is noticed before any write', async (utility) => {
    const world = new World({ utility, hooks: true })
    world.calls.at({ name: 'before-change' }, () => cutOffSecondHsm(world))
    const { error, stopped, working, undone } = await world.change('rotate')
    expect(error?.code).toBe('HSM_UNREACHABLE')
    expect(world.calls.hsmWrites).toEqual([])
    expect(runningRegions(world)).toEqual(ALL)
    // No login has shown that the applications work, so the change stays unfinished there.
    expect(undone).toEqual([US])
    expect(stopped).toEqual([])
    expect(working).toEqual([EU, AP])
    expect(world.state(US)?.changing).toMatchObject({ stopped: false })
  })

  test("with CMU, a dead HSM that has got no write doesn't keep the others from going back", async () => {
    const world = new World({ utility: 'cmu', hooks: true })
    world.calls.at({ name: 'setPassword' }, () => cutOffSecondHsm(world))
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
    expect(runningRegions(world)).toEqual(ALL)
  })

  test("with a secret, a Region that can't be undone doesn't keep the stage's others stopped", async () => {
    const world = new World({ hooks: true, settings: { stages: [ALL] } })
    world.calls.at({ name: 'setPassword', region: EU }, () => world.setLost(EU))
    expect(await world.change('rotate')).toMatchObject({ undone: [US, AP], stopped: [EU] })
    expect(runningRegions(world)).toEqual([US, AP])
  })

  test('without a secret, no Region goes back unless all may', async () => {
    const world = await rotatedWorld({ secrets: 'none', hooks: true })
    world.hsms.lock(USER, AP)
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    expect(await world.change('rotate')).toMatchObject({ undone: [], stopped: ALL })
  })

  test('without a secret, a Region starts again by itself as long as no HSM has got a write', async () => {
    const world = await rotatedWorld({ secrets: 'none', hooks: true })
    world.hsms.lock(USER, AP)
    world.calls.at({ name: 'before-change', region: AP }, 'partial')
    expect(await world.change('rotate')).toMatchObject({ undone: [US, EU], stopped: [AP] })
    expect(runningRegions(world)).toEqual([US, EU])
  })
})

describe('a broken connection', () => {
  test.each([
    ['cmu', false],
    ['cloudhsm-cli', false],
    ['cloudhsm-cli', true],
  ] as const)('with %s, one that was dropped during before-change is replaced (silently: %s)', async (utility, isUnreachable) => {
    const world = new World({ utility, hooks: true })
    const rotation = world.startChange('rotate')
    world.calls.at(
      { name: 'before-change' },
      () => rotation.dropConnections(isUnreachable),
      'always',
    )
    expect((await rotation.result()).outcome).toBe('done')
    expect(runningRegions(world)).toEqual(ALL)
    expect(world.calls.hsmWrites.filter(({ isAnswered }) => !isAnswered)).toEqual([])
    expect(longestDowntimeMs(world)).toBeLessThan(10_000)
  })

  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, the session for the verifying login is replaced if it alone was dropped', async (utility) => {
    const world = new World({ utility, hooks: true })
    const rotation = world.startChange('rotate')
    const drop = () => rotation.dropConnections(false, ({ isLoggedIn }) => !isLoggedIn)
    world.calls.at({ name: 'before-change' }, drop, 'always')
    expect(await rotation.result()).toMatchObject({ outcome: 'done', undone: [] })
    expect(runningRegions(world)).toEqual(ALL)
    expect(world.hsms.accept(USER, FIRST_PASSWORD, US)).toBe(false)
    expect(longestDowntimeMs(world)).toBeLessThan(10_000)
  })

  test.each<Layout>([
    { quorum: 2 },
    { mfa: true },
  ])('with %j, where people have to sign, a dropped session is noticed before the first write', async (layout) => {
    const world = new World({ ...layout, hooks: true })
    const rotation = world.startChange('rotate')
    const drop = () => rotation.dropConnections(false, ({ isLoggedIn }) => !isLoggedIn)
    world.calls.at({ name: 'before-change' }, drop)
    expect((await rotation.result()).outcome).toBe('done')
    expect(world.calls.matching({ name: 'setPassword', region: US })).toHaveLength(1)
  })

  test.each([
    ['cloudhsm-cli', 'setPassword', 'drop-late'],
    ['cloudhsm-cli', 'setPassword', 'unsure-late'],
    ['cmu', 'replicate', 'drop-before'],
  ] as const)('with %s, a %s that meets the fault %s is sent once more, without a wait', async (utility, name, fault) => {
    const world = new World({ utility, hooks: true })
    world.calls.at({ name, region: EU }, fault)
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(longestDowntimeMs(world)).toBeLessThan(10_000)
    await world.time.pass(RESPONSE_TIMEOUT_MS)
    expect(runningRegions(world)).toEqual(ALL)
  })

  test("with CMU, a later stage ends although its source's HSMs are lost during syncUser", async () => {
    const world = new World({ utility: 'cmu', hooks: true })
    world.calls.at({ name: 'replicate', region: EU }, (call) => {
      call.fault = 'drop-before'
      world.hsms.setReachable(US, false)
    })
    const { status, working } = await world.change('rotate')
    expect(status.regions[1]?.state).toBe('current')
    expect(working).toEqual([EU, AP])
    expect(runningRegions(world)).toEqual(ALL)
  })

  test.each([
    'ping',
    'listUsers',
  ])("a source that is lost at a later stage's %s isn't said to work, although that stage fails for another reason", async (name) => {
    const world = new World({ utility: 'cmu', hooks: true })
    world.calls.at({ name: 'before-change', region: EU }, () =>
      world.calls.at({ name, region: US }, () => world.hsms.setReachable(US, false)),
    )
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    const { error, undone, working } = await world.change('rotate')
    expect(error?.code).toBe('WRITE_FAILED')
    expect(undone).toEqual([EU])
    expect(working).toEqual([EU, AP])
  })

  test('if the second write gets no answer either, the undo waits until neither can arrive', async () => {
    const world = new World({ hooks: true })
    // Applications that had started by then would be logged in, and so block the late writes.
    world.calls.latencyMs = ({ name }) => (name === 'after-change' ? 30_000 : 50)
    for (const nth of [1, 2]) world.calls.at({ name: 'setPassword' }, 'drop-late', nth)
    expect((await world.change('rotate')).undone).toEqual([US])
    await world.time.pass(RESPONSE_TIMEOUT_MS)
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
    expect(runningRegions(world)).toEqual(ALL)
  })
})

test("a refusal by an HSM that has replaced the verified ones isn't forgotten", async () => {
  const world = await rotatedWorld({ ...TWO_REGIONS, utility: 'cmu', hooks: true })
  world.calls.at({ name: 'after-change', region: EU }, () => {
    const [verified] = world.hsms.in(EU)
    const { hsmId } = world.hsms.add(B)
    world.hsms.setPassword(USER, FIRST_PASSWORD, hsmId)
    world.hsms.remove(verified?.hsmId ?? '')
  })
  expect((await world.change('rotate')).error?.code).toBe('LOGIN_REFUSED')
  expect((await world.change('repair')).outcome).toBe('done')
  expect(world.calls.matching({ name: 'login', outcome: 'login-refused' })).toHaveLength(1)
})

describe('a signal', () => {
  const keys = [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }]
  test.each<[Fault, Layout]>([
    ['signal', { utility: 'cmu', hooks: true }],
    ['hangup', { hooks: true, settings: { bakeTimeMs: 1000 } }],
    ['signal', { hooks: 'only-after', alternate: true, keys }],
    ['signal', { hooks: true, secrets: 'none' }],
  ])('a %s at any call of a rotation leaves all applications running (%j)', async (fault, layout) => {
    await atEachCall({ ...TWO_REGIONS, ...layout }, async (world, nth) => {
      world.calls.at({}, fault, nth)
      const { end } = await world.startChange('rotate').stopped()
      const stopped = [US, EU].filter(
        (region) => !world.applicationsWork(region) || world.state(region)?.changing?.stopped,
      )
      expect({ nth, stopped }).toEqual({ nth, stopped: [] })
      if (end && 'error' in end) expect(end.error).toMatchObject({ code: 'INTERRUPTED' })
    })
  })

  test('during a write, it cancels the stage', async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'setPassword', region: EU }, 'signal')
    expect(await world.change('rotate')).toMatchObject({
      error: { code: 'INTERRUPTED' },
      undone: [EU],
      working: ALL,
    })
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(true)
  })

  test('during a long after-change, the hook runs once more, and the next stage never begins', async () => {
    const world = new World({ hooks: true })
    slowDownAfterChange(world)
    world.calls.at({ name: 'after-change' }, 'signal')
    const { error, status } = await world.change('rotate')
    expect(error?.code).toBe('INTERRUPTED')
    expect(world.hooks).toEqual([`before-change ${US}`, `after-change ${US}`])
    expect(status.regions.map(({ state }) => state)).toEqual(['current', 'pending', 'pending'])
  })

  test('a long after-change also runs once more if the signal has reached it before lockstep', async () => {
    const world = new World({ hooks: true })
    const hookMs = slowDownAfterChange(world)
    world.calls.at({ name: 'after-change' }, (call) => {
      call.fault = 'deny'
      world.time.after(hookMs + 10, () => world.processes[0]?.interrupt())
    })
    const { error } = await world.change('rotate')
    expect(error?.code).toBe('INTERRUPTED')
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('it ends the bake time, which the next run repeats', async () => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 600_000 } })
    const rotation = world.startChange('rotate')
    await world.time.pass(30_000)
    rotation.interrupt()
    await world.time.pass(1000)
    expect(rotation.end).toMatchObject({ value: { outcome: 'paused', stopped: [], working: ALL } })
    expect(world.state(US)?.changing).toMatchObject({ stopped: false })
  })
})

test("one Region's failed after-change neither keeps the others stopped, nor waits for the bake time", async () => {
  const world = new World({ hooks: true, settings: { stages: [ALL], bakeTimeMs: 600_000 } })
  world.calls.failAfterChange(US, 'partial')
  const rotation = world.startChange('rotate')
  await world.time.pass(30_000)
  expect(rotation.end).toMatchObject({
    value: { error: { code: 'HOOK_FAILED' }, stopped: [US], working: [EU, AP] },
  })
  expect(runningRegions(world)).toEqual([EU, AP])
})

test("applications that have started aren't called stopped, although the state can't record it", async () => {
  const world = new World({ hooks: true })
  world.calls.at({ name: 'after-change' }, () =>
    world.calls.at({ name: 'PutSecretValue', region: US }, 'deny', 'always'),
  )
  const { outcome, stopped } = await world.change('rotate')
  expect(outcome).toBe('paused')
  expect(stopped).toEqual([])
  expect(runningRegions(world)).toEqual(ALL)
})

function runningRegions(world: World): string[] {
  return ALL.filter((region) => world.applicationsWork(region))
}

/** Makes `after-change` too slow to be repeated after an ordinary failure, and returns its time. */
function slowDownAfterChange({ calls }: World): number {
  calls.latencyMs = ({ name }) => (name === 'after-change' ? RETRY_LIMIT_MS : 0)
  return RETRY_LIMIT_MS
}

function cutOffSecondHsm(world: World): void {
  world.hsms.setReachable(world.hsms.in(US)[1]?.hsmId ?? '', false)
}

/**
 * Returns the longest time from a Region's `before-change` to its `after-change`, in virtual time.
 */
function longestDowntimeMs({ calls }: World): number {
  const times = ALL.map((region) => {
    const [stop] = calls.matching({ name: 'before-change', region })
    const [start] = calls.matching({ name: 'after-change', region })
    return (start?.sentAt ?? Infinity) - (stop?.sentAt ?? 0)
  })
  return Math.max(...times)
}
