import { describe, expect, jest, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { LockstepError } from '../../../src/core/errors/errors.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { CommandResult } from '../../../src/family/results/command-result.js'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { commandsIn } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { ADMIN, ADMIN_SECRET, AP, B, C, EU, type Layout, US, USER } from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { MemorySession } from '../../world/session.js'
import { rotatedWorld, World } from '../../world/world.js'

const UTILITIES = ['cmu', 'cloudhsm-cli'] as const
const BATCH = 'app_batch'
const US_CLUSTER = { region: US, hsms: 2 }
const EU_CLUSTER = { region: EU, hsms: 2 }

/** `BATCH` has a higher ID than `USER`, so that creating `USER` again gives it another one. */
const CMU: Layout = {
  utility: 'cmu',
  users: [USER, BATCH],
  clusters: [US_CLUSTER, EU_CLUSTER],
  hooks: true,
}

const COPIED = { outcome: 'done', planned: ['copy-from-clone'], created: [], ids: 1, works: true }

function createdIn(region: string, planned = 'create-without-keys') {
  return { outcome: 'partial', planned: [planned], created: [region], ids: 2, works: true }
}

/** Returns what the plan and the result say of `USER`, and how many IDs it has on the HSMs. */
function summarize(world: World, { outcome, findings }: CommandResult) {
  const notes = world.plans.at(-1)?.notes ?? []
  return {
    outcome,
    planned: notes.flatMap((note) => (note.type === 'missing-user' ? note.action : [])),
    created: findings.filter(({ code }) => code === 'USER_CREATED').map(({ region }) => region),
    ids: new Set(world.hsms.all.map(({ hsm }) => hsm.findByName(USER)?.id)).size,
    works: world.settings.regions.every((region) => world.acceptsPublished(region)),
  }
}

async function lostIn(place: string, layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ ...CMU, ...layout })
  world.hsms.deleteUser(USER, place)
  return world
}

function failBack(world: World) {
  return world.run((family) => failBackOne(family, { confirm: world.confirm }))
}

function failOverFromSource(world: World) {
  return world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
}

