import { expect, test } from '@jest/globals'
import { renderResults } from '../../src/cli/views/command-result.js'
import { failoverView } from '../../src/cli/views/failover.js'
import { renderPlans } from '../../src/cli/views/plan.js'
import { failBack } from '../../src/dr/failback/failback.js'
import { failOver } from '../../src/dr/failover/failover.js'
import type { FailoverRequest } from '../../src/dr/failover/failover-request.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { resumeAll } from '../../src/rotation/rotate-all.js'
import { commandsIn, expectScreen, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { AP, EU, type Layout, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'

const NAMES = ['a', 'b', 'c']
const CLUSTERS = [US, EU, AP].map((region) => ({ region, hsms: 1 }))

/**
 * Creates and rotates three families: `a` and `b` have their standby in `EU`, and `c` in `AP`. For
 * each confirmation, `questions` gets the names of the families that it covers.
 */
async function rotatedFamilies(clusters = CLUSTERS, keys?: Layout['keys']) {
  const { world, run, open } = manyFamilies({ a: [0, 1], b: [0, 1], c: [0, 2] }, { clusters, keys })
  await run()
  const questions: string[][] = []
  function ask(plans: readonly Pick<PlanSummary, 'family'>[]): boolean {
    return questions.push(plans.map(({ family }) => family)) > 0
  }
  const request: Pick<FailoverRequest, 'confirm'> = {
    confirm: async (plans, starts = []) => ask([...plans, ...starts]),
  }
  function failOverAll(flags: Partial<FailoverRequest> = {}) {
    return world.run(async (worldFamily) =>
      failOver(await open(worldFamily, NAMES, skipping(US)), {
        ...request,
        lost: [US],
        all: true,
        ...flags,
      }),
    )
  }
  return { world, run, open, request, questions, failOverAll }
}

test("a failover asks one question, in the file's order, whichever family answers first", async () => {
  const { world, questions, failOverAll } = await rotatedFamilies()
  for (const name of NAMES) world.hsms.lock(name)
  world.calls.latencyMs = ({ secret }) => (secret === 'a' ? 3000 : 50)
  await failOverAll()
  expect(questions).toEqual([NAMES])
  expect(
    NAMES.map((name) => world.hsms.in(name === 'c' ? AP : EU)[0]?.hsm.findByName(name)?.locked),
  ).toEqual([false, false, false])
})

test('a no changes no family, and the table still says where each works', async () => {
  const { world, failOverAll } = await rotatedFamilies()
  world.hsms.lock('b', EU)
  world.calls.all.length = 0
  const results = await failOverAll({ confirm: async () => false })
  expect(world.calls.hsmWrites).toEqual([])
  expectScreen('failover-all.txt', renderResults(results, failoverView()))
})

test('no session is open while a person reads the plans of several families', async () => {
  const { world, failOverAll } = await rotatedFamilies()
  for (const name of NAMES) world.hsms.lock(name)
  const openSessions: unknown[] = []
  await failOverAll({
    confirm: async () => openSessions.push(world.processes.at(-1)?.sessions.size) > 0,
  })
  expect(openSessions).toEqual([0])
})

test('a family whose plan has changed since the question is asked about again', async () => {
  const { world, request, questions, failOverAll } = await rotatedFamilies()
  world.hsms.lock('a', EU)
  world.hsms.lock('c', AP)
  await failOverAll({
    confirm(plans) {
      if (questions.length === 0) world.hsms.add(world.settings.members[2]?.clusterId ?? '')
      return request.confirm(plans)
    },
  })
  expect(questions).toEqual([['a', 'c'], ['c']])
})

test('families that share a cold cluster start it once', async () => {
  const cold = CLUSTERS.map((cluster, index) => ({ ...cluster, hsms: index === 0 ? 1 : 0 }))
  const { world, questions, failOverAll } = await rotatedFamilies(
    cold,
    NAMES.map((owner) => ({ label: owner, owner })),
  )
  const results = await failOverAll({ start: [EU, AP] })
  expect(results).toMatchObject(NAMES.map(() => ({ outcome: 'done' })))
  expect(questions).toEqual([NAMES])
  expect(world.hsms.in(EU).length).toBe(2)
  expect(world.hsms.in(AP).length).toBe(2)
})

test("a failback copies each family's keys, and leaves one alone that isn't failed over", async () => {
  const { world, open, request, questions } = await rotatedFamilies()
  await world.run(async (worldFamily) =>
    failOver(await open(worldFamily, ['a', 'c']), { ...request, lost: [US] }),
  )
  world.hsms.makeKey(EU, 'of a', { owner: 'a' })
  world.hsms.makeKey(EU, 'of b', { owner: 'b' })
  world.hsms.makeKey(AP, 'of c', { owner: 'c' })
  const results = await world.run(async (worldFamily) =>
    failBack(await open(worldFamily, NAMES), { ...request, confirmKeys: async () => true }),
  )
  expect(results.map(({ outcome }) => outcome)).toEqual(['done', 'up-to-date', 'done'])
  expect(questions).toEqual([['a', 'c']])
  expect(world.hsms.labelsIn(US)).toEqual(['of a', 'of c'])
})

test('a resume of all families leaves out those that are up to date', async () => {
  const { world, run, open, request, questions } = await rotatedFamilies()
  await run({ skip: skipping(EU) }, ['a', 'b'])
  const results = await world.run(async (worldFamily) =>
    resumeAll(await open(worldFamily, NAMES), request),
  )
  expect(results.map(({ outcome }) => outcome)).toEqual(['done', 'done', 'up-to-date'])
  expect(questions).toEqual([['a', 'b']])
})

test("a resume of all families doesn't call a skipped Region up to date", async () => {
  const { world, open, request } = await rotatedFamilies()
  const results = await world.run(async (worldFamily) =>
    resumeAll(await open(worldFamily, NAMES, skipping(EU)), request),
  )
  expect(results.map(({ outcome }) => outcome)).toEqual(['partial', 'partial', 'up-to-date'])
  expect(results.flatMap(({ next }) => commandsIn(next)).slice(0, 1)).toEqual(['lockstep repair a'])
})

test('a resume of all families is blocked for the others while one is left stopped', async () => {
  const { world, run, open } = manyFamilies({ a: [0, 4], b: [0, 4] }, { hooks: true })
  await run()
  await run({ skip: skipping(EU) })
  world.calls.at({ name: 'after-change' }, 'deny', 'always')
  const results = await world.run(async (worldFamily) =>
    resumeAll(await open(worldFamily, ['a', 'b']), { confirm: world.confirm }),
  )
  expect(results.map(({ outcome }) => outcome)).toEqual(['paused', 'blocked'])
})

test("a failback doesn't end an outage that was declared again while a person read the plans", async () => {
  const { world, open, failOverAll } = await rotatedFamilies()
  await failOverAll()
  const confirm = () => world.time.wait(60_000).then(() => true)
  const failback = world.start(async (family) =>
    failBack(await open(family, NAMES), { all: true, confirm, confirmKeys: confirm }),
  )
  await world.time.pass(10_000)
  await failOverAll()
  expect((await failback.result()).map(({ error }) => error?.code)).toEqual(
    NAMES.map(() => 'IN_USE'),
  )
  expect(world.state(EU, 'a')?.outages.at(-1)?.ended).toBeNull()
})

test('the plan lists the HSMs of a shared cold cluster once', async () => {
  const clusters = CLUSTERS.map((cluster) => ({ ...cluster, hsms: cluster.region === US ? 1 : 0 }))
  const { failOverAll } = await rotatedFamilies(clusters)
  let shown = ''
  await failOverAll({
    start: [EU, AP],
    confirm: async (plans, starts = []) => {
      shown = textOf(renderPlans(plans, starts))
      return false
    },
  })
  expect(shown.match(/^ *\w .*(create 2 HSMs|the same HSMs as a)/gm)).toEqual([
    expect.stringMatching(/a .*create/),
    expect.stringMatching(/b .*the same/),
    expect.stringMatching(/c .*create/),
  ])
})
