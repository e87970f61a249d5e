import { type Call, type CallPattern, FAULTS, type Fault } from '../world/calls.js'
import { STATE } from '../world/layout.js'
import { RESPONSE_TIMEOUT_MS } from '../world/world.js'
import type { CommandLine } from './commands.js'
import type { Verdict } from './judge.js'
import { MISHAPS } from './mishaps.js'
import { recover } from './recovery.js'
import { Trial } from './trial.js'

/** Most stories are short, because those find as much in less time, and are easier to read. */
const SCENES = [1, 1, 1, 2, 2, 2, 3, 6]

/** They end before or after a stale read, a late command and a lease. */
const PAUSES_MS = [0, 1000, 6000, 6000, 30_000, 120_000, 20 * 60_000]

/** The calls at which trouble strikes, each with about how many of them a rotation makes. */
const MOMENTS: readonly (readonly [CallPattern, number])[] = [
  [{}, 100],
  [{ name: 'PutSecretValue' }, 15],
  [{ name: 'PutSecretValue', secret: STATE }, 10],
  [{ name: 'login' }, 10],
  [{ name: 'setPassword' }, 1],
  [{ name: 'setPassword' }, 3],
  [{ name: 'replicate' }, 3],
  [{ name: 'before-change' }, 1],
  [{ name: 'after-change' }, 1],
]

/** A story that has been played. `verdict` is null if it has kept all promises. */
export interface Story {
  readonly verdict: Verdict | null
  readonly lines: readonly string[]
}

/** Plays random commands and mishaps, and then recovers from them. A seed always gives the same story. */
export async function playStory(seed: number): Promise<Story> {
  const trial = new Trial(seed)
  const { world, random, judge, log } = trial
  if (random.chance(0.3)) await trial.start({ command: 'rotate', skip: [] }).process.stopped()
  for (let left = random.pick(SCENES); left > 0 && judge.verdict === null; left--) {
    await world.time.pass(random.pick(PAUSES_MS))
    if (random.chance(0.4)) random.pick(MISHAPS)(trial)
    if (random.chance(0.03)) await retryJob(trial)
    else if (random.chance(0.12)) await overtake(trial)
    else await runWithTrouble(trial)
  }
  if (judge.verdict === null) await recover(trial)
  return { verdict: judge.verdict, lines: log.lines }
}

/** Runs a command until it ends, is killed or is suspended. */
async function runWithTrouble(trial: Trial, line = randomCommand(trial)): Promise<void> {
  const { world, random } = trial
  const removals = Array.from({ length: random.pick([0, 1, 2, 2, 3, 4]) }, () => {
    const [pattern, count] = random.pick(MOMENTS)
    return world.calls.at(pattern, (call) => makeTrouble(trial, call), random.upTo(count))
  })
  await trial.start(line).process.stopped()
  for (const remove of removals) remove()
}

/** A rotation is frozen after its first write, and wakes up when another host has taken one Region. */
async function overtake(trial: Trial): Promise<void> {
  const { world, random, log } = trial
  const { process } = trial.start({ command: 'rotate', skip: [], takeOver: true })
  const { pid } = process
  const nth = random.upTo(random.pick([4, 30]))
  world.calls.at({ pid, name: 'setPassword' }, () => world.calls.at({ pid }, 'suspend', nth))
  await process.stopped()
  if (process.state !== 'suspended') return
  log.say(`run ${pid} is frozen`)
  await world.time.pass(random.pick(PAUSES_MS))
  const line = randomCommand(trial, random.pick(world.hsms.all).region)
  await runWithTrouble(trial, { ...line, takeOver: true })
  log.say(`run ${pid} wakes up`)
  await process.resume().stopped()
}

