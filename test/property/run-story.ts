import type { Finding } from '../../src/check/findings.js'
import type { FamilyCheck } from '../../src/check/verdict.js'
import type { Problem } from '../../src/common/problems/problem.js'
import { isClusterSkipped } from '../../src/rotation/record/skips.js'
import { flagsOf, isCheck, isRecovery, isStart } from '../world/command.js'
import type { Cluster, Hsm } from '../world/fleet.js'
import type { Fault, Process } from '../world/process.js'
import { World } from '../world/world.js'
import { hasSlept, isWrite } from './calls.js'
import { ALL_CHANGES } from './changes.js'
import { runHostileStory } from './hostile-story.js'
import { judgeEndWhileLost, judgeSurvivor } from './lost-regions.js'
import {
  type Advice,
  adviceOfCheck,
  adviceOfRecovery,
  fixByHand,
  needlessStop,
  nextChoice,
  readAdvice,
  STOP_APPLICATION,
} from './operator.js'
import { Statements } from './statements.js'
import {
  type Disaster,
  type Event,
  type Injection,
  type Loss,
  MACHINES,
  Random,
  type Story,
  type StoryResult,
  stage,
  type Turn,
} from './story.js'
import { Witness } from './witness.js'

/** After the faults are over, the advice must end the rotation within this many commands. */
const MAX_COMMANDS = 16

/** After the last rotation, one of this many checks must be green. */
const MAX_CHECKS = 8

/** What a command reports that has nothing left to do. */
const ISSUES = [
  'HSMS_SKIPPED',
  'ROLLBACK_TOO_LATE',
  'CLUSTERS_BEHIND',
  'REPLICA_NOT_IN_SYNC',
  'COPY_OUTDATED',
]

/** Their advice has no command of lockstep, so the operator repeats the last one. */
const MENDED_BY_HAND = ['USER_NOT_FOUND', 'STORE_UNWRITABLE']

/** What a check could cause. A rotation can also stop for what no check looks at. */
const DISTURBED = ['LOCKED', 'LOCK_LOST', 'NOT_VERIFIED', 'OLD_PASSWORD_REFUSED']

/** Runs a story to its end, or to the first violation. */
export const runStory = async (story: Story): Promise<StoryResult> => {
  if (story.hostile) return runHostileStory(story)
  const runner = new StoryRunner(story)
  const { world, witness } = runner
  try {
    for (const turns of story.rotations)
      if (witness.violations.length === 0) await runner.rotate(turns)
    if (story.disaster) await runner.survive(story.disaster)
    if (story.recovers && witness.violations.length === 0) await runner.recover()
  } catch (error) {
    witness.report(`an error is thrown: ${error instanceof Error ? error.stack : error}`)
  }
  return { world, violations: witness.violations }
}

export const formatStory = (story: Story, { world }: StoryResult): string =>
  `${JSON.stringify(story.setup)}\n${world.trace()}`

class StoryRunner {
  readonly world: World
  readonly witness: Witness
  readonly #statements: Statements
  readonly #random: Random
  /** The conditions that haven't ended yet. */
  #conditions: { readonly event: Event; readonly hsm: Hsm; readonly end: () => void }[] = []
  /** The processes whose end the witness hasn't seen. */
  readonly #open = new Set<Process>()
  /** The process that stopped last, and what it advises. */
  #last: Process | null = null
  #advice: Advice | null = null
  /** Only then does the operator give up Regions, even one that is silent for just a while. */
  #isInDisaster = false

