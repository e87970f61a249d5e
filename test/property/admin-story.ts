import type { UtilityName } from '../../src/clusters/choose-utility.js'
import type { Cluster } from '../world/fleet.js'
import { CALL_FAULTS, HSM_FAULTS, PROCESS_FAULTS } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { World } from '../world/world.js'
import { AdminJudge } from './admin-judge.js'
import { Random } from './story.js'

// One command here has several rotations, so these stories have a judge of their own.

const FLEETS = [
  [2, 1],
  [1, 2],
  [2, 2],
  [1, 1, 1],
  [2, 1, 2],
]

const COMMANDS = [
  ...['admin', 'admin', 'admin', 'admin', 'repair', 'repair', 'repair --skip eu-west-1'],
  ...['end-admin --skip eu-west-1', 'end-admin --skip us-east-1'],
  ...['start', 'start --due', 'resume', 'rollback', 'check --admin-login'],
]

/** Calls, and roughly how many of each a command makes at most. */
const CALLS = Object.entries({
  '': 250,
  login: 12,
  setPassword: 6,
  'setPassword admin': 2,
  'setPassword admin2': 2,
  createUser: 2,
  'store.put': 10,
  'store.state': 6,
  'store.promote': 2,
})

const FAULTS = [...PROCESS_FAULTS, ...CALL_FAULTS, ...HSM_FAULTS]

/**
 * Runs random commands and faults in a family with two admins, and then follows the advice.
 * @throws {Error} with the story's trace, if lockstep breaks a promise
 */
export const runAdminStory = async (utility: UtilityName, seed: number): Promise<void> => {
  const random = new Random(seed)
  const cold = random.pick([{}, { cold: 'empty' }, { cold: 'running' }] as const)
  const quorum = random.oneIn(8) ? 2 : 0
  const world = new World({ utility, admins: true, clusters: random.pick(FLEETS), quorum, ...cold })
  world.latency = () => 20 + random.below(200)
  world.lateness = () => random.below(RESPONSE_TIMEOUT_MS)
  if (random.oneIn(4)) world.wording = () => ({ kind: 'failed', text: 'nonsense' })
  const judge = new AdminJudge(world)
  try {
    for (let turns = 2 + random.below(7); turns > 0; turns--) await takeTurn(world, random)
    if (random.oneIn(3)) await loseRegion(world, random, judge)
    await judge.recover()
    // This throws the bug of any process.
    for (const process of world.processes) void process.refusal
  } catch (error) {
    judge.violations.add(String((error as Error).stack))
  }
  if (judge.violations.size === 0) return
  const again = `npm run soak -- --admins --utility ${utility} --seed ${seed} --cases 1`
  throw new Error([world.trace(), ...judge.violations, again].join('\n'))
}

const changeWorld = async (world: World, random: Random): Promise<void> => {
  world.clearFaults()
  await world.time.pass(random.pick([0, 1000, 30 * 3_600_000]))
  for (const cluster of world.clusters) {
    if (!random.oneIn(4)) cluster.recover()
    if (cluster.mayBeCold && random.oneIn(3)) startOrEmpty(world, cluster)
  }
  for (const [at, count] of random.times([0, 1, 1, 2], () => random.pick(CALLS))) {
    const lost = random.pick(world.clusters)
    const lose = () => {
      world.note(`${lost.region} is lost`)
      lost.loseRegion()
    }
    const what = random.oneIn(6) ? lose : random.pick(FAULTS)
    world.at(at, what, { nth: 1 + random.below(count), times: what === 'partial' ? 3 : 1 })
  }
}

const takeTurn = async (world: World, random: Random, commands = COMMANDS): Promise<void> => {
  await changeWorld(world, random)
  if (random.oneIn(3)) for (const process of world.processes) process.wake()
  const process = await random.pick([world.A, world.B]).run(random.pick(commands))
  if (process.state === 'ended' && !process.commandLine.startsWith('check'))
    world.note(`${process.outcome} ${process.codes}`)
}

/** A Region is lost during a command. The failback may be begun, and is left to the judge. */
const loseRegion = async (world: World, random: Random, judge: AdminJudge): Promise<void> => {
  const lost = random.pick(world.clusters)
  const failover = `failover --lost ${lost.region}`
  await changeWorld(world, random)
  world.note(`${lost.region} will be lost`)
  world.at('setPassword', () => lost.loseRegion(), { nth: 1 + random.below(5) })
  await world.A.run(random.pick(['admin', 'admin', 'repair', 'start']))
  for (let turns = random.below(3); turns > 0; turns--) await takeTurn(world, random, [failover])
  await judge.failOver(lost)
  const meanwhile = ['admin', 'start', 'start --due', 'repair', 'check --admin-login', failover]
  for (let turns = random.below(5); turns > 0; turns--)
    await takeTurn(world, random, [...meanwhile, 'failback', 'failback'])
}

const startOrEmpty = (world: World, cluster: Cluster): void => {
  world.note(`${cluster.id} is ${cluster.isCold ? 'started' : 'emptied'}`)
  if (!cluster.isCold) cluster.empty()
  else {
    cluster.start()
    cluster.add()
  }
}