/** A scheduler repeats a job more often than it takes to lock a user, while a cluster may refuse writes. */
async function retryJob(trial: Trial): Promise<void> {
  const { world, random, judge } = trial
  const line = { ...randomCommand(trial), retry: false, takeOver: true }
  const { clusterId } = random.pick(world.settings.members)
  const remove = world.calls.at({ name: 'setPassword', clusterId }, 'deny', 'always')
  if (random.chance(0.3)) remove()
  for (let runs = 0; runs <= world.hsms.fleet.lockoutLimit && judge.verdict === null; runs++) {
    await trial.start(line).process.stopped()
    await world.time.pass(10_000)
  }
  remove()
}

function makeTrouble(trial: Trial, call: Call): void {
  const { random } = trial
  const trouble = random.pick(['fault', 'fault', 'fault', 'mishap', 'second host'])
  if (trouble === 'fault') injectFault(trial, call, random.pick(FAULTS))
  else if (trouble === 'mishap') random.pick(MISHAPS)(trial)
  else startSecondHost(trial, call)
}

/** The first host may be frozen meanwhile, and the second may reach only one Region. */
function startSecondHost(trial: Trial, call: Call): void {
  const { world, random } = trial
  if (random.chance(0.6)) injectFault(trial, call, 'suspend')
  const line = randomCommand(trial, random.chance(0.4) ? call.region : undefined)
  world.time.after(0, () => trial.start(line))
}

function injectFault({ world, random, log }: Trial, call: Call, fault: Fault): void {
  // A hook has no connection that could break while it goes on.
  if (call.regions && (fault === 'drop-late' || fault === 'unsure-late')) return
  call.fault = fault
  log.say(`    run ${call.pid}: ${fault} at ${log.formatCall(call)}`)
  world.calls.lateMs = random.pick([random.upTo(RESPONSE_TIMEOUT_MS), RESPONSE_TIMEOUT_MS - 1])
  if (fault !== 'suspend') return
  world.time.after(2000 + random.pick(PAUSES_MS), () => world.processes[call.pid - 1]?.resume())
}

function randomCommand(trial: Trial, onlyRegion?: string): CommandLine {
  const { world, random, judge } = trial
  const command = random.pick([
    ...(['rotate', 'rotate', 'rotate', 'rollback', 'repair', 'repair'] as const),
    ...(['check', 'failover', 'failover', 'failback'] as const),
  ])
  const skip = onlyRegion
    ? world.settings.regions.filter((region) => region !== onlyRegion)
    : randomSkips(trial, command)
  const line = { command, skip, retry: random.chance(0.1) }
  if (command === 'check') return line
  const isStaged = command === 'rotate' || command === 'repair'
  const source = world.settings.regions.find((region) => !line.skip.includes(region))
  const current = {
    user: random.pick(trial.servedUsers(source)),
    password: random.pick(judge.handMade),
  }
  return {
    ...line,
    takeOver: random.chance(0.65),
    wrongAdmin: random.chance(0.02),
    answersAfterMs: random.chance(0.15) ? random.pick(PAUSES_MS) : undefined,
    pauseBefore: isStaged && random.chance(0.1) ? random.pick(['canary', 'rollout']) : undefined,
    current: isStaged && random.chance(0.15) ? [current] : [],
  }
}

/** Operators mostly skip what doesn't answer, and sometimes what does, as in a split network. */
function randomSkips({ world, random }: Trial, command: CommandLine['command']): string[] {
  const { regions } = world.settings
  const skipped = regions.filter((region) =>
    random.chance(world.cloud.unreachable.has(region) ? 0.9 : 0.1),
  )
  if (command === 'failover' && skipped.length === 0) skipped.push(random.pick(regions))
  const hsms = world.hsms.all
    .filter(
      ({ region, clusterId }) => !skipped.includes(region) && world.hsms.in(clusterId).length > 1,
    )
    .filter(({ isReachable, state }) =>
      random.chance(isReachable && state === 'ACTIVE' ? 0.02 : 0.8),
    )
  return [...skipped, ...hsms.map(({ hsmId }) => hsmId)]
}
