import { LockstepError } from '../../src/core/errors/errors.js'
import type { ClusterId, RegionName } from '../../src/core/ids.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import { CURRENT } from '../../src/simulator/aws/secret-versions.js'
import { stepText } from '../assertions/screens.js'
import { type Call, type CallPattern, FAULTS, type Fault, isHook } from '../world/calls.js'
import { ADMIN_SECRET, ADMIN_STATE, KEY_MEMORY, STATE, US } from '../world/layout.js'
import { RESPONSE_TIMEOUT_MS } from '../world/world.js'
import { playColdNotes } from './cold-notes.js'
import { MAX_CREATE_LAG_MS } from './cold-start-checker.js'
import { type CommandLine, LISTING_COMMANDS, type StartedCommand } from './commands.js'
import { playDeletion } from './deletions.js'
import type { SettingsEdit } from './edits.js'
import { degradeRegion, disturbAws, disturbWorld, makeKeys } from './faults.js'
import { findLeak } from './leaks.js'
import { followNextSteps } from './next-steps.js'
import { coldClustersIn, endFaults, recover } from './recovery.js'
import { Scenario } from './scenario.js'
import { EVERY_MS } from './schedule-checker.js'
import { checkSummary, playYear } from './summary-checker.js'
import type { Violation } from './violation.js'

/**
 * The choices for a scenario's number of rounds. Most scenarios are short, because those find as
 * much in less time, and are easier to read.
 */
const ROUND_COUNTS = [1, 1, 1, 2, 2, 2, 3, 6]

/**
 * The choices for a pause. They end before or after a stale read, an in-flight write and a lease.
 */
const PAUSES_MS = [0, 1000, 6000, 6000, 30_000, 120_000, 20 * 60_000]

/**
 * The choices for the time until the next job. A job comes at once, after a lease has ended, just
 * before a rotation is due, or after that.
 */
const JOB_PAUSES_MS = [0, 30 * 60_000, 30 * 60_000, 0.95 * EVERY_MS, EVERY_MS, 3 * EVERY_MS]

/**
 * The choices for a signer's delay. Signers answer at once, after an in-flight write, around the
 * end of a token, or after lockstep gives up.
 */
const SIGNING_MS = [0, 0, 0, 20_000, 200_000, 200_000, 583_000, 700_000, 3_600_000]

/** The calls at which a fault may be injected, each with about how often a command makes it. */
type FaultPoints = readonly (readonly [CallPattern, number])[]

/** The fault points of a rotation, and of each command that has no list of its own. */
const DEFAULT_FAULT_POINTS: FaultPoints = [
  [{}, 130],
  [{ name: 'PutSecretValue' }, 22],
  [{ name: 'PutSecretValue', secret: STATE, label: CURRENT }, 17],
  [{ name: 'login' }, 13],
  [{ name: 'setPassword' }, 1],
  [{ name: 'setPassword' }, 3],
  [{ name: 'replicate' }, 3],
  [{ name: 'before-change' }, 3],
  [{ name: 'after-change' }, 3],
]
const ADMIN_FAULT_POINTS: FaultPoints = [
  [{}, 150],
  [{ name: 'PutSecretValue', secret: ADMIN_STATE }, 20],
  [{ name: 'PutSecretValue', secret: ADMIN_SECRET }, 5],
  [{ name: 'login' }, 20],
  [{ name: 'setPassword' }, 3],
  [{ name: 'setPassword' }, 8],
  [{ name: 'createUser' }, 2],
]
const SYNC_FAULT_POINTS: FaultPoints = [
  [{}, 40],
  [{ name: 'login' }, 6],
  [{ name: 'listKeys' }, 5],
  [{ name: 'replicateKey' }, 1],
  [{ name: 'replicateKey' }, 2],
  [{ name: 'replicateKey' }, 3],
]
const FAILBACK_FAULT_POINTS: FaultPoints = [
  [{}, 80],
  [{ name: 'PutSecretValue', secret: STATE, label: CURRENT }, 12],
  [{ name: 'PutSecretValue', secret: STATE, label: CURRENT }, 8],
  [{ name: 'login' }, 10],
  [{ name: 'setPassword' }, 1],
  [{ name: 'listKeys' }, 6],
  [{ name: 'replicateKey' }, 2],
  [{ name: 'after-change' }, 1],
]
const START_FAULT_POINTS: FaultPoints = [
  [{ name: 'CreateHsm' }, 2],
  [{ name: 'CreateHsm' }, 2],
  [{ name: 'DescribeClusters' }, 4],
  [{ name: 'DescribeClusters' }, 25],
]
const MEMORY_FAULT_POINTS: FaultPoints = [
  [{ name: 'GetSecretValue', label: KEY_MEMORY }, 5],
  [{ name: 'PutSecretValue', label: KEY_MEMORY }, 3],
]
const SHARING_FAULT_POINTS: FaultPoints = [[{ name: 'shareKey' }, 2]]
const SIGNING_FAULT_POINTS: FaultPoints = [
  [{ name: 'requestApproval' }, 3],
  [{ name: 'sign' }, 3],
  [{ name: 'sign' }, 8],
  [{ name: 'approve' }, 3],
]

