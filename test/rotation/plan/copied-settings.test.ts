// Staging's clusters are clones of production's, in the same Regions, and its lockstep.yaml is a copy.

import { expect, test } from '@jest/globals'
import { renderError } from '../../../src/cli/views/errors.js'
import type { FamilySettings } from '../../../src/family/settings/settings.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import { errorOf } from '../../assertions/errors.js'
import { expectScreen } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import {
  A,
  B,
  C,
  EU,
  FIRST_PASSWORD,
  type Layout,
  STATE,
  settingsOf,
  US,
  USER,
} from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { World } from '../../world/world.js'

const PAIR = [US, EU].map((region) => ({ region, hsms: 1 }))
const UNLISTED_PAIR = PAIR.map((cluster) => ({ ...cluster, unlisted: true as const }))
const OWN_STATE = { state: { kind: 'secretsmanager', value: 'lockstep/staging' } } as const
const OWN_SECRET = { secret: 'hsm/staging' }

test.each([
  ['state and secret', {}],
  ['state', OWN_SECRET],
  ['secret', OWN_STATE],
])("a copy that has kept production's %s changes nothing, despite --yes", async (_, edits) => {
  const world = await withProduction()
  useStaging(world, edits)
  for (const name of ['rotate', 'repair'] as const)
    expect((await errorOf(world.change(name))).code).toBe('APPROVAL_NEEDED')
  expect(world.calls.matching({ name: 'PutSecretValue' })).toEqual([])
  expect(world.calls.hsmWrites).toEqual([])
})

test("the error names the setting and production's clusters", async () => {
  const world = await withProduction()
  useStaging(world)
  expectScreen('copied-settings.txt', renderError(await errorOf(world.change('rotate'))))
})

test("a copy doesn't rotate the admins in production's admin-state", async () => {
  const world = await withProduction({ secondAdmin: true })
  const rotate = () => world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
  await rotate()
  useStaging(world, { ...OWN_STATE, ...OWN_SECRET })
  expect((await errorOf(rotate())).code).toBe('APPROVAL_NEEDED')
})

test('a person answers once, and later changes need no terminal', async () => {
  const world = await withProduction()
  useStaging(world)
  expect((await world.change('rotate', { answersYes: true })).outcome).toBe('done')
  expect((await world.change('rotate')).outcome).toBe('done')
})

test('a copy with its own state and an empty secret asks nothing', async () => {
  const world = await withProduction()
  useStaging(world, { ...OWN_STATE, ...OWN_SECRET })
  expect((await world.change('rotate')).outcome).toBe('done')
})

test("a copy asks nothing once production's clusters have no HSMs", async () => {
  const world = await withProduction()
  for (const clusterId of [A, B]) world.hsms.remove(clusterId)
  useStaging(world)
  expect((await world.change('rotate')).outcome).toBe('done')
})

test('a family that replaces one of its clusters asks nothing', async () => {
  const world = await withProduction()
  const [source, standby = source] = world.settings.members
  world.settings = { ...world.settings, members: [{ ...source, clusterId: C }, standby] }
  expect((await world.change('repair')).outcome).toBe('done')
})

test('a family that replaces all its clusters asks nothing about clones that it never had', async () => {
  const world = await withProduction()
  world.cloud.write(
    US,
    STATE,
    (world.cloud.read(US, STATE) ?? '').replace(A, 'cluster-yyyyyyyyyyy'),
  )
  world.cloud.write(
    EU,
    STATE,
    (world.cloud.read(EU, STATE) ?? '').replace(B, 'cluster-zzzzzzzzzzz'),
  )
  useStaging(world)
  expect((await world.change('repair')).outcome).toBe('done')
})

test("a failover never asks, and its repair doesn't answer for later changes", async () => {
  const world = await withProduction()
  useStaging(world)
  world.hsms.lock(USER, C)
  const { outcome } = await world.run((family) =>
    failOverOne(family, { lost: [EU], confirm: world.confirm }),
  )
  expect(outcome).toBe('done')
  const failback = world.run((family) => failBackOne(family, { confirm: world.confirm }))
  expect((await errorOf(failback)).code).toBe('APPROVAL_NEEDED')
})

test("production's rotation in an outage doesn't answer for a copy that has failed over", async () => {
  const world = await withProduction()
  const failOver = () =>
    world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
  await failOver()
  await world.change('rotate', { skip: skipping(US) })
  useStaging(world)
  await failOver()
  const rotation = world.change('rotate', { skip: skipping(US) })
  expect((await errorOf(rotation)).code).toBe('APPROVAL_NEEDED')
  expect(world.hsms.accept(USER, world.published(EU)[0]?.password ?? FIRST_PASSWORD, B)).toBe(true)
})

test('a family whose clusters were all last verified in an outage asks nothing about newer clones', async () => {
  const world = await withProduction()
  const { confirm } = world
  for (const clusterId of [A, B]) world.hsms.lock(USER, clusterId)
  await world.run((family) => failOverOne(family, { lost: [EU], confirm }))
  await world.run((family) => failBackOne(family, { confirm }))
  expect((await world.change('rotate')).outcome).toBe('done')
})

test('a family that has rotated in an outage may then replace its lost cluster, which still runs', async () => {
  const world = await withProduction()
  const { confirm } = world
  await world.run((family) => failOverOne(family, { lost: [US], confirm }))
  await world.change('rotate', { skip: skipping(US) })
  const [source, standby = source] = world.settings.members
  world.settings = { ...world.settings, members: [{ ...source, clusterId: C }, standby] }
  await world.run((family) => failBackOne(family, { confirm }))
  expect(world.hsms.accept(USER, world.published(EU)[0]?.password ?? FIRST_PASSWORD, C)).toBe(true)
  expect(world.hsms.accept(USER, FIRST_PASSWORD, C)).toBe(false)
})

/** Returns a world in which production has stored its password, beside newer clones. */
async function withProduction(layout: Layout = {}): Promise<World> {
  const world = new World({ clusters: [...PAIR, ...UNLISTED_PAIR], ...layout })
  for (const clone of world.hsms.fleet.clusters.slice(PAIR.length))
    Object.assign(clone, { createdAt: world.time.now() / 1000 })
  expect((await world.change('repair')).outcome).toBe('done')
  return world
}

/** Replaces the clusters in lockstep.yaml with staging's, and makes these other edits. */
function useStaging(world: World, edits: Partial<FamilySettings> = {}): void {
  for (const region of [US, EU]) {
    for (const Name of [OWN_STATE.state.value, OWN_SECRET.secret])
      world.cloud.send(region, 'CreateSecret', { Name })
  }
  const { members } = settingsOf({ clusters: [...UNLISTED_PAIR, ...PAIR] })
  world.settings = { ...world.settings, members, ...edits }
  world.calls.all.length = 0
}
