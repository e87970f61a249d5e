import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import type { CommandResult } from '../../../src/family/results/command-result.js'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { commandsIn } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { AP, B, EU, type Layout, US, USER } from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, World } from '../../world/world.js'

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

function failOverFromSource(world: World) {
  return world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
}

describe('with CMU, a user that a whole cluster has lost is copied', () => {
  test.each([US, EU])('by a repair, which stops only %s', async (region) => {
    const world = await lostIn(region)
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
    expect(world.hooks).toEqual([`before-change ${region}`, `after-change ${region}`])
  })

  test.each([
    'rotate',
    'rollback',
  ] as const)('by %s, if a clone is in the same stage', async (name) => {
    const world = await lostIn(US, { settings: { stages: [[US, EU]] } })
    world.hsms.lock(USER, EU)
    expect(summarize(world, await world.change(name))).toEqual(COPIED)
  })

  test('to the source by a rotation without a secret', async () => {
    const world = await lostIn(US, { secrets: 'none' })
    expect(summarize(world, await world.change('rotate'))).toEqual(COPIED)
  })

  test.each([
    ['resume', EU],
    ['rollback', US],
  ] as const)('by the %s of a paused rotation, to %s', async (name, region) => {
    const world = await rotatedWorld(CMU)
    await world.change('rotate', { pauseBefore: EU })
    world.hsms.deleteUser(USER, region)
    expect(summarize(world, await world.change(name))).toEqual(COPIED)
  })

  test('by a failback, from a Region that it leaves alone', async () => {
    const world = await lostIn(US)
    await failOverFromSource(world)
    const result = await world.run((family) => failBackOne(family, { confirm: world.confirm }))
    expect(summarize(world, result)).toEqual(COPIED)
    expect(world.calls.hsmWrites.filter(({ region }) => region === EU)).toEqual([])
  })

  test('by a failover, from a clone in the same Region', async () => {
    const world = await lostIn(B, { clusters: [US_CLUSTER, EU_CLUSTER, EU_CLUSTER] })
    expect(summarize(world, await failOverFromSource(world))).toEqual(COPIED)
  })

  test('after a killed repair has marked its password as unknown', async () => {
    const world = await lostIn(EU)
    world.calls.at({ name: 'replicate' }, 'kill-before')
    await world.startChange('repair').stopped()
    expect(summarize(world, await world.change('repair', { takeOver: true }))).toEqual(COPIED)
  })

  test('from the clone that has accepted the password, and not from one that has another', async () => {
    const clusters = [US_CLUSTER, EU_CLUSTER, { region: AP, hsms: 2 }]
    const world = await lostIn(US, { clusters })
    const other = new Secret('set-by-hand')
    world.hsms.setPassword(USER, other, EU)
    let hasSpread = false
    world.calls.onArrived = () => {
      hasSpread ||= world.hsms.in(US).some(({ hsmId }) => world.hsms.accept(USER, other, hsmId))
    }
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
    expect(hasSpread).toBe(false)
  })

  test("from the clone's second HSM, if the first refuses the password", async () => {
    const world = await lostIn(US)
    world.hsms.setPassword(USER, new Secret('set-by-hand'), world.hsms.in(EU)[0]?.hsmId)
    expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
  })
})

describe('with CMU, a user that a whole cluster has lost is created and reported', () => {
  test.each([
    'rotate',
    'rollback',
  ] as const)('by %s, if no clone has that password yet', async (name) => {
    const world = await lostIn(EU)
    expect(summarize(world, await world.change(name))).toEqual(createdIn(EU, 'create-risking-keys'))
  })

  test('by a failover whose only clone is lost', async () => {
    const world = await lostIn(EU)
    expect(summarize(world, await failOverFromSource(world))).toEqual(createdIn(EU))
    expect(world.calls.matching({ region: US })).toEqual([])
  })

  test('if the clone is skipped', async () => {
    const world = await lostIn(EU)
    const result = await world.change('repair', { skip: skipping(US) })
    expect(summarize(world, result)).toEqual(createdIn(EU))
  })

  test('if the clone turns out to have another password', async () => {
    const world = await lostIn(US)
    world.hsms.setPassword(USER, new Secret('set-by-hand'), EU)
    expect(summarize(world, await world.change('repair'))).toEqual(createdIn(US, 'copy-from-clone'))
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

  test('if applications use it, but the state has never verified it', async () => {
    const world = new World(CMU)
    world.hsms.deleteUser(USER, EU)
    expect(summarize(world, await world.change('repair'))).toEqual(createdIn(EU))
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

test('the first creation of a user that applications have never had is no finding', async () => {
  const world = new World({ ...CMU, secrets: 'empty', hooks: false })
  world.hsms.deleteUser(USER, US)
  expect(await world.change('rotate')).toMatchObject({ outcome: 'done', findings: [] })
})

describe('with CloudHSM CLI, a repair that creates the user', () => {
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

test('a job leaves a lost user to a repair, which can still copy it', async () => {
  const everyMs = 86_400_000
  const world = await rotatedWorld({ ...CMU, settings: { everyMs } })
  await world.time.pass(everyMs)
  world.applications.stop(EU)
  world.hsms.deleteUser(USER, EU)
  const job = await world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
  expect(job.outcome).toBe('blocked')
  expect(commandsIn(job.next)).toEqual(['lockstep repair payments'])
  expect(summarize(world, await world.change('repair'))).toEqual(COPIED)
})

test.each([
  ['is new', ['create', 'create'], 0, [US, EU]],
  ['is lost on one cluster', ['create-without-keys'], 0, [EU]],
  ['was used, and is lost everywhere', ['create-without-keys', 'create-without-keys'], 2, [US, EU]],
])('if the second alternating user %s, the plan says %j', async (_, planned, rotations, lacking) => {
  const world = new World({ ...CMU, utility: 'cloudhsm-cli', alternate: true })
  for (let count = 0; count < rotations; count++) await world.change('rotate')
  for (const region of lacking) world.hsms.deleteUser(BATCH, region)
  expect(summarize(world, await world.change('rotate')).planned).toEqual(planned)
})