const FAULT_POINTS_BY_COMMAND: Partial<Record<CommandLine['command'], FaultPoints>> = {
  admin: ADMIN_FAULT_POINTS,
  sync: SYNC_FAULT_POINTS,
  failback: FAILBACK_FAULT_POINTS,
}

/** A scenario that has been played. `violation` is null if it has kept all promises. */
export interface PlayedScenario {
  readonly violation: Violation | null
  readonly lines: readonly string[]
  /** The exceptions to promise 9 that it has needed. */
  readonly usedExceptions: readonly string[]
  /** The edits of lockstep.yaml that it has made. */
  readonly edits: readonly SettingsEdit[]
  /** What has become of its deleted keys, and of its cold cluster's note. */
  readonly keyEvents: readonly string[]
  /** For each run that has changed something, whether the history lists it, or why not. */
  readonly historyEvents: readonly string[]
  /** The verdicts of the history's summary that were compared with the HSMs. */
  readonly summaryEvents: readonly string[]
}

/** The two ways in which a person recovers from a scenario's trouble. */
const RECOVERIES = { repair: recover, advice: followNextSteps }

/**
 * Plays a seed's scenario once with each of the `RECOVERIES`. Returns the first play that breaks a
 * promise, or else the last.
 */
export async function playScenario(seed: number): Promise<PlayedScenario> {
  const first = await playWithRecovery(seed, 'repair')
  if (first.violation !== null) return first
  const second = await playWithRecovery(seed, 'advice')
  return { ...second, summaryEvents: [...first.summaryEvents, ...second.summaryEvents] }
}

/**
 * Plays random commands and faults, and then recovers from them. A seed always gives the same
 * scenario.
 */
async function playWithRecovery(
  seed: number,
  recovery: keyof typeof RECOVERIES,
): Promise<PlayedScenario> {
  const scenario = new Scenario(seed)
  const { world, random, checker, editor, deletions, log } = scenario
  const hasJobs = world.settings.everyMs !== undefined
  if (random.chance(hasJobs ? 0.9 : 0.3) || editor.pending.length > 0 || deletions.isPlanned)
    await scenario.start({ command: 'rotate', skip: [] }).process.stopped()
  if (hasJobs) await world.time.pass(EVERY_MS)
  if (random.chance(0.7)) world.signingMs = () => random.pick(SIGNING_MS)
  for (let rounds = random.pick(ROUND_COUNTS); rounds > 0 && checker.violation === null; rounds--)
    await playRound(scenario)
  if (checker.violation === null) await perhapsEditSettings(scenario)
  if (checker.violation === null) await endFaults(scenario)
  if (checker.violation === null) await RECOVERIES[recovery](scenario)
  if (checker.violation === null) await checker.done.runChecks()
  const runs = checker.violation === null ? await scenario.history.compare(scenario.runs) : []
  const leak = findLeak(world, runs)
  if (leak !== null) checker.fail(7, leak)
  const { summaryEvents, coldEvents } = await playEnding(scenario, seed, recovery)
  return {
    violation: checker.violation,
    lines: log.lines,
    usedExceptions: checker.restarts.usedExceptions,
    edits: editor.made,
    keyEvents: [...checker.deletions.events, ...coldEvents],
    historyEvents: scenario.history.events,
    summaryEvents,
  }
}

