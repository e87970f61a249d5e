// A change never stops the only Region that has a user's keys.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { changeView } from '../../../src/cli/views/change-result.js'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { syncKeys } from '../../../src/key-sync/sync-keys.js'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { commandsIn, expectScreen } from '../../assertions/screens.js'
import { TWO_BY_TWO } from '../../dr/outage-steps.js'
import { AP, EU, type Layout, US, USER } from '../../world/layout.js'
import { asFamilies, failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const DAY_MS = 86_400_000
const BATCH = 'app_batch'

/** `BATCH` has a higher ID than `USER`, so that creating `USER` again gives it another one. */
const LAYOUT: Layout = {
  users: [USER, BATCH],
  keys: [{ label: 'signing', type: 'aes', owner: USER }],
  clusters: TWO_BY_TWO,
  hooks: true,
  settings: { everyMs: DAY_MS },
}

const STAGE_OF_EU = [`before-change ${EU}`, `after-change ${EU}`]

/** Returns a world in which a place has lost `USER`, and refuses every copy. */
async function mustCreateIn(place: string, layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ ...LAYOUT, ...layout })
  world.hsms.deleteUser(USER, place)
  world.calls.at({ name: 'replicate' }, 'deny', 'always')
  return world
}

async function runJob(world: World) {
  await world.time.pass(DAY_MS)
  return world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
}

function lastHsmOfStandby(world: World): string {
  return world.hsms.in(EU).at(-1)?.hsmId ?? ''
}

describe('a rotation pauses before it stops a working Region', () => {
  test.each([
    'cloudhsm-cli',
    'cmu',
  ] as const)('with %s, if it has had to create a user, and a resume goes on', async (utility) => {
    const world = await mustCreateIn(EU, { utility })
    const result = await world.change('rotate')
    expect(result).toMatchObject({
      outcome: 'paused',
      error: { code: 'KEYS_MISSING' },
      stopped: [],
    })
    expect(world.hooks).toEqual(STAGE_OF_EU)
    expectScreen(`rotate-keys-missing-${utility}.txt`, renderResults([result], changeView()))
    expect((await world.change('resume')).status.state).toBe('current')
  })

  test.each([
    ['on a standby, and has made a key since', EU, US],
    ['on the source', US, EU],
  ])('if the user is new %s, and the step gets its keys back', async (_, region, from) => {
    const world = await rotatedWorld(LAYOUT)
    // The step must not restore a key that someone has really deleted.
    for (const place of [US, EU]) world.hsms.makeKey(place, 'retired')
    await world.run(checkFamily)
    world.hsms.deleteKey('retired', region)
    await world.run(checkFamily)
    world.hsms.deleteUser(USER, region)
    world.calls.at({ name: 'replicate' }, 'deny', 'always')
    if (region === EU)
      world.calls.at({ name: 'after-change' }, () => world.hsms.makeKey(EU, 'session'))
    const { error, next } = await world.change('rotate')
    expect(error?.code).toBe('KEYS_MISSING')
    const [reference = ''] = world.hsms.in(from)[0]?.hsm.keys.keys() ?? []
    expect(commandsIn(next)).toEqual([
      `lockstep keys sync payments --from ${from} --restore ${reference}`,
    ])
    const request = {
      from: [from],
      to: [],
      dryRun: false,
      restore: [reference],
      confirm: async () => true,
    }
    const [sync] = await world.run(async (family) => syncKeys(await asFamilies(family), request))
    expect(sync).toMatchObject({
      keys: expect.arrayContaining([expect.objectContaining({ reference, result: 'copied' })]),
    })
    expect(world.hsms.labelsIn(region)).not.toContain('retired')
  })

  test('if it has copied the user to a cluster that has none of its keys', async () => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.deleteKey('signing', EU)
    world.hsms.deleteUser(USER, EU)
    expect((await world.change('rotate')).error?.code).toBe('KEYS_MISSING')
  })

  test.each([
    'cloudhsm-cli',
    'cmu',
  ] as const)('with %s, if it has created the user on one HSM, under another ID', async (utility) => {
    const world = await rotatedWorld({ ...LAYOUT, utility, quorum: 2 })
    world.hsms.deleteUser(USER, lastHsmOfStandby(world))
    world.calls.at({ name: 'replicate' }, 'deny', 'always')
    const { error, findings } = await world.change('rotate')
    expect(error?.code).toBe('KEYS_MISSING')
    expect(findings).toMatchObject([{ code: 'KEYS_MISSING', region: EU }])
    expect(world.hooks).toEqual(STAGE_OF_EU)
  })

  test('although the connections have broken during after-change', async () => {
    const world = await mustCreateIn(EU)
    world.calls.at({ name: 'after-change' }, () => world.processes.at(-1)?.dropConnections())
    expect((await world.change('rotate')).error?.code).toBe('KEYS_MISSING')
  })
})

