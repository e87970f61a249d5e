import type { RegionName } from '../../src/common/ids.js'
import type { Member } from '../../src/family/settings.js'
import { type Call, type CallPattern, FAULTS, type Fault, isHook } from '../world/calls.js'
import { ADMIN_SECRET, ADMIN_STATE, STATE, US } from '../world/layout.js'
import { RESPONSE_TIMEOUT_MS } from '../world/world.js'
import { followAdvice } from './advice.js'
import type { CommandLine, Run } from './commands.js'
import { findLeak } from './leaks.js'
import { MISHAPS, makeKeys } from './mishaps.js'
import { endFaults, recover } from './recovery.js'
import { EVERY_MS } from './schedule.js'
import { MAX_CREATE_LAG_MS } from './starts.js'
import { Trial } from './trial.js'
import type { Verdict } from './verdict.js'

/** Most stories are short, because those find as much in less time, and are easier to read. */
const SCENES = [1, 1, 1, 2, 2, 2, 3, 6]

/** Pauses end before or after a stale read, a late command and a lease. */
const PAUSES_MS = [0, 1000, 6000, 6000, 30_000, 120_000, 20 * 60_000]

/** A job comes at once, after a lease has ended, just before a rotation is due, or after that. */
const JOB_PAUSES_MS = [0, 30 * 60_000, 30 * 60_000, 0.95 * EVERY_MS, EVERY_MS, 3 * EVERY_MS]

/** Signers answer at once, after a late command, around the end of a token, or after lockstep gives up. */
const SIGNING_MS = [0, 0, 0, 20_000, 200_000, 200_000, 583_000, 700_000, 3_600_000]

type Moments = readonly (readonly [CallPattern, number])[]

/** The calls at which trouble strikes, each with about how many of them a rotation makes. */
const MOMENTS: Moments = [
  [{}, 130],
  [{ name: 'PutSecretValue' }, 22],
  [{ name: 'PutSecretValue', secret: STATE }, 17],
  [{ name: 'login' }, 13],
  [{ name: 'setPassword' }, 1],
  [{ name: 'setPassword' }, 3],
  [{ name: 'replicate' }, 3],
  [{ name: 'before-change' }, 3],
  [{ name: 'after-change' }, 3],
]
const ADMIN_MOMENTS: Moments = [
  [{}, 150],
  [{ name: 'PutSecretValue', secret: ADMIN_STATE }, 20],
  [{ name: 'PutSecretValue', secret: ADMIN_SECRET }, 5],
  [{ name: 'login' }, 20],
  [{ name: 'setPassword' }, 3],
  [{ name: 'setPassword' }, 8],
  [{ name: 'createUser' }, 2],
]
const SYNC_MOMENTS: Moments = [
  [{}, 40],
  [{ name: 'login' }, 6],
  [{ name: 'listKeys' }, 5],
  [{ name: 'replicateKey' }, 1],
  [{ name: 'replicateKey' }, 2],
  [{ name: 'replicateKey' }, 3],
]
const START_MOMENTS: Moments = [
  [{ name: 'CreateHsm' }, 2],
  [{ name: 'CreateHsm' }, 2],
  [{ name: 'DescribeClusters' }, 4],
  [{ name: 'DescribeClusters' }, 25],
]
const SHARING_MOMENTS: Moments = [[{ name: 'shareKey' }, 2]]
const SIGNING_MOMENTS: Moments = [
  [{ name: 'requestApproval' }, 3],
  [{ name: 'sign' }, 3],
  [{ name: 'sign' }, 8],
  [{ name: 'approve' }, 3],
]

const OWN_MOMENTS: Partial<Record<CommandLine['command'], Moments>> = {
  admin: ADMIN_MOMENTS,
  sync: SYNC_MOMENTS,
}

/** A story that has been played. `verdict` is null if it has kept all promises. */
export interface Story {
  readonly verdict: Verdict | null
  readonly lines: readonly string[]
  /** The exceptions to promise 9 that it has needed. */
  readonly excused: readonly string[]
}

/** The two ways in which a person recovers from a story's trouble. */
const ENDINGS = { repair: recover, advice: followAdvice }