/** Checks the history's summary, and then plays one of two endings, which the other checkers don't see. */
async function playEnding(
  scenario: Scenario,
  seed: number,
  recovery: keyof typeof RECOVERIES,
): Promise<{ summaryEvents: string[]; coldEvents: string[] }> {
  const summaryEvents = await checkSummary(scenario)
  if (recovery === 'advice')
    return { summaryEvents, coldEvents: await playColdNotes(scenario, seed) }
  return { summaryEvents: [...summaryEvents, ...(await playYear(scenario, seed))], coldEvents: [] }
}

/** Plays one round: a pause, perhaps an edit or a change to the world, and some commands with faults. */
async function playRound(scenario: Scenario): Promise<void> {
  const { world, random } = scenario
  await world.time.pass(random.pick(PAUSES_MS))
  await perhapsEditSettings(scenario)
  await playDeletion(scenario, runWithFaults)
  if (random.chance(0.4)) disturbWorld(scenario)
  await perhapsLoseUser(scenario)
  if (random.chance(0.25)) await makeAndSyncKeys(scenario)
  if (scenario.findStartableCluster() && random.chance(0.15)) await startTwice(scenario)
  if (random.chance(world.settings.everyMs ? 0.4 : 0.15)) await playOutage(scenario)
  else if (random.chance(0.03)) await retryJob(scenario)
  else if (random.chance(0.12)) await takeOverSuspendedRun(scenario)
  else if (scenario.layout.quorum && random.chance(0.25)) await takeOverWhileSigning(scenario)
  else await runWithFaults(scenario)
  if (random.chance(0.25)) await failOverAtOnce(scenario)
  if (world.settings.everyMs) await runJobs(scenario)
  else if (random.chance(0.15)) await failOverToCold(scenario)
}

/** Lets the person edit lockstep.yaml, if the scenario has edits, and sometimes repair at once. */
async function perhapsEditSettings(scenario: Scenario): Promise<void> {
  const repair = await scenario.editor.perhapsEdit()
  if (repair !== null) await runWithFaults(scenario, repair)
}

/**
 * With CMU, sometimes deletes a user on a whole cluster, which may be the source, and usually repairs
 * that with faults. Every state must have a password for the user, or lockstep may take its name
 * for a typo.
 */
async function perhapsLoseUser(scenario: Scenario): Promise<void> {
  const { world, layout, random, log, checker } = scenario
  if (layout.utility !== 'cmu' || !random.chance(0.1)) return
  const { name } = random.pick(world.settings.users)
  const isStored = world.settings.regions.every((region) =>
    world.state(region)?.generations.some(({ passwords }) => `CU:${name}` in passwords),
  )
  if (!isStored) return
  const { clusterId } = random.pick(world.hsms.all)
  log.add(`${name} is deleted on ${clusterId}`)
  world.hsms.deleteUser(name, clusterId)
  checker.excuse(clusterId)
  if (random.chance(0.6)) await runWithFaults(scenario, { command: 'repair', skip: [] })
}

/** Runs a command with random faults, until it ends, is killed or is suspended. */
async function runWithFaults(scenario: Scenario, line = randomCommand(scenario)): Promise<void> {
  const { world, layout, random } = scenario
  const faultPoints = [
    ...(FAULT_POINTS_BY_COMMAND[line.command] ?? DEFAULT_FAULT_POINTS),
    ...(line.start?.length ? START_FAULT_POINTS : []),
    ...(layout.alternate && line.command === 'rotate' ? SHARING_FAULT_POINTS : []),
    ...(layout.quorum || layout.mfa ? SIGNING_FAULT_POINTS : []),
    ...(scenario.deletions.isPlanned && LISTING_COMMANDS.includes(line.command)
      ? MEMORY_FAULT_POINTS
      : []),
  ]
  const removals = Array.from({ length: random.pick([0, 1, 2, 2, 3, 4]) }, () => {
    const [pattern, count] = random.pick(faultPoints)
    return world.calls.at(pattern, (call) => causeRandomTrouble(scenario, call), random.upTo(count))
  })
  removals.push(...addTransientFaults(scenario, faultPoints))
  if (layout.quorum && random.chance(0.15)) removals.push(breakSigners(scenario))
  if (line.command === 'admin' && random.chance(0.15)) {
    scenario.start({ command: random.pick(['rotate', 'repair']), skip: [], takeOver: true })
    await world.time.pass(random.upTo(3000))
  }
  if (line.command === 'sync' && random.chance(0.3))
    removals.push(
      world.calls.at({ name: 'replicateKey' }, (call) =>
        injectFault(scenario, call, random.pick(['deny', 'partial'])),
      ),
    )
  await scenario.start(line).process.stopped()
  for (const remove of removals) remove()
}

