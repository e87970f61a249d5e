import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'
import { TEST_ALL } from '../harness/test-all.js'
import type { PlacedHsm } from '../world/hsms.js'
import { EU, KEY_MEMORY, STATE, US } from '../world/layout.js'
import { MAX_READ_LAG_MS, rotatedWorld } from '../world/world.js'
import { requireGoneKeysStep } from './deletions.js'
import { playScenario } from './play.js'
import { Scenario } from './scenario.js'
import { playUsersScenario } from './users.js'

const SCENARIOS = TEST_ALL ? 200 : 5
const USERS_SCENARIOS = TEST_ALL ? 1000 : 60

test(`${SCENARIOS} random scenarios keep the promises`, async () => {
  const allKeyEvents: string[] = []
  for (let seed = 1; seed <= SCENARIOS; seed++) {
    const { violation, lines, keyEvents } = await playScenario(seed)
    if (violation !== null) throw new Error([`Scenario ${seed}:`, ...lines].join('\n'))
    allKeyEvents.push(...keyEvents)
  }
  requireGoneKeysStep(SCENARIOS, allKeyEvents)
})

test(`in ${USERS_SCENARIOS} random scenarios, the steps of the users commands end, and lock nobody`, async () => {
  for (let seed = 1; seed <= USERS_SCENARIOS; seed++) {
    const { violation, lines } = await playUsersScenario(seed)
    if (violation !== null)
      throw new Error([`Scenario ${seed}: ${violation.reason}`, ...lines].join('\n'))
  }
})

test('the checker credits both of two failovers that write the same outage', async () => {
  const scenario = new Scenario(1)
  const { world, checker } = scenario
  await scenario.start({ command: 'rotate', skip: [] }).process.stopped()
  await world.time.pass(MAX_READ_LAG_MS + 1)
  // With the same latencies and clocks, both write the same bytes.
  world.calls.latencyMs = () => 50
  jest.spyOn(scenario.random, 'pick').mockReturnValue(0)
  const runs = [1, 2].map(() => scenario.start({ command: 'failover', skip: [US] }))
  for (const { process } of runs) expect(await process.result()).toMatchObject({ summary: 'done' })
  expect(checker.violation).toBeNull()
})

test.each([
  ['lacks a command of its run', []],
  ["has a command that its run doesn't send", ['user change-password', 'user replicate']],
])('the checker notices a plan that %s', async (_, commands) => {
  const scenario = new Scenario(1)
  scenario.editor.onPlan = (_line, { stages }) => {
    for (const region of stages.flat()) Object.assign(region, { commands })
  }
  await scenario.start({ command: 'rotate', skip: [] }).process.stopped()
  expect(scenario.checker.violation?.promise).toBe('of the plan')
})

test('the checker notices that a deleted key is copied back', async () => {
  const scenario = await scenarioWithRememberedKey()
  const { world } = scenario
  world.hsms.deleteKey('leaked', EU)
  scenario.checker.deletions.observe()
  // lockstep then knows of no earlier listing, and takes the key for a new one.
  const memory = { ...JSON.parse(world.cloud.read(EU, STATE, KEY_MEMORY) ?? ''), listings: [] }
  overwriteMemory(scenario, memory)
  await runSync(scenario)
  expect(scenario.checker.violation?.promise).toBe(11)
})

test('the checker notices that a key is held back which nobody has deleted', async () => {
  const scenario = await scenarioWithRememberedKey()
  const { world } = scenario
  const backup = new Map(world.hsms.in(EU)[0]?.hsm.keys)
  world.hsms.makeKey(US, 'new')
  await runSync(scenario)
  // lockstep then can't see that the cluster has only new HSMs, which come from a backup.
  const [{ clusterId }] = world.hsms.in(EU) as [PlacedHsm]
  const former = world.hsms.in(clusterId)
  const added = world.hsms.add(clusterId)
  added.hsm.replaceUsers(former[0]?.hsm.users ?? [])
  added.hsm.keys = backup
  for (const { hsmId } of former) world.hsms.remove(hsmId)
  const memory = JSON.parse(world.cloud.read(EU, STATE, KEY_MEMORY) ?? '')
  for (const listing of memory.listings) listing.hsms.push(added.hsmId)
  overwriteMemory(scenario, memory)
  await runSync(scenario)
  expect(scenario.checker.violation?.promise).toBe(12)
})

test('a seed gives the same scenario each time', async () => {
  for (const seed of TEST_ALL ? [1, 2, 3, 23] : [1])
    expect(await playScenario(seed)).toEqual(await playScenario(seed))
})

test("two worlds give their generations the same IDs, which break a history's ties", async () => {
  const [first, second] = [await rotatedWorld(), await rotatedWorld()].map((world) =>
    world.state(US)?.generations.map(({ id }) => id),
  )
  expect(new Set(first).size).toBe(2)
  expect(second).toEqual(first)
})

test('the README has a row for each exception that the checker makes, and for no other', () => {
  const folder = projectPath('test/scenarios')
  const code = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))
  const readme = readFileSync(join(folder, 'README.md'), 'utf8')
  const named = code.join().match(/(?<=Exception ")[\w-]+(?=": )/g)
  expect(new Set(readme.match(/(?<=^\| `)[\w-]+/gm))).toEqual(new Set(named))
})

/** Returns a scenario with CloudHSM CLI, in which every Region remembers the key `leaked`. */
async function scenarioWithRememberedKey(): Promise<Scenario> {
  const scenario = new Scenario(42)
  await scenario.start({ command: 'rotate', skip: [] }).process.stopped()
  scenario.world.hsms.makeKey(US, 'leaked')
  await runSync(scenario)
  return scenario
}

async function runSync(scenario: Scenario): Promise<void> {
  await scenario.world.time.pass(MAX_READ_LAG_MS + 1)
  await scenario.start({ command: 'sync', skip: [] }).process.stopped()
}

function overwriteMemory({ world }: Scenario, memory: object): void {
  const version = { SecretString: JSON.stringify(memory), VersionStages: [KEY_MEMORY] }
  world.cloud.send(EU, 'PutSecretValue', { SecretId: STATE, ...version })
}