describe.each(UTILITIES)('with %s, a user that a whole cluster has lost is copied', (utility) => {
  test.each([US, EU])('by a repair, which stops only %s', async (region) => {
    const world = await lostIn(region, { utility })
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
    expect(world.hooks).toEqual([`before-change ${region}`, `after-change ${region}`])
  })

  test.each([
    ['rotate', US],
    ['rotate', EU],
    ['rollback', US],
    ['rollback', EU],
  ] as const)('by %s to %s, although no clone has that password yet', async (name, region) => {
    const world = await lostIn(region, { utility })
    expect(summarize(world, await world.change(name))).toEqual(COPIED)
  })

  test('from a clone in the same stage, on which the user is locked', async () => {
    const world = await lostIn(US, { utility, settings: { stages: [[US, EU]] } })
    world.hsms.lock(USER, EU)
    expect(summarize(world, await world.change('rotate'))).toEqual(COPIED)
  })

  test('to the source by a rotation without a secret', async () => {
    const world = await lostIn(US, { utility, secrets: 'none' })
    expect(summarize(world, await world.change('rotate'))).toEqual(COPIED)
  })

  test('by a job', async () => {
    const everyMs = 86_400_000
    const world = await lostIn(US, { utility, settings: { everyMs } })
    await world.time.pass(everyMs)
    const job = await world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
    expect(summarize(world, job)).toEqual(COPIED)
  })

  test.each([
    ['resume', EU],
    ['rollback', US],
  ] as const)('by the %s of a paused rotation, to %s', async (name, region) => {
    const world = await rotatedWorld({ ...CMU, utility })
    await world.change('rotate', { pauseBefore: EU })
    world.hsms.deleteUser(USER, region)
    expect(summarize(world, await world.change(name))).toEqual(COPIED)
  })

  test('by a failback, from a Region that it leaves alone', async () => {
    const world = await lostIn(US, { utility })
    await failOverFromSource(world)
    expect(summarize(world, await failBack(world))).toEqual(COPIED)
    expect(world.calls.hsmWrites.filter(({ region }) => region === EU)).toEqual([])
  })

  test.each([
    ['in the same Region', EU],
    ['in another Region that it repairs', AP],
  ])('by a failover, from a clone %s', async (_, region) => {
    const world = await lostIn(B, {
      utility,
      clusters: [US_CLUSTER, EU_CLUSTER, { region, hsms: 2 }],
    })
    world.hsms.lock(USER, C)
    // With CloudHSM CLI, a failover warns of the keys instead of listing them.
    const expected = utility === 'cmu' ? COPIED : { ...COPIED, outcome: 'partial', created: [EU] }
    expect(summarize(world, await failOverFromSource(world))).toEqual(expected)
    expect(world.calls.matching({ region: US })).toEqual([])
  })

  test.each([
    'kill-before',
    'kill-after',
  ] as const)('after a repair was killed at the copy (%s)', async (fault) => {
    const world = await lostIn(EU, { utility })
    world.calls.at({ name: 'replicate' }, fault)
    await world.startChange('repair').stopped()
    const result = await world.change('repair', { takeOver: true })
    expect(summarize(world, result)).toMatchObject({ outcome: 'done', ids: 1, works: true })
  })

  test('from a clone with a password that nobody knows', async () => {
    const world = await lostIn(US, { utility })
    world.hsms.setPassword(USER, new Secret('set-by-hand'), EU)
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
  })

  test('but rather from a clone that has accepted the password', async () => {
    const clusters = [US_CLUSTER, EU_CLUSTER, { region: AP, hsms: 2 }]
    const world = await lostIn(US, { utility, clusters })
    const other = new Secret('set-by-hand')
    world.hsms.setPassword(USER, other, EU)
    let hasSpread = false
    world.calls.onArrived = () => {
      hasSpread ||= world.hsms.in(US).some(({ hsmId }) => world.hsms.accept(USER, other, hsmId))
    }
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
    expect(hasSpread).toBe(false)
  })

  test.each([
    ['refuses', false],
    ['has refused', true],
  ])('from the second clone, if the first %s the admin', async (_, isKnown) => {
    const clusters = [US_CLUSTER, EU_CLUSTER, { region: AP, hsms: 2 }]
    const world = await rotatedWorld({ ...CMU, utility, clusters })
    world.hsms.setPassword(ADMIN, new Secret('of-the-backup'), EU)
    if (isKnown) await world.run((family) => checkFamily(family, { adminLogin: true }))
    await failOverFromSource(world)
    world.hsms.deleteUser(USER, US)
    expect(summarize(world, await failBack(world))).toEqual(COPIED)
    expect(world.calls.matching({ name: 'login', user: ADMIN, region: EU })).toHaveLength(1)
  })

  test('from the second clone, if the first stops answering while applications are stopped', async () => {
    const clusters = [US_CLUSTER, EU_CLUSTER, { region: AP, hsms: 2 }]
    const world = await lostIn(EU, { utility, clusters })
    world.calls.at({ name: 'setPassword' }, () => world.hsms.setReachable(US, false))
    expect(summarize(world, await world.change('repair'))).toMatchObject({ created: [], ids: 1 })
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test("although the clone's AWS stops answering while applications are stopped", async () => {
    const world = await lostIn(EU, { utility })
    world.calls.at({ name: 'before-change' }, () => world.cloud.unreachable.add(US))
    world.calls.latencyMs = ({ name }) => (name === 'before-change' ? 10_000 : 50)
    const result = await world.change('repair')
    expect(summarize(world, result)).toMatchObject({ created: [], ids: 1 })
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test.each<[string, (world: World) => void]>([
    ['the copy', (world) => world.calls.at({ name: 'replicate' }, 'drop-before')],
    ['a write', (world) => world.calls.at({ name: 'setPassword' }, 'drop-before')],
    [
      'before-change',
      (world) =>
        world.calls.at({ name: 'before-change' }, () =>
          world.processes.at(-1)?.dropConnections(true),
        ),
    ],
  ])('although a connection breaks during %s', async (_, breakConnection) => {
    const world = await lostIn(EU, { utility })
    breakConnection(world)
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
  })
})

describe.each(UTILITIES)('with %s, a lost user is created, and its Region runs', (utility) => {
  function expectCreatedIn(world: World, region: string): void {
    expect(world.calls.matching({ name: 'createUser', region })).not.toEqual([])
    expect(world.applicationsWork(region)).toBe(true)
  }

  test('if every copy is refused', async () => {
    const world = await lostIn(EU, { utility })
    world.calls.at({ name: 'replicate' }, 'deny', 'always')
    await world.change('repair')
    expectCreatedIn(world, EU)
    expect(JSON.stringify(world.events)).toContain("couldn't copy a lost user")
  })

  test('if no copy gets an answer', async () => {
    const world = await lostIn(EU, { utility })
    world.calls.at(
      { name: 'replicate', clusterId: B },
      (call) => {
        if (!world.hsms.in(EU).some(({ hsm }) => hsm.findByName(USER))) call.fault = 'drop-before'
      },
      'always',
    )
    await world.change('repair')
    expectCreatedIn(world, EU)
  })

  test('if the clone answers a ping after a broken connection, but no login', async () => {
    const world = await lostIn(EU, { utility })
    world.calls.at({ name: 'before-change' }, () => {
      world.processes.at(-1)?.dropConnections()
      world.calls.at({ name: 'login', region: US }, 'drop-before', 'always')
    })
    await world.change('repair')
    expectCreatedIn(world, EU)
  })

  test('if the clone stops answering while applications are stopped', async () => {
    const world = await lostIn(EU, { utility })
    world.calls.at({ name: 'setPassword' }, () => world.hsms.setReachable(US, false))
    await world.change('repair')
    expectCreatedIn(world, EU)
  })

  test('if a clone that the change leaves alone refuses the admin', async () => {
    const world = await lostIn(US, { utility })
    await failOverFromSource(world)
    world.hsms.setPassword(ADMIN, new Secret('of-the-backup'), EU)
    expect((await failBack(world)).isOver).toBe(true)
    expectCreatedIn(world, US)
    expect(world.calls.matching({ name: 'login', user: ADMIN, region: EU })).toHaveLength(1)
  })

  test("if the admin's password of such a clone may not be read", async () => {
    const world = await lostIn(US, { utility })
    await failOverFromSource(world)
    world.calls.at({ name: 'GetSecretValue', secret: ADMIN_SECRET, region: EU }, 'deny', 'always')
    expect((await failBack(world)).isOver).toBe(true)
    expectCreatedIn(world, US)
  })

  test('by a failover whose only clone is lost', async () => {
    const world = await lostIn(EU, { utility })
    expect(summarize(world, await failOverFromSource(world))).toEqual(createdIn(EU))
    expect(world.calls.matching({ region: US })).toEqual([])
  })
})

describe('with CMU, a user that a whole cluster has lost is created and reported', () => {
  test('if the clone is skipped', async () => {
    const world = await lostIn(EU)
    const result = await world.change('repair', { skip: skipping(US) })
    expect(summarize(world, result)).toEqual(createdIn(EU))
  })

  test('if another user has its ID', async () => {
    const world = await rotatedWorld({ ...CMU, switches: { syncUserMatches: 'id' } })
    world.applications.stop(EU)
    for (const { hsm } of world.hsms.in(EU)) {
      const user = hsm.findByName(USER)
      if (user) hsm.rename(user, { ...user, name: 'other' })
    }
    expect(summarize(world, await world.change('repair'))).toEqual(createdIn(EU))
    expect(world.hsms.in(EU).every(({ hsm }) => hsm.findByName('other'))).toBe(true)
  })

  test('if syncUser is refused', async () => {
    const world = await lostIn(EU)
    world.calls.at({ name: 'replicate' }, 'deny')
    expect(summarize(world, await world.change('repair'))).toEqual(createdIn(EU, 'copy-from-clone'))
  })

  test('by a second try, if the clone stops answering while applications are stopped', async () => {
    const world = await lostIn(EU)
    world.calls.at({ name: 'setPassword' }, () => world.hsms.setReachable(US, false))
    const result = await world.change('repair')
    expect(summarize(world, result)).toMatchObject({ outcome: 'paused', created: [EU] })
    expect(result.restarted).toEqual([EU])
    expect(world.events).toContainEqual(
      expect.objectContaining({ type: 'warning', message: expect.stringContaining('new user') }),
    )
  })

  test('by an undo', async () => {
    const world = await rotatedWorld(CMU)
    world.calls.at({ name: 'replicate', region: EU }, () => world.hsms.deleteUser(USER, EU))
    world.calls.at({ name: 'replicate', region: EU }, 'deny', 'always')
    world.calls.at({ name: 'createUser' }, 'deny')
    const result = await world.change('rotate')
    expect(summarize(world, result).created).toEqual([EU])
    expect(world.hooks.at(-1)).toBe(`after-change ${EU}`)
  })

  test('although createUser got no answer', async () => {
    const world = await lostIn(EU)
    world.calls.at({ name: 'replicate' }, 'deny', 'always')
    world.calls.at({ name: 'createUser' }, 'drop-after')
    expect(summarize(world, await world.change('rotate')).created).toEqual([EU])
  })

  test('for each cluster, if all have lost it', async () => {
    const world = await lostIn(EU)
    world.hsms.deleteUser(USER, US)
    expect(summarize(world, await world.change('repair')).created).toEqual([US, EU])
  })
})

test('with CMU, a user that only the first HSM has lost is copied from the second', async () => {
  const world = await rotatedWorld(CMU)
  world.hsms.deleteUser(USER, world.hsms.in(US)[0]?.hsmId)
  expect(summarize(world, await world.change('rotate'))).toEqual({ ...COPIED, planned: ['copy'] })
})

test.each([
  [1, { outcome: 'done', ids: 1 }],
  ['always', { outcome: 'paused' }],
] as const)("with CMU, one HSM's lost user stops a rotation only at the second refusal of its copy (%s)", async (nth, expected) => {
  const world = await rotatedWorld(CMU)
  world.hsms.deleteUser(USER, world.hsms.in(US)[0]?.hsmId)
  world.calls.at({ name: 'replicate' }, 'deny', nth)
  expect(summarize(world, await world.change('rotate'))).toMatchObject(expected)
  expect(world.applicationsWork(US)).toBe(true)
})

test('with CMU, a copy to a cluster that never had the user is reported, but not as a creation', async () => {
  const world = new World(CMU)
  world.hsms.deleteUser(USER, EU)
  const result = await world.change('repair')
  expect(summarize(world, result)).toEqual({ ...COPIED, outcome: 'partial', created: [EU] })
  expect(result.findings[0]?.message.headline).toContain('copied')
})

describe('with CMU and a quorum, a user that one HSM has lost', () => {
  async function lostOnOneHsm(layout: Layout = { quorum: 2 }): Promise<World> {
    const world = await rotatedWorld({ ...CMU, ...layout })
    world.hsms.deleteUser(USER, world.hsms.in(EU)[1]?.hsmId)
    return world
  }

  test('is copied', async () => {
    const world = await lostOnOneHsm()
    const result = await world.change('repair')
    expect(summarize(world, result)).toEqual({ ...COPIED, planned: ['copy'] })
    expect((await world.run((family) => checkFamily(family))).state).toBe('ready')
  })

  test('is created if a copy needs more approvers than the family has', async () => {
    const world = await lostOnOneHsm({
      clusters: [US_CLUSTER, { ...EU_CLUSTER, cloningQuorum: 2 }],
    })
    const result = await world.change('repair')
    expect(summarize(world, result)).toMatchObject({ outcome: 'partial', ids: 2, works: true })
    expect(summarize(world, result).planned).toEqual(['create-without-keys'])
    expect(JSON.stringify(world.events)).toContain("couldn't copy a lost user")
  })

  test("isn't created only because an approver has failed to sign the copy", async () => {
    const world = await lostOnOneHsm()
    // The first approval is for the write that shows that the user is missing.
    world.calls.at(
      { name: 'requestApproval', region: EU },
      () => {
        const until = world.time.now() + 30 * 60_000
        world.signingMs = () => (world.time.now() < until ? 3_600_000 : 0)
      },
      2,
    )
    expect((await world.change('repair')).error?.code).toBe('APPROVAL_NEEDED')
    expect(world.calls.matching({ name: 'createUser' })).toEqual([])
  })

  test('is created if the copy is refused, and no command is done while it has two IDs', async () => {
    const world = await lostOnOneHsm()
    world.calls.at({ name: 'replicate' }, 'deny', 'always')
    const reported = { findings: [expect.objectContaining({ code: 'KEYS_MISSING', region: EU })] }
    for (const name of ['repair', 'rotate'] as const)
      expect(await world.change(name)).toMatchObject({ outcome: 'partial', ...reported })
    expect(world.applicationsWork(EU)).toBe(true)
    expect((await world.run((family) => checkFamily(family))).state).toBe('not-ready')
    expect(await failOverFromSource(world)).toMatchObject({
      outcome: 'partial',
      regions: [{ region: EU, works: true }],
    })
  })
})

describe('with CloudHSM CLI, a lost user', () => {
  const CLI: Layout = { ...CMU, utility: 'cloudhsm-cli' }

  test('is copied again if only some HSMs have taken the copy', async () => {
    const world = await lostIn(EU, CLI)
    world.calls.at({ name: 'replicate' }, 'partial')
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
  })

  test('is created if the utility is too old to copy', async () => {
    const world = await lostIn(EU, CLI)
    const tooOld = new LockstepError('UTILITY_FAILED', 'user replicate needs a newer version')
    using _ = jest.spyOn(MemorySession.prototype, 'replicate').mockRejectedValue(tooOld)
    expect(summarize(world, await world.change('repair'))).toMatchObject({ ids: 2, works: true })
  })

  test.each([
    ['never had it', 'create-without-keys', false],
    ['had it', 'copy-from-clone', true],
  ])('on a cluster with users of its own, that %s, gets %s', async (_, action, hadUser) => {
    const world = new World({ ...CLI, users: [USER, BATCH, 'own'] })
    world.settings = {
      ...world.settings,
      users: [
        { type: 'CU', name: USER },
        { type: 'CU', name: BATCH },
      ],
    }
    if (hadUser) await world.change('repair')
    world.hsms.deleteUser('own', US)
    world.hsms.deleteUser(USER, EU)
    world.calls.all.length = 0
    expect(summarize(world, await world.change('repair')).planned).toEqual([action])
    expect(world.calls.matching({ name: 'replicate' })).toHaveLength(Number(hadUser))
  })

  test("isn't copied along with another, if a user of the cluster's own may have its ID", async () => {
    const world = new World({ ...CLI, users: [USER, BATCH, 'own'] })
    const { settings } = world
    const [user, batch] = settings.users
    world.settings = { ...settings, users: [user] }
    await world.change('repair')
    world.settings = { ...settings, users: batch ? [user, batch] : [user] }
    world.hsms.deleteUser('own', US)
    for (const name of [USER, BATCH]) world.hsms.deleteUser(name, EU)
    await world.change('rotate')
    expect(world.calls.matching({ name: 'replicate' }).map((call) => call.user)).toEqual([USER])
  })
})

test('the first creation of a user that applications have never had is no finding', async () => {
  const world = new World({ ...CMU, secrets: 'empty', hooks: false })
  world.hsms.deleteUser(USER, US)
  expect(await world.change('rotate')).toMatchObject({ outcome: 'done', findings: [] })
})

describe('with CloudHSM CLI, a repair that brings the user back', () => {
  test("isn't done if only a clone has that user's keys", async () => {
    const world = await rotatedWorld({ clusters: [US_CLUSTER, EU_CLUSTER] })
    world.hsms.makeKey(US, 'signing')
    world.hsms.deleteUser(USER, EU)
    const { outcome, working, next } = await world.change('repair')
    expect({ outcome, working }).toEqual({ outcome: 'partial', working: [US] })
    expect(commandsIn(next)).toEqual([expect.stringContaining('keys sync')])
  })

  test("pauses if it can't list that user's keys", async () => {
    const world = await rotatedWorld({ clusters: [US_CLUSTER, EU_CLUSTER] })
    world.hsms.deleteUser(USER, EU)
    world.calls.at({ name: 'listKeys', region: EU }, 'drop-before')
    expect(await world.change('repair')).toMatchObject({ outcome: 'paused', working: [US] })
  })

  test('is done if the user has no keys anywhere', async () => {
    const world = await rotatedWorld({ clusters: [US_CLUSTER, EU_CLUSTER] })
    world.hsms.deleteUser(USER, EU)
    expect((await world.change('repair')).outcome).toBe('done')
  })
})

test.each([
  ['is new', ['create', 'create'], 0, [US, EU]],
  ['is lost on one cluster', ['copy-from-clone'], 0, [EU]],
  ['was used, and is lost everywhere', ['create-without-keys', 'create-without-keys'], 2, [US, EU]],
])('if the second alternating user %s, the plan says %j', async (_, planned, rotations, lacking) => {
  const world = new World({ ...CMU, utility: 'cloudhsm-cli', alternate: true })
  for (let count = 0; count < rotations; count++) await world.change('rotate')
  for (const region of lacking) world.hsms.deleteUser(BATCH, region)
  expect(summarize(world, await world.change('rotate')).planned).toEqual(planned)
})

test('a plan promises no copy from the only clone, if that has refused the admin', async () => {
  const world = await rotatedWorld(CMU)
  world.hsms.setPassword(ADMIN, new Secret('of-the-backup'), EU)
  await world.run((family) => checkFamily(family, { adminLogin: true }))
  await failOverFromSource(world)
  world.hsms.deleteUser(USER, US)
  expect(summarize(world, await failBack(world)).planned).toEqual(['create-without-keys'])
})

describe.each(
  UTILITIES,
)('with %s, applications that log in at once block no failover', (utility) => {
  test.each([
    ['createUser', []],
    ['replicate', [{ region: AP, hsms: 1 }]],
  ])('after %s', async (name, third) => {
    const clusters = [US_CLUSTER, { region: EU, hsms: 1 }, ...third]
    const world = await lostIn(EU, { utility, clusters, hooks: false })
    world.calls.onArrived = (call) => {
      if (call.name === name) world.applications.start(EU, world.published(EU))
    }
    expect((await failOverFromSource(world)).error).toBeNull()
    expect(world.state(EU)?.changing).toBeNull()
    expect(world.applicationsWork(EU)).toBe(true)
  })
})