/**
 * Arranges, each by chance, that AWS or `after-change` fails for a while, and that applications
 * make keys during the command.
 * @returns the functions that cancel what hasn't happened yet
 */
function addTransientFaults(scenario: Scenario, faultPoints: FaultPoints): (() => void)[] {
  const { world, layout, random } = scenario
  const removals: (() => void)[] = []
  function atRandomCall(
    action: (call: Call) => void,
    [pattern, count] = random.pick(faultPoints),
  ): void {
    removals.push(world.calls.at(pattern, action, random.upTo(count)))
  }

  if (random.chance(0.2)) atRandomCall((call) => disturbAws(scenario, call))
  const make = ({ region }: Call) => makeKeys(scenario, region)
  if (random.chance(layout.alternate ? 0.5 : 0.1)) atRandomCall(make)
  if (layout.alternate && random.chance(0.3)) atRandomCall(make, [{ name: 'after-change' }, 2])
  const fail = (call: Call) => injectFault(scenario, call, random.pick(['deny', 'partial']))
  const hook = { name: 'after-change', region: random.pick(world.settings.regions) }
  for (let nth = random.chance(0.1) ? random.upTo(3) : 0; nth > 0; nth--)
    removals.push(world.calls.at(hook, fail, nth))
  return removals
}

/**
 * Plays an outage. A Region is lost, perhaps in the middle of a rotation, and a person fails over.
 * Applications make keys, jobs keep coming, and when the Region is back, a failback meets faults.
 */
async function playOutage(scenario: Scenario): Promise<void> {
  const { world, random, log } = scenario
  const { regions, everyMs } = world.settings
  const lost = random.pick(regions)
  if (random.chance(0.7)) {
    const { process } = scenario.start({ command: everyMs ? 'job' : 'rotate', skip: [] })
    const until = world.calls.all.length + random.upTo(130)
    await world.time.passUntil(() => world.calls.all.length >= until || process.state !== 'running')
    if (random.chance(0.3)) process.kill()
  }
  // In a drill, or if only its applications have failed, the Region still answers.
  if (random.chance(0.6)) {
    log.add(`${lost} is lost`)
    world.setLost(lost)
  }
  await failOverFrom(scenario, lost)
  for (let remaining = random.upTo(2); remaining > 0; remaining--) makeKeys(scenario)
  if (random.chance(0.3))
    await runWithFaults(scenario, { command: 'rotate', skip: [lost], takeOver: true })

  log.add(`${lost} is back`)
  world.setLost(lost, false)
  await perhapsEditSettings(scenario)
  if (everyMs) await runJobs(scenario)
  if (random.chance(0.2)) {
    await failOverFrom(scenario, random.pick(regions.filter((region) => region !== lost)) ?? lost)
    makeKeys(scenario)
  }
  if (random.chance(0.2)) degradeRegion(scenario, lost)
  await world.time.pass(random.pick(PAUSES_MS))
  if (random.chance(0.4)) await killFailback(scenario)
  if (random.chance(0.7))
    await runWithFaults(scenario, randomCommand(scenario, undefined, 'failback'))
}

/** Runs a failover, usually without faults. Sometimes it starts a cold Region. */
async function failOverFrom(scenario: Scenario, lost: RegionName): Promise<void> {
  const named = { command: 'failover', skip: [lost] } as const
  const line = { ...named, start: randomStart(scenario, named) }
  if (scenario.random.chance(0.3)) await runWithFaults(scenario, line)
  else await scenario.start(line).process.stopped()
}