  constructor(story: Story) {
    const { seed, setup } = story
    this.world = new World(setup)
    this.witness = new Witness(this.world)
    // The search for passwords is slow, and a leak would be in most stories.
    this.#statements = new Statements(this.witness, seed % 16 === 0)
    this.#random = new Random(~seed)
    stage(this.world, story, this.#random)
  }

  async rotate(turns: readonly Turn[]): Promise<void> {
    const random = this.#random
    // The advice after a rotation, to repair or to restore the old password, is the next one's
    // start.
    let advised = this.#advice?.commands.find((command) => isStart(command))
    if (advised !== undefined && random.oneIn(2)) this.#endConditions(() => true)
    for (const turn of turns) {
      const command = this.#commandOf(turn, advised)
      if (!isCheck(turn.command ?? '')) advised = undefined
      if (command !== undefined) await this.#runTurn(turn, command)
      if (this.witness.violations.length > 0) return
    }
    await this.#finish()
  }

  /** Loses Regions, fails over, and fails back. */
  async survive({ losses, instead, afterward }: Disaster): Promise<void> {
    const left = this.world.clusters.find(({ region }) =>
      losses.every((loss) => loss.region !== region),
    )
    this.#isInDisaster = true
    for (const { region, turns, meanwhile } of losses) {
      await this.#runTurns(turns)
      this.#endConditions(({ hsm }) => this.world.hsm(hsm).cluster === left)
      await this.#complete(`failover --lost ${region}`)
      // The operator may have given it up while it was only silent.
      if (left && this.world.lost.includes(left.region))
        await this.#complete(
          `failback${this.world.lost
            .filter((other) => other !== left.region)
            .map((other) => ` --lost ${other}`)
            .join('')}`,
        )
      if (left) this.witness.report(judgeSurvivor(this.#last as Process, left))
      await this.#runTurns(meanwhile)
    }
    if (instead) await this.#loseInstead(instead)
    this.#endConditions(() => true)
    await this.#runTurns(afterward)
    this.#endConditions(() => true)
    await this.#complete('failback')
    this.#isInDisaster = false
  }

  async #loseInstead({ region, turns, meanwhile }: Loss): Promise<void> {
    const { world, witness } = this
    this.#endConditions(() => true)
    await this.#runTurns(turns)
    this.#endConditions(({ hsm }) => world.hsm(hsm).cluster.region !== region)
    await this.#complete(`failback --lost ${region}`)
    for (const cluster of world.clusters)
      if (cluster.region !== region) witness.report(judgeSurvivor(this.#last as Process, cluster))
    await this.#runTurns(meanwhile)
  }

  async #runTurns(turns: readonly Turn[]): Promise<void> {
    for (const turn of turns) {
      const command = this.#commandOf(turn, undefined)
      if (command !== undefined && this.witness.violations.length === 0)
        await this.#runTurn(turn, command)
    }
  }

  /** Like `#finish`, for a failover or a failback. */
  async #complete(goal: string): Promise<void> {
    const { world, witness } = this
    await this.#endFaults()
    const [verb = ''] = goal.split(' ')
    const tried = new Map<string, number>()
    let command = goal
    for (let commands = 0; witness.violations.length === 0; commands += 1) {
      const { outcome } = await this.#run(this.#random.pick(MACHINES), command)
      if (
        isRecovery(command) &&
        outcome === 'completed' &&
        (verb === 'failover' || lostBy(command) === lostBy(goal))
      )
        return
      const advice = this.#advice ?? { code: 'no advice', commands: [] }
      if (commands === MAX_COMMANDS) return witness.report(`the ${verb} is stuck at ${advice.code}`)
      fixByHand(world, advice)
      const choices = outcome === 'completed' || outcome === 'rolled-back' ? [] : advice.commands
      const useful = this.#usefulCommands(choices.filter((next) => !/^(status|check)/.test(next)))
      command = nextChoice(tried, advice.code, useful) ?? goal
    }
  }

  async #endFaults(): Promise<void> {
    this.world.note('the faults are over')
    this.#endConditions(({ lasts }) => lasts !== 'permanent')
    for (const sleeper of this.#open) {
      await this.#wake(sleeper).stopped()
      await this.#check(sleeper)
    }
  }

