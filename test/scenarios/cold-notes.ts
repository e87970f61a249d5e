// Ends a scenario with a drill, after which the cold cluster goes cold again. It then checks that a note
// about that cluster's keys is true, by starting the cluster.

import { checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import { catchExpected, LockstepError } from '../../src/core/errors/errors.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import type { ListedKey } from '../../src/simulator/hsm/key.js'
import { runFailback, runFailover, sync, warningsOf } from '../family/keys/key-steps.js'
import { KEY_MEMORY } from '../world/layout.js'
import { MAX_READ_LAG_MS, type World } from '../world/world.js'
import { Random } from './random.js'
import type { Scenario } from './scenario.js'

const HOUR_MS = 3_600_000

/** How many checks a person runs before giving up on going cold. */
const MAX_CHECKS = 3

/** A cold cluster's part of a scenario, with a random stream of its own. */
interface ColdStory {
  readonly scenario: Scenario
  readonly cluster: ClusterSettings
  readonly random: Random
}

/**
 * Plays that ending if the family has a cold cluster and lists keys. The other checkers don't see it.
 * @returns a word for how it has ended, for the statistics
 */
export async function playColdNotes(scenario: Scenario, seed: number): Promise<string[]> {
  const { world, log } = scenario
  const cluster = world.settings.members.find(({ role }) => role === 'cold')
  if (cluster === undefined || !scenario.hasKeys || scenario.checker.violation) return []
  const story = { scenario, cluster, random: new Random(`cold notes of ${seed}`) }
  world.calls.onArrived = (call) => log.addCall(call)
  world.cloud.onHsmChanged = () => {}
  await drillWithChanges(story)
  if (!(await checkBeforeGoingCold(story))) return ['cold cluster not listed']
  log.add(`${cluster.clusterId} goes cold`)
  world.hsms.goCold(cluster.clusterId, world.time.now())
  await changeKeys(story)
  return [compareWithStart(story, await check(world))]
}

/** Starts the cluster, and changes keys before and after the failback. Some writes of the memory fail. */
async function drillWithChanges(story: ColdStory): Promise<void> {
  const { scenario, cluster, random } = story
  const { world } = scenario
  const { region } = world.settings.members[0]
  const pattern = { name: 'PutSecretValue', label: KEY_MEMORY } as const
  const faults = Array.from({ length: random.pick([0, 0, 1, 3]) }, () =>
    world.calls.at(pattern, 'deny', random.upTo(12)),
  )
  if (cluster.region === region) world.hsms.add(cluster.clusterId)
  else await catchExpected(runFailover(world, { lost: [region], start: [cluster.region] }))
  if (random.chance(0.3)) await changeKeys(story)
  await catchExpected(runFailback(world, { yes: false, confirmKeys: async () => true }))
  await catchExpected(world.change('repair'))
  await changeKeys(story)
  for (const remove of faults) remove()
}

/** Makes and deletes keys on the running clusters, with syncs and checks that use up the memory's writes. */
async function changeKeys({ scenario, random }: ColdStory): Promise<void> {
  const { world, log, keyLabels } = scenario
  for (let count = random.pick([1, 2, 3, 9]); count > 0; count--) {
    const { clusterId, region } = random.pick(world.hsms.all)
    const label = `late-${keyLabels.length}`
    const retired = random.pick([...keyLabels, label])
    const sharedWith = world.settings.users.map(({ name }) => name)
    const owner = random.pick(scenario.publishedUsers(region)).name
    keyLabels.push(label)
    log.add(`${owner} makes ${label} on ${clusterId}`)
    world.hsms.makeKey(clusterId, label, {
      owner,
      isPair: random.chance(0.3),
      sharedWith: sharedWith.filter((name) => name !== owner),
    })
    if (random.chance(0.3)) {
      const place = random.pick([clusterId, undefined, undefined])
      log.add(`a person deletes ${retired} on ${place ?? 'every cluster'}`)
      world.hsms.deleteKey(retired, place)
    }
    const from = [...new Set(world.hsms.all.map((hsm) => hsm.region))]
    if (random.chance(0.7)) await catchExpected(sync(world, { from, yes: false }))
    if (random.chance(0.5)) await check(world)
  }
}

/** Runs the check of "Go cold again", and again if it says so. Tells whether it has listed the cluster in the end. */
async function checkBeforeGoingCold({ scenario: { world }, cluster }: ColdStory): Promise<boolean> {
  for (let count = 0; count < MAX_CHECKS; count++) {
    const result = await check(world)
    const pid = world.processes.length
    const listings = world.calls.matching({ pid, name: 'listKeys', clusterId: cluster.clusterId })
    if (result?.outage !== null || listings.length < world.settings.users.length) return false
    if (!warningsOf(world).some((warning) => warning.includes('before you go cold'))) return true
    await world.time.pass(HOUR_MS)
  }
  return false
}

/** Starts the cluster, and compares its keys with what a check has said of them. */
function compareWithStart({ scenario, cluster }: ColdStory, result: FamilyCheck | null): string {
  const { world, checker } = scenario
  const notes = (result?.findings ?? [])
    .filter(({ code }) => code === 'COLD_BEHIND')
    .map(({ message }) => String(message))
    .filter((note) => note.includes(cluster.clusterId))
  const started = [...world.hsms.add(cluster.clusterId).hsm.keys.values()]
  const named = notes.flatMap((note) => note.match(/0x[\da-f]{16}/g) ?? [])
  for (const reference of named) {
    if (started.some((key) => key.reference === reference))
      checker.fail('of the command', `a check says that ${cluster.clusterId} lacks ${reference}`)
  }
  const deletedCount = Number(/had (\d+) deleted/.exec(notes.join())?.[1] ?? 0)
  const source = world.hsms.in(world.settings.members[0].clusterId)
  const isGone = ({ reference }: ListedKey) => source.every(({ hsm }) => !hsm.keys.has(reference))
  if (deletedCount > started.filter(isGone).length)
    checker.fail(
      'of the command',
      `a check says that ${cluster.clusterId} has ${deletedCount} deleted keys`,
    )
  return named.length + deletedCount > 0 ? 'cold note was true' : 'no cold note'
}

/** Runs a check once every read shows the earlier writes. Returns null if it throws. */
async function check(world: World): Promise<FamilyCheck | null> {
  await world.time.pass(MAX_READ_LAG_MS + 1)
  const result = await catchExpected(world.run((family) => checkFamily(family)))
  return result instanceof LockstepError ? null : result
}
