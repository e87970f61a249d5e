import { expect, test } from '@jest/globals'
import { changeView } from '../../src/cli/views/change-result.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { describeNotes } from '../../src/cli/views/plan-notes.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { errorOf } from '../assertions/errors.js'
import { expectScreen } from '../assertions/screens.js'
import { AP, C, EU, type Layout, settingsOf, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import { rotatedWorld, World } from '../world/world.js'

const DAY_MS = 86_400_000
const LISTED = [US, EU].map((region) => ({ region, hsms: 1 }))
const CLONE = { region: US, hsms: 1 }

test.each<[string, Layout]>([
  ['beside the source', withClone()],
  ['with CMU', { ...withClone(), utility: 'cmu' }],
  ['with alternating users', { ...withClone(), alternate: true }],
  ['that shows no certificate', withClone({ certificate: 'absent' })],
  ['where the family has only backups', { ...withClone({ region: AP }), backupRegions: [AP] }],
])('a job begins no rotation after a clone was created %s', async (_, layout) => {
  const world = await dueWithNewClone(layout)
  expect(await runJob(world)).toMatchObject({
    outcome: 'blocked',
    reason: expect.stringContaining(C),
  })
  expect(world.acceptsPublished(US)).toBe(true)
})

test.each<[string, Layout]>([
  ['has no HSMs', withClone({ hsms: 0 })],
  ["is in none of the family's Regions", withClone({ region: AP })],
  ["can't be traced to the family", withClone({ certificate: 'absent', clonedFrom: undefined })],
])('a job rotates despite a new cluster that %s', async (_, layout) => {
  expect((await runJob(await dueWithNewClone(layout))).outcome).toBe('done')
})

test("a person's plan names the clone, and their rotation lifts the hold, but no repair does", async () => {
  const world = await dueWithNewClone(withClone())
  await world.change('repair')
  expectScreen('job-unlisted-clone.txt', renderResults([await runJob(world)], changeView()))
  const { plan } = await world.change('rotate')
  expect(describeNotes(plan?.notes ?? [])).toEqual([expect.stringContaining(`${US}/${C}`)])
  await world.time.pass(DAY_MS)
  expect((await runJob(world)).outcome).toBe('done')
})

test('a job rotates the clone too, once that is listed and repaired', async () => {
  const world = await dueWithNewClone(withClone())
  world.settings = settingsOf({ ...withClone(), clusters: [...LISTED, CLONE] })
  await world.change('repair')
  expect((await runJob(world)).outcome).toBe('done')
  expect(world.acceptsPublished(US)).toBe(true)
})

test("a clone of any age holds a job's first rotation back", async () => {
  expect((await runJob(new World(withClone()))).outcome).toBe('blocked')
})

test('a job resumes a stopped Region despite a new clone', async () => {
  const world = await rotatedWorld({ ...withClone(), hooks: true })
  await world.time.pass(DAY_MS)
  world.calls.at({ name: 'before-change', region: EU }, 'kill-after')
  await world.start((family) => rotateIfDue(family, { confirm: world.confirm })).stopped()
  await world.time.pass(DAY_MS)
  cloneNow(world)
  expect(world.applicationsWork(EU)).toBe(false)
  expect((await runJob(world)).outcome).toBe('done')
  expect(world.applicationsWork(EU)).toBe(true)
})

test("a job that can't look for clones in a Region with only backups fails", async () => {
  const world = await dueWithNewClone({ ...withClone({ region: AP }), backupRegions: [AP] })
  world.calls.at({ name: 'DescribeClusters', region: AP }, 'deny')
  expect((await errorOf(runJob(world))).code).toMatch(/^AWS_/)
})

test("a clone that one family lists holds back only the family that doesn't", async () => {
  const { world, run } = manyFamilies({ lacks: [0], lists: [0, 2] })
  await run({})
  await world.time.pass(DAY_MS)
  cloneNow(world)
  expect(await run({ due: true })).toMatchObject([
    { family: 'lacks', outcome: 'blocked' },
    { family: 'lists', outcome: 'done' },
  ])
})

/** Returns a layout that is due daily, and whose cluster `C` isn't listed. */
function withClone(clone: Partial<NonNullable<Layout['clusters']>[number]> = {}): Layout {
  return {
    clusters: [...LISTED, { ...CLONE, ...clone, unlisted: true }],
    settings: { everyMs: DAY_MS },
  }
}

async function dueWithNewClone(layout: Layout): Promise<World> {
  const world = await rotatedWorld(layout)
  await world.time.pass(DAY_MS)
  cloneNow(world)
  return world
}

/** Makes `C` look as if it had just been created from a fresh backup of the source. */
function cloneNow(world: World): void {
  Object.assign(world.hsms.fleet.clusters[2] ?? {}, { createdAt: world.time.now() / 1000 })
  for (const { user, password } of world.published(US))
    world.hsms.setPassword(user.name, password, C)
}

function runJob(world: World) {
  return world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
}