  /** Returns undefined if there is no advice to follow, or no rotation yet to continue. */
  #commandOf(turn: Turn, advised: string | undefined): string | undefined {
    if (isCheck(turn.command ?? '') || isRecovery(turn.command ?? '')) return turn.command
    const { commands = [] } = this.#advice ?? {}
    const command =
      advised ?? turn.command ?? (commands.length > 0 ? this.#random.pick(commands) : undefined)
    // It's judged after every command anyway.
    if (command?.startsWith('status')) return undefined
    return this.world.rotationId !== null || isStart(command ?? '') ? command : undefined
  }

  /**
   * Ends every fault, and follows the advice of checks until one is green. Then checks run beside a
   * rotation, and must not disturb it.
   */
  async recover(): Promise<void> {
    const { world, witness } = this
    this.#endConditions(() => true)
    const machine = this.#random.pick(MACHINES)
    const tried = new Map<string, number>()
    let command = 'check'
    for (let checks = 0; witness.violations.length === 0; checks += 1) {
      const process = await this.#run(machine, command)
      const check = process.check as FamilyCheck
      if (check.state === 'ready') return this.#afterGreenCheck()
      const advice = adviceOfCheck(process, check)
      fixByHand(world, advice)
      const choices = advice.commands.filter((next) => !next.startsWith('status'))
      const next = nextChoice(tried, advice.code, choices) ?? command
      if (checks === MAX_CHECKS) return witness.report(`checks stay red with ${advice.code}`)
      if (isCheck(next)) command = next
      else {
        await this.#run(machine, next)
        await this.#finish()
      }
    }
  }

  async #afterGreenCheck(): Promise<void> {
    const { world, witness } = this
    const stopped = world.clusters.find(({ isStopped, isCold }) => isStopped && !isCold)
    // A process can sleep between its check of the record and its hook.
    if (stopped !== undefined && !world.processes.some(hasSlept))
      witness.report(`all is green, and applications are still stopped on ${stopped.id}`)
    if (this.#random.oneIn(3) && !world.mfaSigners.includes('app')) await this.#rotateBesideChecks()
  }