/** Plays a story with each of its endings, and stops at the first that breaks a promise. */
export async function playStory(seed: number): Promise<Story> {
  const first = await playWithEnding(seed, 'repair')
  return first.verdict === null ? playWithEnding(seed, 'advice') : first
}

/** Plays random commands and mishaps, and then recovers from them. A seed always gives the same story. */
async function playWithEnding(seed: number, ending: keyof typeof ENDINGS): Promise<Story> {
  const trial = new Trial(seed)
  const { world, random, judge, log } = trial
  const hasJobs = world.settings.everyMs !== undefined
  if (random.chance(hasJobs ? 0.9 : 0.3))
    await trial.start({ command: 'rotate', skip: [] }).process.stopped()
  if (hasJobs) await world.time.pass(EVERY_MS)
  if (random.chance(0.7)) world.signingMs = () => random.pick(SIGNING_MS)
  for (let left = random.pick(SCENES); left > 0 && judge.verdict === null; left--)
    await playScene(trial)
  if (judge.verdict === null) await endFaults(trial)
  if (judge.verdict === null) await ENDINGS[ending](trial)
  const leak = findLeak(world)
  if (leak !== null) judge.fail(7, leak)
  return { verdict: judge.verdict, lines: log.lines, excused: judge.restarts.excused }
}

async function playScene(trial: Trial): Promise<void> {
  const { world, random } = trial
  await world.time.pass(random.pick(PAUSES_MS))
  if (random.chance(0.4)) random.pick(MISHAPS)(trial)
  if (random.chance(0.25)) await makeAndSyncKeys(trial)
  if (trial.findStartable() && random.chance(0.15)) await startTwice(trial)
  if (random.chance(0.03)) await retryJob(trial)
  else if (random.chance(0.12)) await overtake(trial)
  else if (trial.layout.quorum && random.chance(0.25)) await overtakeSigning(trial)
  else await runWithTrouble(trial)
  if (random.chance(0.25)) await failOverAtOnce(trial)
  if (world.settings.everyMs) await runJobs(trial)
  else if (random.chance(0.15)) await failOverToCold(trial)
}

/** Runs a command until it ends, is killed or is suspended. */
async function runWithTrouble(trial: Trial, line = randomCommand(trial)): Promise<void> {
  const { world, layout, random } = trial
  const moments = [
    ...(OWN_MOMENTS[line.command] ?? MOMENTS),
    ...(line.start?.length ? START_MOMENTS : []),
    ...(layout.alternate && line.command === 'rotate' ? SHARING_MOMENTS : []),
    ...(layout.quorum || layout.mfa ? SIGNING_MOMENTS : []),
  ]
  const removals = Array.from({ length: random.pick([0, 1, 2, 2, 3, 4]) }, () => {
    const [pattern, count] = random.pick(moments)
    return world.calls.at(pattern, (call) => makeTrouble(trial, call), random.upTo(count))
  })
  if (layout.quorum && random.chance(0.15)) removals.push(breakSigners(trial))
  if (line.command === 'admin' && random.chance(0.15)) {
    trial.start({ command: random.pick(['rotate', 'repair']), skip: [], takeOver: true })
    await world.time.pass(random.upTo(3000))
  }
  if (line.command === 'sync' && random.chance(0.3))
    removals.push(
      world.calls.at({ name: 'replicateKey' }, (call) =>
        injectFault(trial, call, random.pick(['deny', 'partial'])),
      ),
    )
  await trial.start(line).process.stopped()
  for (const remove of removals) remove()
}

/** An outage has ended the last command, and the operator fails over. */
async function failOverAtOnce(trial: Trial): Promise<void> {
  const { world, random } = trial
  if (world.settings.regions.every((region) => !world.state(region)?.changing)) return
  await world.time.pass(random.pick(PAUSES_MS))
  await runWithTrouble(trial, { command: 'failover', skip: randomSkips(trial, 'failover') })
}

/** Applications make keys, perhaps in two Regions, and a person mostly copies them. */
async function makeAndSyncKeys(trial: Trial): Promise<void> {
  const { random } = trial
  for (let left = random.upTo(2); left > 0; left--) makeKeys(trial)
  if (trial.labels.length > 0 && random.chance(0.7)) await runWithTrouble(trial, randomSync(trial))
}