describe('a rotation that has added a user reaches every Region', () => {
  test.each<[string, Layout]>([
    ['if the user has no keys', { keys: [] }],
    ['if the user has got its ID back', { users: [USER] }],
    ['if the HSMs find an owner by its name', { switches: { keyOwnerMatches: 'name' } }],
  ])('%s', async (_, layout) => {
    const world = await mustCreateIn(EU, layout)
    expect(await world.change('rotate')).toMatchObject({ outcome: 'done', findings: [] })
  })

  test('if one HSM has given the user its ID back', async () => {
    const world = await rotatedWorld({ ...LAYOUT, users: [USER] })
    world.hsms.deleteUser(USER, lastHsmOfStandby(world))
    expect(await world.change('rotate')).toMatchObject({ outcome: 'done', findings: [] })
  })

  test('if a copied user only lacks a key that was never synced', async () => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.makeKey(US, 'newer')
    world.hsms.deleteUser(USER, EU)
    expect(await world.change('rotate')).toMatchObject({ outcome: 'done', findings: [] })
  })
})

describe('no job stops the Region that has the keys', () => {
  test('after the pause', async () => {
    const world = await mustCreateIn(EU)
    expect((await runJob(world)).outcome).toBe('paused')
    expect((await runJob(world)).outcome).toBe('blocked')
    expect(world.hooks).toEqual(STAGE_OF_EU)
  })

  test('after the pause for a copied user', async () => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.deleteKey('signing', EU)
    world.hsms.deleteUser(USER, EU)
    expect((await runJob(world)).outcome).toBe('paused')
    expect((await runJob(world)).outcome).toBe('blocked')
  })

  test("after a job that couldn't compare them", async () => {
    const world = await mustCreateIn(EU)
    world.calls.at({ name: 'listKeys' }, 'drop-before')
    expect((await runJob(world)).error?.code).toBe('HSM_UNREACHABLE')
    expect((await runJob(world)).outcome).toBe('blocked')
  })
})

describe('the next job resumes after a hook has failed', () => {
  test.each([EU, US])('in %s, if the user was copied', async (region) => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.deleteUser(USER, EU)
    world.calls.failAfterChange(region)
    expect((await runJob(world)).outcome).toBe('paused')
    expect((await runJob(world)).outcome).toBe('done')
  })

  test('if the user was created, and had its keys', async () => {
    const clusters = [...TWO_BY_TWO, { region: AP, hsms: 1 }]
    const world = await mustCreateIn(EU, { users: [USER], clusters })
    world.calls.at({ name: 'before-change', region: US }, 'deny')
    expect((await runJob(world)).outcome).toBe('paused')
    expect((await runJob(world)).outcome).toBe('done')
  })
})

test('a failback that creates the user copies its keys, and goes on to the other Regions', async () => {
  const world = await mustCreateIn(US, { secrets: 'none', settings: { stages: [[US], [EU]] } })
  await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
  const result = await world.run((family) => failBackOne(family, { confirm: world.confirm }))
  expect(result).toMatchObject({ outcome: 'done', isOver: true })
  expect(world.hsms.hasKey(USER, US)).toBe(true)
})

describe('a user with two IDs keeps a command from being done', () => {
  test('after a copy that only some HSMs have taken, although it has no keys yet', async () => {
    const world = await rotatedWorld({ ...LAYOUT, keys: [] })
    world.hsms.deleteUser(USER, EU)
    world.calls.at({ name: 'replicate' }, 'partial', 'always')
    const { outcome, findings } = await world.change('repair')
    expect(new Set(world.hsms.in(EU).map(({ hsm }) => hsm.findByName(USER)?.id)).size).toBe(2)
    expect(outcome).toBe('partial')
    expect(findings).toMatchObject([{ code: 'USER_CREATED', region: EU }])
  })

  test('after a failover has created it on one HSM', async () => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.deleteUser(USER, lastHsmOfStandby(world))
    const result = await world.run((family) =>
      failOverOne(family, { lost: [US], confirm: world.confirm }),
    )
    expect(result.outcome).toBe('partial')
    expect(result.findings[0]).toMatchObject({ code: 'KEYS_MISSING', region: EU })
  })

  test.each([US, EU])('in a failback that writes nothing to %s', async (region) => {
    const world = await rotatedWorld({ ...LAYOUT, utility: 'cmu' })
    await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
    Object.assign(world.hsms.in(region)[1]?.hsm.findByName(USER) ?? {}, { id: 99 })
    const result = await world.run((family) => failBackOne(family, { confirm: world.confirm }))
    expect(world.calls.hsmWrites).toEqual([])
    expect(result.outcome).toBe('partial')
    expect(result.findings[0]).toMatchObject({ code: 'KEYS_MISSING', region })
  })
})