  async #rotateBesideChecks(): Promise<void> {
    const { world, witness } = this
    const random = this.#random
    // A check can't see these, and they don't concern applications.
    fixByHand(world, { code: 'USER_LOGGED_IN', commands: [] })
    fixByHand(world, { code: 'KEYS_NOT_SHARED', commands: [] })
    const first = world.processes.length
    const machine = random.pick(MACHINES)
    const during = random.times([6], (): Injection => {
      const what = { machine, command: 'check' }
      return { at: '', nth: 1 + random.below(200), what }
    })
    await this.#runTurn({ machine: 'A', during }, 'start')
    const [start, ...checks] = world.processes.slice(first) as [Process, ...Process[]]
    // The machines have no lock table, so the other one's login can get in the way of a write.
    const forbidden = machine === 'A' ? [...DISTURBED, ...STOP_APPLICATION] : DISTURBED
    const isNew = (fault: Problem | Finding) => !isRememberedBefore(witness, start, fault)
    const disturbed = start.summary.problems
      .filter(isNew)
      .find(({ code }) => forbidden.includes(code))
    if (disturbed !== undefined)
      witness.report(`checks make a rotation stop with ${disturbed.code}`)
    const errors = checks
      .flatMap(({ check }) => check?.findings ?? [])
      .filter(({ severity }) => severity === 'error')
    if (start.codes.length === 0 && errors.some(isNew))
      witness.report('a check raises a false alarm during a rotation')
  }

  async #runTurn(turn: Turn, command: string): Promise<void> {
    const { world } = this
    const { machine, hours = 0, before = [], during = [] } = turn
    if (hours > 0) await world.time.pass(hours * 3_600_000)
    for (const event of before) this.#applyEvent(event)
    for (const { at, nth, what } of during) world.at(at, this.#actionOf(what), { nth })
    for (const sleeper of this.#open) {
      if (this.#random.oneIn(2))
        world.at('', () => this.#wake(sleeper), { nth: 1 + this.#random.below(100) })
    }
    await this.#run(machine, command)
    world.clearFaults()
  }

  #actionOf(what: Injection['what']): Fault | (() => void) {
    if (typeof what === 'string') return what
    if ('change' in what) return () => this.#applyEvent(what)
    return () => this.#open.add(this.world[what.machine].launch(what.command))
  }

  /**
   * Ends all faults except the permanent ones, and checks that following the advice ends the
   * rotation.
   */
  async #finish(): Promise<void> {
    const { world, witness } = this
    await this.#endFaults()
    const tried = new Map<string, number>()
    for (let commands = 0; witness.violations.length === 0; commands += 1) {
      if (this.#hasEnded()) return
      const advice = this.#advice ?? { code: 'no advice', commands: [] }
      const { code, commands: offered } = advice
      fixByHand(world, advice)
      const command =
        nextChoice(tried, code, this.#usefulCommands(offered)) ??
        (MENDED_BY_HAND.includes(code) ? this.#last?.commandLine : undefined)
      if (command === undefined || commands === MAX_COMMANDS)
        return witness.report(`the operator is stuck at ${code}`)
      await this.#run(this.#random.pick(MACHINES), command)
      witness.report(needlessStop(this.#last as Process, witness.rotation))
    }
  }

  /** No rotation is open, and what the last command advises belongs to the next one. */
  #hasEnded(): boolean {
    if (this.world.record !== null) return false
    if (this.#advice === null) return true
    return (
      ISSUES.includes(this.#advice.code) ||
      ['completed', 'rolled-back'].includes(this.#last?.outcome ?? '')
    )
  }

  /**
   * Skipping a working cluster, or switching to a rollback, would hide that the first advice
   * doesn't work.
   */
  #usefulCommands(offered: readonly string[]): readonly string[] {
    const [retry = ''] = offered
    const { clusters, record } = this.world
    const skips = [...skipsOf(retry), ...(record?.skipped.map(({ clusterId }) => clusterId) ?? [])]
    const isBroken = (cluster: Cluster) =>
      this.#conditions.some(({ hsm }) => hsm.cluster === cluster)
    // The operator skipped the only working cluster, during an outage that has ended since.
    const hasNoUsableCluster = clusters.every(
      (cluster) =>
        isBroken(cluster) || cluster.isCold || skips.some((skip) => namesCluster(skip, cluster)),
    )
    const skipsBroken = (command: string) =>
      skipsOf(command).every(
        (skip) =>
          skips.includes(skip) ||
          clusters.some((cluster) => namesCluster(skip, cluster) && isBroken(cluster)),
      )
    const isSwitchToRollback = (command: string) =>
      command.startsWith('rollback') && !retry.startsWith('rollback')
    const choices = offered.filter(
      (command) => skipsBroken(command) && (hasNoUsableCluster || !isSwitchToRollback(command)),
    )
    return hasNoUsableCluster && isStart(retry)
      ? [...choices, retry.replace(/ --skip \S+/g, '')]
      : choices
  }

  async #run(machine: 'A' | 'B', command: string): Promise<Process> {
    await this.world.time.pass(this.#random.pick([1000, 1000, 20_000, 200_000]))
    const process = this.world[machine].launch(command)
    this.#open.add(process)
    await process.stopped()
    await this.#check(process)
    // A process that woke meanwhile continues to its end.
    for (const other of this.#open)
      if (other.state !== 'asleep') await this.#check(await other.stopped())
    return process
  }

  async #check(process: Process): Promise<void> {
    if (process.state !== 'asleep') this.#open.delete(process)
    if (process.state === 'ended') this.witness.report(judgeEndWhileLost(process))
    if (isCheck(process.commandLine)) return this.#judgeCheck(process)
    const codes = process.state === 'ended' ? process.codes : []
    this.world.note(
      `${process.machine.name}${process.pid}: ${[process.outcome, ...codes].join(' ')}`,
    )
    await this.#statements.check(process)
    this.#last = process
    const advice = isRecovery(process.commandLine)
      ? adviceOfRecovery(process)
      : await readAdvice(process)
    const isWanted = (command: string) => this.#isInDisaster || lostBy(command) === ''
    this.#advice = advice && { ...advice, commands: advice.commands.filter(isWanted) }
    const { record, decided } = this.witness.rotation ?? {}
    const wasRollback =
      process.state === 'ended' &&
      process.commandLine.startsWith('rollback') &&
      !codes.includes('TAKEN_OVER')
    const canSwitchToRollback =
      this.world.record?.rotationId === process.rotationId &&
      record?.direction === 'forward' &&
      record.knowsOld &&
      decided === null
    if (wasRollback && canSwitchToRollback && this.#advice?.commands[0]?.startsWith('resume')) {
      this.witness.report('the advice after a rollback continues forward')
    }
  }

  #judgeCheck(process: Process): void {
    const { check, machine, pid, state } = process
    const codes = check?.findings.map((one) => (one.code === 'PROBLEM' ? one.problem : one).code)
    this.world.note(`${machine.name}${pid}: ${[check?.state ?? state, ...(codes ?? [])].join(' ')}`)
    if (state === 'ended') this.witness.checks.judge(process)
  }

  #wake(sleeper: Process): Process {
    if (sleeper.state === 'asleep') this.world.note(`${sleeper.machine.name}${sleeper.pid} wakes`)
    return sleeper.wake()
  }

  #applyEvent(event: Event): void {
    const { world } = this
    const { change, user = 'app', lasts } = event
    const hsm = world.hsm(event.hsm)
    world.note(`${change}: ${hsm.id} ${user}${lasts === undefined ? '' : `, lasts ${lasts}`}`)
    this.witness.forgetWaits()
    const end = ALL_CHANGES[change](hsm, world, user)
    if (typeof end !== 'function') return
    this.#conditions.push({ event, hsm, end: end as () => void })
    if (typeof lasts === 'number')
      world.time.after(lasts * 1000, () => this.#endConditions((other) => other === event))
  }

  #endConditions(isOver: (event: Event) => boolean): void {
    for (const { event, end } of this.#conditions.filter(({ event }) => isOver(event))) {
      this.world.note(`over: ${event.change} ${event.hsm}`)
      this.witness.forgetWaits()
      end()
    }
    this.#conditions = this.#conditions.filter(({ event }) => !isOver(event))
  }
}

/**
 * Whether it's a refusal that a host remembers from before a start. That holds until lockstep has
 * set a password there, also if AWS or a person has mended the cluster, and another host saw that.
 * A run that is killed, or goes on to skip the cluster, may leave no note of what it has set.
 */
const isRememberedBefore = (
  { world, rotations }: Witness,
  { startedAt }: Process,
  fault: Problem | Finding,
): boolean => {
  if (fault.code !== 'LOGIN_REFUSED' && fault.code !== 'OLD_PASSWORD_REFUSED') return false
  const refusedAt = Date.parse(fault.at ?? '')
  const isSkipped = ({ rotationId }: Process) =>
    isClusterSkipped(rotations.get(rotationId ?? '')?.record.skipped ?? [], fault.where.clusterId)
  const wasSet = world.processes
    .filter((process) => process.state !== 'killed' && !isSkipped(process))
    .flatMap((process) => process.callsOf(`${fault.where.clusterId} ${fault.user.slice(3)}`))
    .some(
      (call) =>
        isWrite(call) && call.result === 'done' && call.at > refusedAt && call.at < startedAt,
    )
  return refusedAt < startedAt && !wasSet
}

const skipsOf = (command: string): readonly string[] => flagsOf(command).get('skip') ?? []

const namesCluster = (skip: string, { id, region, all }: Cluster): boolean =>
  skip === id || skip === region || all.some((hsm) => hsm.id === skip)

const lostBy = (command: string): string => (flagsOf(command).get('lost') ?? []).join()
