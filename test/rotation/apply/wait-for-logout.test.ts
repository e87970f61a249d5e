import { describe, expect, test } from '@jest/globals'
import { failBackToSource, failOverFromSource } from '../../dr/outage-steps.js'
import { A, B, EU, FIRST_PASSWORD, INACTIVE, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const MINUTE = 60_000
const WAIT_MS = 2 * MINUTE
const NEVER = 60 * MINUTE
const WRITE = { name: 'setPassword' }

describe.each([
  'cloudhsm-cli',
  'cmu',
] as const)('with %s, a change that fails in unknown words', (utility) => {
  /** Returns a world whose HSMs keep the applications' logins for so long after `before-change`. */
  function worldWith(killedSessionMs: number, layout: Layout = {}): World {
    return new World(layoutWith(killedSessionMs, { utility, ...layout }))
  }

  test('is repeated until the logout, in every stage, and costs no login', async () => {
    const [late, prompt] = [worldWith(WAIT_MS - 10_000), worldWith(0)]
    for (const world of [late, prompt]) expect((await world.change('rotate')).outcome).toBe('done')
    for (const region of [US, EU]) {
      expect(late.applicationsWork(region)).toBe(true)
      expect(late.hsms.accept(USER, FIRST_PASSWORD, region)).toBe(false)
    }
    expect(waitsOf(late)).toHaveLength(2)
    expect(loginsOf(late)).toEqual(loginsOf(prompt))
  })

  test('is undone in the end, and lockstep quotes the HSM without blaming a login', async () => {
    const world = worldWith(NEVER)
    const { error, undone } = await world.change('rotate')
    expect({ code: error?.code, undone }).toEqual({ code: 'WRITE_FAILED', undone: [US] })
    expect(world.applicationsWork(US)).toBe(true)
    expect(error?.message).toContain('Twas brillig')
    expect(waitsOf(world)).toHaveLength(1)
    expect(JSON.stringify([error?.message, error?.remedy, waitsOf(world)])).not.toMatch(/\blog/i)
    expect(world.calls.matching({ outcome: 'login-refused' })).toEqual([])
  })

  test.each<[string, Layout]>([
    ['without before-change', { hooks: 'only-after' }],
    ['if wait-for-logout is zero', { settings: { waitForLogoutMs: 0 } }],
  ])("isn't repeated %s", async (_, layout) => {
    const world = worldWith(MINUTE, layout)
    expect((await world.change('rotate')).error?.code).toBe('WRITE_FAILED')
    expect(waitsOf(world)).toEqual([])
  })

  test("isn't repeated if the HSM has the password already", async () => {
    const world = worldWith(MINUTE)
    expect((await world.change('repair', { restart: true })).outcome).toBe('done')
    expect(world.hooks).toContain(`before-change ${US}`)
    expect(waitsOf(world)).toEqual([])
  })

  test("isn't repeated for a missing user", async () => {
    const world = await rotatedWorld(layoutWith(0, { utility }))
    world.hsms.deleteUser(USER, EU)
    for (const name of ['createUser', 'replicate']) world.calls.at({ name }, 'deny', 'always')
    expect((await world.change('repair')).error?.code).toBe('WRITE_FAILED')
    expect(world.hooks).toContain(`before-change ${EU}`)
    expect(waitsOf(world)).toEqual([])
  })

  test('gets only the usual second try if it may still take effect', async () => {
    const world = worldWith(0)
    for (const nth of [1, 2]) world.calls.at(WRITE, 'unsure-late', nth)
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(waitsOf(world)).toEqual([])
  })

  test('has one deadline for all users, clusters and second tries of a stage', async () => {
    const world = worldWith(0, {
      users: [USER, INACTIVE],
      settings: { stages: [[US, EU]] },
      switches: { syncUserExisting: 'refuse' },
    })
    const patterns = [
      { clusterId: A, user: USER },
      { clusterId: A, user: INACTIVE },
      { clusterId: B },
    ]
    for (const pattern of patterns) world.calls.at({ ...WRITE, ...pattern }, 'deny')
    world.calls.at(WRITE, 'drop-before', 2)
    world.calls.at(WRITE, 'deny', 3)
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(waitsOf(world)).toHaveLength(4)
    expect(deadlinesOf(world).size).toBe(1)
  })

  test("isn't repeated in the undo if the stage has used up the time", async () => {
    const world = worldWith(0, { users: [USER, INACTIVE] })
    world.calls.at(
      { name: 'login', user: USER },
      () => {
        if (world.calls.hsmWrites.length > 0) world.calls.at(WRITE, 'deny', 'always')
      },
      'always',
    )
    expect((await world.change('rotate')).error?.message).toContain('tried to undo')
    expect(waitsOf(world)).toHaveLength(1)
  })

  test('is repeated in the undo for the time that is left', async () => {
    const world = worldWith(0, { users: [USER, INACTIVE] })
    world.calls.at({ ...WRITE, user: INACTIVE }, 'deny')
    world.calls.at({ ...WRITE, user: INACTIVE }, 'signal', 2)
    world.calls.at({ ...WRITE, user: USER }, 'deny', 2)
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(waitsOf(world)).toHaveLength(2)
    expect(deadlinesOf(world).size).toBe(1)
  })

  test('is undone at once after Ctrl-C', async () => {
    const world = worldWith(NEVER)
    const run = world.startChange('rotate')
    await world.time.pass(32_000)
    run.interrupt()
    await world.time.pass(5_000)
    expect(run.end).toMatchObject({ value: { undone: [US], error: { code: 'INTERRUPTED' } } })
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('keeps its leases during a long wait, and ends when another run takes them', async () => {
    const world = worldWith(NEVER, { settings: { waitForLogoutMs: 50 * MINUTE } })
    const run = world.startChange('rotate')
    await world.time.pass(20 * MINUTE)
    await expect(world.change('rollback')).rejects.toMatchObject({ code: 'IN_USE' })
    await world.change('rollback', { takeOver: true })
    expect(run.state).not.toBe('running')
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('reuses its approval', async () => {
    const [late, prompt] = [worldWith(MINUTE, { quorum: 2 }), worldWith(0, { quorum: 2 })]
    for (const world of [late, prompt]) expect((await world.change('rotate')).outcome).toBe('done')
    expect(tokenCount(late)).toBe(tokenCount(prompt))
  })

  test('is given up when its approval expires', async () => {
    const world = worldWith(90_000, { quorum: 2, switches: { tokenSeconds: 60 } })
    const run = world.startChange('rotate')
    await world.time.pass(70_000)
    expect(run.end).toMatchObject({ value: { undone: [US] } })
    // The second approval is the undo's.
    expect(tokenCount(world)).toBe(2)
  })

  test.each([1, 3])('is given up when its approval is refused at try %i', async (nth) => {
    const world = worldWith(0, { quorum: 2, switches: { errorTexts: 'known' } })
    for (let earlier = 1; earlier < nth; earlier++) world.calls.at(WRITE, 'deny', earlier)
    world.calls.at(WRITE, () => deleteTokens(world), nth)
    const { error } = await world.change('rotate')
    expect(error?.message).toMatch(nth > 1 ? /operation failed.*RET_MXN/s : /RET_MXN/)
    // The last write and the second approval are the undo's.
    expect(world.calls.hsmWrites).toHaveLength(nth + 1)
    expect(tokenCount(world)).toBe(2)
  })
})

describe('a change that fails on only some HSMs', () => {
  const switches = { errorTexts: 'known', cliPartialFailure: 'count' } as const

  /** Ends the applications' login on one of the source's two HSMs after so long. */
  function logOutAfter(world: World, index: 0 | 1, ms: number): void {
    world.time.after(ms, () => world.hsms.in(A)[index]?.hsm.conditions.applicationSessions.clear())
  }

  test.each<[string, Layout]>([
    ['without a quorum', {}],
    ['with new approvals', { quorum: 2 }],
    [
      'with a new approval even in unknown words',
      { quorum: 2, switches: { errorTexts: 'nonsense' } },
    ],
  ])('is repeated after before-change, %s, so that a repair mends a stale HSM', async (_, layout) => {
    const world = await rotatedWorld(layoutWith(8_000, { switches, ...layout }))
    world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.in(A)[1]?.hsmId)
    world.applications.start(US, world.published(US))
    expect((await world.change('repair')).outcome).toBe('done')
    expect(world.applicationsWork(US)).toBe(true)
    expect(waitsOf(world)).toHaveLength(1)
  })

  test.each([2, 3])('is repeated in a failback, on a cluster of %i HSMs', async (hsms) => {
    const clusters = [US, EU].map((region) => ({ region, hsms }))
    const world = await rotatedWorld(layoutWith(8_000, { switches, clusters }))
    await failOverFromSource(world)
    world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.in(A)[1]?.hsmId)
    world.applications.start(US, world.published(US))
    expect((await failBackToSource(world)).outcome).toBe('done')
    expect(world.applicationsWork(US)).toBe(true)
    expect(waitsOf(world)).toHaveLength(1)
  })

  test('is repeated in a failover, with a quorum', async () => {
    const world = await rotatedWorld(layoutWith(8_000, { switches, quorum: 2 }))
    world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.in(B)[1]?.hsmId)
    world.applications.start(EU, world.published(EU))
    expect((await failOverFromSource(world)).outcome).toBe('done')
    expect(world.applicationsWork(EU)).toBe(true)
    expect(waitsOf(world)).toHaveLength(1)
  })

  test('gets a new approval, since the other HSMs have used up the first', async () => {
    const world = new World(layoutWith(0, { quorum: 2, switches }))
    world.calls.at(WRITE, 'partial')
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.calls.matching({ name: 'requestApproval', region: US })).toHaveLength(2)
  })

  test('is undone after one wait if an HSM keeps failing', async () => {
    const world = new World(layoutWith(0, { switches }))
    world.calls.at(WRITE, 'partial', 'always')
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(world.applicationsWork(US)).toBe(true)
    expect(waitsOf(world)).toHaveLength(1)
  })

  test('begins no wait without before-change, during which the password would be split', async () => {
    const world = new World(layoutWith(0, { hooks: false, switches }))
    world.calls.at(WRITE, 'partial')
    expect((await world.change('rotate')).undone).toEqual([US])
    expect(waitsOf(world)).toEqual([])
  })

  test("doesn't end a wait for a logout, and neither does a failure in unknown words", async () => {
    const world = new World(layoutWith(0, { hooks: false, switches }))
    world.applications.start(US, world.published(US))
    world.calls.at(WRITE, 'deny', 2)
    logOutAfter(world, 0, 20_000)
    logOutAfter(world, 1, 40_000)
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test('begins no second wait if it ends a wait for a logout', async () => {
    const world = new World(layoutWith(0, { switches }))
    world.applications.startStray(A, world.published(US))
    logOutAfter(world, 0, WAIT_MS - 15_000)
    const run = world.startChange('rotate')
    await world.time.pass(WAIT_MS + 10_000)
    expect(run.end).toMatchObject({ value: { undone: [US] } })
    expect(world.applicationsWork(US)).toBe(true)
  })
})

test('a wait for a logout replaces an approval that a failure in unknown words has used up', async () => {
  const world = new World(layoutWith(MINUTE, { quorum: 2, switches: { errorTexts: 'known' } }))
  for (const nth of [2, 3]) world.calls.at(WRITE, 'deny', nth)
  world.calls.at(WRITE, () => deleteTokens(world), 4)
  expect((await world.change('rotate')).outcome).toBe('done')
})

test("an alternating rotation runs no before-change, and so doesn't repeat a failure", async () => {
  const keys = [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }]
  const world = new World(layoutWith(0, { alternate: true, users: [USER, INACTIVE], keys }))
  world.calls.at(WRITE, 'deny')
  expect((await world.change('rotate')).error?.code).toBe('WRITE_FAILED')
  expect(waitsOf(world)).toEqual([])
})

function layoutWith(killedSessionMs: number, layout: Layout): Layout {
  return {
    hooks: true,
    clusters: [US, EU].map((region) => ({ region, hsms: 2 })),
    ...layout,
    settings: { waitForLogoutMs: WAIT_MS, ...layout.settings },
    switches: { errorTexts: 'nonsense', killedSessionMs, ...layout.switches },
  }
}

/** Returns the last run's waits for the change of a user. */
function waitsOf({ events }: World) {
  return events
    .filter((event) => event.type === 'wait-started')
    .filter(({ what }) => what.includes(USER) || what.includes(INACTIVE))
}

function deadlinesOf(world: World) {
  return new Set(waitsOf(world).map(({ until }) => until))
}

function loginsOf({ hsms }: World) {
  return hsms.all.map(({ hsm }) => hsm.logins)
}

function tokenCount({ calls }: World): number {
  return calls.matching({ name: 'requestApproval' }).length
}

function deleteTokens({ hsms }: World): void {
  for (const { hsm } of hsms.all) hsm.tokens.remove(() => true)
}