async function killFailback(scenario: Scenario): Promise<void> {
  const { world, random } = scenario
  const [pattern, count] = random.pick(FAILBACK_FAULT_POINTS)
  const fault = random.pick(['kill-before', 'kill-after', 'kill-late'])
  const kill = (call: Call) => injectFault(scenario, call, fault)
  const remove = world.calls.at(pattern, kill, random.upTo(count))
  await scenario.start({ command: 'failback', skip: [], takeOver: true }).process.stopped()
  remove()
}

/** Fails over if a Region is still changing, as if an outage had ended the last command. */
async function failOverAtOnce(scenario: Scenario): Promise<void> {
  const { world, random } = scenario
  if (world.settings.regions.every((region) => !world.state(region)?.changing)) return
  await world.time.pass(random.pick(PAUSES_MS))
  await runWithFaults(scenario, { command: 'failover', skip: randomSkips(scenario, 'failover') })
}

/** Makes keys, perhaps in two Regions, and then usually runs `keys sync`. */
async function makeAndSyncKeys(scenario: Scenario): Promise<void> {
  const { random } = scenario
  for (let remaining = random.upTo(2); remaining > 0; remaining--) makeKeys(scenario)
  if (scenario.keyLabels.length > 0 && random.chance(0.7))
    await runWithFaults(scenario, randomSync(scenario))
}

/** Starts a cold Region with a fault at `CreateHsm`, and soon runs the same command again. */
async function startTwice(scenario: Scenario): Promise<void> {
  const { world, random } = scenario
  const { region } = scenario.findStartableCluster() as ClusterSettings
  const line = { ...scenario.failoverTo(region), start: [region] }
  const fault = random.pick([...FAULTS, 'kill-late', 'kill-late', 'drop-late'])
  const inject = (call: Call) => injectFault(scenario, call, fault)
  const remove = world.calls.at({ name: 'CreateHsm' }, inject, random.upTo(2))
  await scenario.start(line).process.stopped()
  remove()
  await world.time.pass(random.pick([0, 0, 1000, 30_000]))
  await runWithFaults(scenario, line)
}

/**
 * Fails over to a cold Region without `--start`. That creates no HSM, and its next step has the
 * flag.
 */
async function failOverToCold(scenario: Scenario): Promise<void> {
  const cold = scenario.findStartableCluster()
  if (cold === undefined) return
  await scenario.world.time.pass(30_000)
  await scenario.start(scenario.failoverTo(cold.region)).process.stopped()
}

/** Makes half of all signatures fail or be wrong, until the returned function is called. */
function breakSigners(scenario: Scenario): () => void {
  const { world, random } = scenario
  function inject(call: Call): void {
    if (random.chance(0.5)) injectFault(scenario, call, random.pick(['deny', 'partial']))
  }
  return world.calls.at({ name: 'sign' }, inject, 'always')
}

/**
 * Waits for the next job, and runs it. Each Region has a schedule, so a second job may overlap it.
 */
async function runJobs(scenario: Scenario): Promise<void> {
  const { world, random } = scenario
  const job = { command: 'job', skip: [] } as const
  await world.time.pass(random.pick(JOB_PAUSES_MS))
  if (random.chance(0.3)) {
    scenario.start(job)
    await world.time.pass(random.pick(PAUSES_MS))
  }
  const neighbor = random.chance(0.4) ? random.pick(['before', 'after']) : undefined
  await runWithFaults(scenario, { ...job, neighbor })
}

/** Takes over from another host while a rotation waits for signatures, which still arrive later. */
async function takeOverWhileSigning(scenario: Scenario): Promise<void> {
  const { world, random, log } = scenario
  const { signingMs } = world
  let requests = 0
  const immediateAnswers = random.pick([0, 0, 3, 6])
  world.signingMs = () => (requests++ < immediateAnswers ? 0 : 400_000)
  const { process } = startRotation(scenario)
  await world.time.passUntil(() => requests > immediateAnswers || process.state !== 'running')
  if (process.state === 'running') log.add(`run ${process.pid} waits for signatures`)
  world.signingMs = () => 0
  await runWithFaults(scenario, { ...randomCommand(scenario), takeOver: true })
  await process.stopped()
  world.signingMs = signingMs
}