/** The start of a cold Region meets a fault as it asks for an HSM, and the operator soon runs it again. */
async function startTwice(trial: Trial): Promise<void> {
  const { world, random } = trial
  const { region } = trial.findStartable() as Member
  const line = { ...trial.failoverTo(region), start: [region] }
  const fault = random.pick([...FAULTS, 'kill-late', 'kill-late', 'drop-late'])
  const spoil = (call: Call) => injectFault(trial, call, fault)
  const remove = world.calls.at({ name: 'CreateHsm' }, spoil, random.upTo(2))
  await trial.start(line).process.stopped()
  remove()
  await world.time.pass(random.pick([0, 0, 1000, 30_000]))
  await runWithTrouble(trial, line)
}

/** Without `--start`, such a failover creates no HSM, and its next step has that flag. */
async function failOverToCold(trial: Trial): Promise<void> {
  const cold = trial.findStartable()
  if (cold === undefined) return
  await trial.world.time.pass(30_000)
  await trial.start(trial.failoverTo(cold.region)).process.stopped()
}

/** Half of all signatures fail or are wrong, until the returned function is called. */
function breakSigners(trial: Trial): () => void {
  const { world, random } = trial
  function spoil(call: Call): void {
    if (random.chance(0.5)) injectFault(trial, call, random.pick(['deny', 'partial']))
  }
  return world.calls.at({ name: 'sign' }, spoil, 'always')
}

/** Time passes until the next job. Each Region has a schedule, so a second one may overlap it. */
async function runJobs(trial: Trial): Promise<void> {
  const { world, random } = trial
  const job = { command: 'job', skip: [] } as const
  await world.time.pass(random.pick(JOB_PAUSES_MS))
  if (random.chance(0.3)) {
    trial.start(job)
    await world.time.pass(random.pick(PAUSES_MS))
  }
  const neighbor = random.chance(0.4) ? random.pick(['before', 'after']) : undefined
  await runWithTrouble(trial, { ...job, neighbor })
}

/** Another host takes over while a rotation waits for signatures, which then arrive all the same. */
async function overtakeSigning(trial: Trial): Promise<void> {
  const { world, random, log } = trial
  const { signingMs } = world
  let asked = 0
  const prompt = random.pick([0, 0, 3, 6])
  world.signingMs = () => (asked++ < prompt ? 0 : 400_000)
  const { process } = startRotation(trial)
  await world.time.passUntil(() => asked > prompt || process.state !== 'running')
  if (process.state === 'running') log.say(`run ${process.pid} waits for signatures`)
  world.signingMs = () => 0
  await runWithTrouble(trial, { ...randomCommand(trial), takeOver: true })
  await process.stopped()
  world.signingMs = signingMs
}

function startRotation(trial: Trial): Run {
  const isOfAdmins = trial.layout.secondAdmin && trial.random.chance(0.7)
  return trial.start({ command: isOfAdmins ? 'admin' : 'rotate', skip: [], takeOver: true })
}

/** A rotation is frozen after its first write, and wakes up when another host has taken one Region. */
async function overtake(trial: Trial): Promise<void> {
  const { world, random, log } = trial
  const { process } = startRotation(trial)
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
  const trouble = random.pick([
    'fault',
    'fault',
    'fault',
    'signal',
    'mishap',
    'mishap',
    'second host',
  ])
  if (trouble === 'fault') injectFault(trial, call, random.pick(FAULTS))
  else if (trouble === 'signal') signalSoon(trial, call)
  else if (trouble === 'mishap') random.pick(MISHAPS)(trial)
  else startSecondHost(trial, call)
}

/** The signal may come during this call, a later one, or a wait. */
function signalSoon({ world, random, log }: Trial, { pid }: Call): void {
  const isCtrlC = random.chance(0.6)
  world.time.after(random.upTo(random.pick([100, 3000, 60_000])), () => {
    const process = world.processes[pid - 1]
    if (process?.state !== 'running') return
    log.say(`run ${pid} gets ${isCtrlC ? 'Ctrl-C' : 'SIGHUP'}`)
    if (isCtrlC) process.interrupt()
    else process.hangUp()
  })
}