function startRotation(scenario: Scenario): StartedCommand {
  const isOfAdmins = scenario.layout.secondAdmin && scenario.random.chance(0.7)
  return scenario.start({ command: isOfAdmins ? 'admin' : 'rotate', skip: [], takeOver: true })
}

/**
 * Suspends a rotation after its first write, and resumes it once another host has taken over one
 * Region.
 */
async function takeOverSuspendedRun(scenario: Scenario): Promise<void> {
  const { world, random, log } = scenario
  const { process } = startRotation(scenario)
  const { pid } = process
  const nth = random.upTo(random.pick([4, 30]))
  world.calls.at({ pid, name: 'setPassword' }, () => world.calls.at({ pid }, 'suspend', nth))
  await process.stopped()
  if (process.state !== 'suspended') return
  log.add(`run ${pid} is frozen`)
  await world.time.pass(random.pick(PAUSES_MS))
  const line = randomCommand(scenario, random.pick(world.hsms.all).region)
  await runWithFaults(scenario, { ...line, takeOver: true })
  log.add(`run ${pid} wakes up`)
  await process.resume().stopped()
}

/**
 * Repeats a command more often than it takes to lock a user, as a scheduler might. A cluster may
 * refuse writes meanwhile.
 */
async function retryJob(scenario: Scenario): Promise<void> {
  const { world, random, checker } = scenario
  const line = { ...randomCommand(scenario), retry: false, takeOver: true }
  const { clusterId } = random.pick(world.settings.members)
  const remove = world.calls.at({ name: 'setPassword', clusterId }, 'deny', 'always')
  if (random.chance(0.3)) remove()
  for (let runs = 0; runs <= world.hsms.fleet.lockoutLimit && checker.violation === null; runs++) {
    await scenario.start(line).process.stopped()
    await world.time.pass(10_000)
  }
  remove()
}

function causeRandomTrouble(scenario: Scenario, call: Call): void {
  const { random } = scenario
  const trouble = random.pick([
    'fault',
    'fault',
    'fault',
    'signal',
    'world',
    'world',
    'second host',
  ])
  if (trouble === 'fault') injectFault(scenario, call, random.pick(FAULTS))
  else if (trouble === 'signal') signalSoon(scenario, call)
  else if (trouble === 'world') disturbWorld(scenario)
  else startSecondHost(scenario, call)
}

/** Sends a run Ctrl-C or SIGHUP after a random delay: during this call, a later one, or a wait. */
function signalSoon({ world, random, log }: Scenario, { pid }: Call): void {
  const isCtrlC = random.chance(0.6)
  world.time.after(random.upTo(random.pick([100, 3000, 60_000])), () => {
    const process = world.processes[pid - 1]
    if (process?.state !== 'running') return
    log.add(`run ${pid} gets ${isCtrlC ? 'Ctrl-C' : 'SIGHUP'}`)
    if (isCtrlC) process.interrupt()
    else process.hangUp()
  })
}

/**
 * Starts a command on a second host, which may reach only one Region. The first host may be
 * suspended meanwhile.
 */
function startSecondHost(scenario: Scenario, call: Call): void {
  const { world, random } = scenario
  if (random.chance(0.6)) injectFault(scenario, call, 'suspend')
  const syncs = scenario.keyLabels.length > 0 && random.chance(0.2)
  const line = syncs
    ? randomSync(scenario)
    : randomCommand(scenario, random.chance(0.4) ? call.region : undefined)
  world.time.after(0, () => scenario.start(line))
}

function injectFault({ world, random, log }: Scenario, call: Call, fault: Fault): void {
  // A hook has no connection that could break while it goes on.
  if (isHook(call) && (fault === 'drop-late' || fault === 'unsure-late')) return
  call.fault = fault
  log.add(`    run ${call.pid}: ${fault} at ${log.formatCall(call)}`)
  const limitMs = call.name === 'CreateHsm' ? MAX_CREATE_LAG_MS : RESPONSE_TIMEOUT_MS
  world.calls.lateMs = random.pick([random.upTo(limitMs), limitMs - 1])
  if (fault !== 'suspend') return
  world.time.after(2000 + random.pick(PAUSES_MS), () => world.processes[call.pid - 1]?.resume())
}

function randomCommand(
  scenario: Scenario,
  onlyRegion?: string,
  command = randomCommandName(scenario),
): CommandLine {
  const { world, random, checker } = scenario
  const skip = onlyRegion
    ? world.settings.regions.filter((region) => region !== onlyRegion)
    : randomSkips(scenario, command)
  if (command === 'job') return { command, skip: [] }
  const line = { command, skip: command === 'admin' ? [] : skip, retry: random.chance(0.1) }
  if (command === 'check') return { ...line, ...randomCheckFlags(scenario) }
  const isStaged = command === 'rotate' || command === 'repair'
  const included = world.settings.regions.filter((region) => !line.skip.includes(region))
  const current = {
    user: random.pick(scenario.publishedUsers(included[0])),
    password: random.pick(checker.manualPasswords),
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
    ...(command === 'failback' && randomKeyFlags(scenario)),
    start: randomStart(scenario, line),
    current: isStaged && random.chance(0.15) ? [current] : [],
    restored: command === 'admin' ? coldClustersAskedFor(scenario) : [],
  }
}

/** Returns the cold clusters whose admin's password the last `rotate admin` has asked for. */
function coldClustersAskedFor({ runs }: Scenario): ClusterId[] {
  const end = runs.findLast(({ command }) => command === 'admin')?.process.end
  const result = end && 'value' in end ? end.value : null
  return result instanceof LockstepError ? coldClustersIn(stepText(result.remedy)) : []
}

function randomCheckFlags({ random, hasKeys }: Scenario): Partial<CommandLine> {
  return { adminLogin: random.chance(0.3), noKeys: hasKeys && random.chance(0.2) }
}

/**
 * Chooses what a failback does about keys. Only a person at a terminal can decline to copy keys.
 */
function randomKeyFlags({ random, hasKeys }: Scenario): Partial<CommandLine> {
  if (!hasKeys || random.chance(0.85)) return {}
  return random.chance(0.3) ? { noKeys: true } : { declinesKeys: true, answersAfterMs: 1000 }
}

function randomStart(scenario: Scenario, { command, skip }: CommandLine): RegionName[] {
  const cold = scenario.findStartableCluster()?.region
  if (command !== 'failover' || cold === undefined || skip.includes(cold)) return []
  return scenario.random.chance(0.5) ? [cold] : []
}

function randomSync(scenario: Scenario): CommandLine {
  const { world, random } = scenario
  const skip = randomSkips(scenario, 'sync')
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

function randomCommandName({ world, layout, random, checker }: Scenario): CommandLine['command'] {
  if (checker.failovers.hasOpenOutage && random.chance(0.4)) return 'failback'
  if (layout.secondAdmin && random.chance(0.55)) return 'admin'
  if (world.settings.everyMs && random.chance(0.45)) return 'job'
  return random.pick([
    ...(['rotate', 'rotate', 'rotate', 'rollback', 'repair', 'repair'] as const),
    ...(['check', 'failover', 'failover', 'failback'] as const),
  ])
}

/**
 * Chooses the Regions and HSMs to skip. Operators mostly skip what doesn't answer, and sometimes
 * what does, as in a split network.
 */
function randomSkips(scenario: Scenario, command: CommandLine['command']): string[] {
  const { world, random, checker } = scenario
  const { regions } = world.settings
  const skipped = regions.filter((region) =>
    random.chance(world.cloud.unreachable.has(region) ? 0.9 : 0.1),
  )
  const needsLost =
    command === 'failover' && !(checker.failovers.hasOpenOutage && random.chance(0.5))
  if (needsLost && skipped.length === 0) skipped.push(random.pick(regions))
  const hsms = world.hsms.all
    .filter(
      ({ region, clusterId }) => !skipped.includes(region) && world.hsms.in(clusterId).length > 1,
    )
    .filter(({ isReachable, state }) =>
      random.chance(isReachable && state === 'ACTIVE' ? 0.02 : 0.8),
    )
  return [...skipped, ...hsms.map(({ hsmId }) => hsmId)]
}