/** The first host may be frozen meanwhile, and the second may reach only one Region. */
function startSecondHost(trial: Trial, call: Call): void {
  const { world, random } = trial
  if (random.chance(0.6)) injectFault(trial, call, 'suspend')
  const syncs = trial.labels.length > 0 && random.chance(0.2)
  const line = syncs
    ? randomSync(trial)
    : randomCommand(trial, random.chance(0.4) ? call.region : undefined)
  world.time.after(0, () => trial.start(line))
}

function injectFault({ world, random, log }: Trial, call: Call, fault: Fault): void {
  // A hook has no connection that could break while it goes on.
  if (isHook(call) && (fault === 'drop-late' || fault === 'unsure-late')) return
  call.fault = fault
  log.say(`    run ${call.pid}: ${fault} at ${log.formatCall(call)}`)
  const limitMs = call.name === 'CreateHsm' ? MAX_CREATE_LAG_MS : RESPONSE_TIMEOUT_MS
  world.calls.lateMs = random.pick([random.upTo(limitMs), limitMs - 1])
  if (fault !== 'suspend') return
  world.time.after(2000 + random.pick(PAUSES_MS), () => world.processes[call.pid - 1]?.resume())
}

function randomCommand(trial: Trial, onlyRegion?: string): CommandLine {
  const { world, random, judge } = trial
  const command = randomName(trial)
  const skip = onlyRegion
    ? world.settings.regions.filter((region) => region !== onlyRegion)
    : randomSkips(trial, command)
  if (command === 'job') return { command, skip: [] }
  const line = { command, skip: command === 'admin' ? [] : skip, retry: random.chance(0.1) }
  if (command === 'check') return { ...line, ...randomCheckFlags(trial) }
  const isStaged = command === 'rotate' || command === 'repair'
  const included = world.settings.regions.filter((region) => !line.skip.includes(region))
  const current = {
    user: random.pick(trial.servedUsers(included[0])),
    password: random.pick(judge.handMade),
  }
  return {
    ...line,
    takeOver: random.chance(0.65),
    wrongAdmin: random.chance(command === 'admin' ? 0.08 : 0.02),
    answersAfterMs: random.chance(0.15) ? random.pick(PAUSES_MS) : undefined,
    pauseBefore: isStaged && random.chance(0.1) ? random.pick(world.settings.regions) : undefined,
    restart:
      command === 'repair' &&
      world.settings.hooks['after-change'] !== undefined &&
      random.chance(0.3),
    ...(command === 'failback' && { to: [random.pick(included) ?? US] }),
    start: randomStart(trial, line),
    current: isStaged && random.chance(0.15) ? [current] : [],
  }
}

function randomCheckFlags({ random, hasKeys }: Trial): Partial<CommandLine> {
  return { adminLogin: random.chance(0.3), keys: hasKeys && random.chance(0.5) }
}

function randomStart(trial: Trial, { command, skip }: CommandLine): RegionName[] {
  const cold = trial.findStartable()?.region
  if (command !== 'failover' || cold === undefined || skip.includes(cold)) return []
  return trial.random.chance(0.5) ? [cold] : []
}

function randomSync(trial: Trial): CommandLine {
  const { world, random } = trial
  const skip = randomSkips(trial, 'sync')
  const included = world.settings.regions.filter((region) => !skip.includes(region))
  return {
    command: 'sync',
    skip,
    ...(random.chance(0.8) && {
      from: random.pick([included, included, [random.pick(included) ?? US]]),
    }),
    to: random.chance(0.3) ? [random.pick(included) ?? US] : [],
    answersAfterMs: random.chance(0.3) ? random.pick(PAUSES_MS) : undefined,
  }
}

function randomName({ world, layout, random }: Trial): CommandLine['command'] {
  if (layout.secondAdmin && random.chance(0.55)) return 'admin'
  if (world.settings.everyMs && random.chance(0.45)) return 'job'
  return random.pick([
    ...(['rotate', 'rotate', 'rotate', 'rollback', 'repair', 'repair'] as const),
    ...(['check', 'failover', 'failover', 'failback'] as const),
  ])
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
