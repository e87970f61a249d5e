import type { JournaledResult } from '../../src/cli/run-tracker.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { FailedResult } from '../../src/family/results/command-result.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { CURRENT } from '../../src/simulator/aws/secret-versions.js'
import type { HistoryGap } from '../../src/status/history-gaps.js'
import type { RunEntry } from '../../src/status/run-entries.js'
import { skipping } from '../harness/skip.js'
import { type Call, HSM_WRITES, isHook, JOURNAL } from '../world/calls.js'
import { COMMAND_NAMES, openJournal, readHistoryIn } from '../world/journal.js'
import { STATE } from '../world/layout.js'
import type { Process } from '../world/process.js'
import { MAX_READ_LAG_MS, type World } from '../world/world.js'
import type { CommandLine, StartedCommand } from './commands.js'
import { Random } from './random.js'

const NAMES = {
  ...COMMAND_NAMES,
  job: 'rotate start',
  admin: 'rotate admin',
  sync: 'keys sync',
  failback: 'dr failback',
}

/** The calls that change an HSM. */
const WRITES = [...HSM_WRITES, 'replicateKey', 'shareKey']

/** The answers that a journal's call gets without any fault. */
const NORMAL_OUTCOMES = ['done', 'ResourceNotFoundException', 'ResourceExistsException']

/** The longest that a journal's write takes: a read, a write, and another after a conflict with a stale read. */
const MAX_WRITE_MS = 15_000
/** The most by which a host's clock is off. */
const MAX_SKEW_MS = 5_000
const DAY_MS = 86_400_000

/** A run's connection to its journal. */
interface RunJournal {
  notePlan(plan: PlanSummary): void
  /** Stores a change's result, and returns it. */
  keep<Result extends JournaledResult>(result: Result): Result
  /** Stores a thrown error, and waits as the command's exit does. */
  close(end: unknown): Promise<void>
}

/**
 * Checks that the history matches the calls that have arrived: every run that has written to an HSM or
 * has run a hook is listed once, with its result and its stops.
 */
export class HistoryChecker {
  /** The source of the journal's latencies and faults, so that these don't affect the other choices. */
  readonly random: Random
  /** For each run that has changed something, `listed`, or why it isn't. */
  readonly events: string[] = []
  /** The outcome of each run that has ended, and when it had that. */
  readonly #ends = new Map<number, { outcome: string; at: number }>()
  /** The runs that began before any of their Regions had a state. */
  readonly #stateless = new Set<number>()
  /** The Regions that are still lost at the end, and that the history says it leaves out. */
  #leftOut: readonly string[] = []

  constructor(
    private readonly world: World,
    seed: number,
    private readonly fail: (reason: string) => void,
  ) {
    const random = new Random(`journal of ${seed}`)
    this.random = random
    const faultChance = random.pick([0, 0, 0.1])
    function perhapsFail(call: Call): void {
      if (random.chance(faultChance))
        call.fault = random.pick(['deny', 'drop-before', 'drop-after', 'drop-late'])
    }
    world.calls.at({ label: JOURNAL }, perhapsFail, 'always')
  }

  /** Begins a run's journal, as its command does. The run's host is named after it. */
  openJournal(family: FamilyContext, line: CommandLine): RunJournal {
    const { world } = this
    const { pid } = family.clock as Process
    const stateWrites = { name: 'PutSecretValue', secret: STATE, label: CURRENT, outcome: 'done' }
    const hadState = world.calls
      .matching(stateWrites)
      .some(
        ({ region = '', sentAt }) =>
          !line.skip.includes(region) && sentAt < world.time.now() - MAX_READ_LAG_MS,
      )
    // Every other command writes the states before it changes anything.
    if (!hadState && ['sync', 'admin'].includes(line.command)) this.#stateless.add(pid)
    const writer =
      line.command === 'check'
        ? null
        : openJournal(family, {
            name: NAMES[line.command],
            host: `host-${pid}`,
            skip: skipping(...line.skip),
            isWatched: line.answersAfterMs !== undefined,
            restores: Boolean(line.restore?.length),
          })
    const keep = <Result extends JournaledResult>(result: Result): Result => {
      this.#ends.set(pid, { outcome: result.outcome, at: world.time.now() })
      writer?.end(result)
      return result
    }
    return {
      notePlan: (plan) => writer?.tracker.notePlan(plan),
      keep,
      async close(end) {
        if (end instanceof LockstepError) keep(new FailedResult(family.settings.name, end))
        await writer?.flush()
      },
    }
  }

  /** Reads the history at the end of a scenario, compares it with these runs, and returns its rows. */
  async compare(runs: readonly StartedCommand[]): Promise<readonly RunEntry[]> {
    const { world } = this
    await world.time.pass(world.calls.lateMs + MAX_READ_LAG_MS)
    world.calls.onArrived = () => undefined
    world.calls.at(
      { label: JOURNAL },
      (call) => Object.assign(call, { fault: undefined }),
      'always',
    )
    const { runs: rows, families } = await readHistoryIn(world)
    const { gaps = [], leftOut = [] } = families[0] ?? {}
    this.#leftOut = leftOut.map(({ region }) => region)

    const unlisted = runs.filter((run) => !this.#checkRun(run, rows, gaps))
    for (const { kind, at } of rows.filter(({ host }) => host === null)) {
      const isOf = ({ startedAt, process }: StartedCommand) =>
        startedAt - MAX_SKEW_MS <= Date.parse(at) &&
        Date.parse(at) <= process.stoppedAt + 2 * MAX_SKEW_MS
      if (!unlisted.some(isOf)) this.fail(`the ${kind} of ${at} is listed beside its run`)
    }
    return rows
  }

  /** Checks a run's row or its absence, and returns whether the history has its end. */
  #checkRun(run: StartedCommand, rows: readonly RunEntry[], gaps: readonly HistoryGap[]): boolean {
    const { pid } = run.process
    const [row, ...others] = rows.filter(({ host }) => host === `host-${pid}`)
    if (others.length > 0) this.fail(`run ${pid} is listed more than once`)
    if (row) this.#checkRow(run, row, gaps)
    if (this.#changesOf(run).length > 0) {
      const event = row ? 'listed' : this.#excuseAbsence(run, rows, gaps)
      if (event === null) this.fail(`run ${pid} has changed something, but isn't listed`)
      else this.events.push(event)
    }
    return row !== undefined && row.result !== 'unfinished'
  }

  #checkRow(run: StartedCommand, row: RunEntry, gaps: readonly HistoryGap[]): void {
    const { pid } = run.process
    const outcome = this.#ends.get(pid)?.outcome ?? 'unfinished'
    if (row.result === 'unfinished') {
      const isExcused =
        this.#hadTrouble(run) || run.process.state === 'killed' || isInGap(run, gaps)
      if (!isExcused) this.fail(`run ${pid} is listed as unfinished, but is ${outcome}`)
      return
    }
    if (row.result !== outcome)
      this.fail(`run ${pid} is listed as ${row.result}, but is ${outcome}`)
    const changes = this.#changesOf(run)
    if (changes.length > 0 && !row.changed) this.fail(`run ${pid} is said to have changed nothing`)
    if (row.changed === false && !['failed', 'blocked', 'partial'].includes(outcome))
      this.fail(`run ${pid} is listed, although it was ${outcome}`)
    for (const stop of changes.filter(
      ({ name, outcome }) => name === 'before-change' && outcome === 'done',
    ))
      this.#checkStop(run, row, stop)
  }

  /** Checks that a Region's stop covers the time between its hooks, and has ended if the run is done. */
  #checkStop(
    run: StartedCommand,
    { stops, result }: RunEntry,
    { region = '', sentAt }: Call,
  ): void {
    const { pid } = run.process
    // A cold Region has no applications, also if this run starts it later.
    const calls = this.world.calls.matching({ pid, region })
    const creation = calls.find((call) => call.name === 'CreateHsm' && call.sentAt > sentAt)
    if (calls.every((call) => !call.hsmIds || (creation && call.sentAt > creation.sentAt))) return
    const own = stops.filter((stop) => stop.region === region)
    const start = this.world.calls
      .matching({ pid, region, name: 'after-change', outcome: 'done' })
      .find((call) => call.sentAt > sentAt)
    const listedMs = own.reduce(
      (sum, { from, to }) => sum + (from && to ? Date.parse(to) - Date.parse(from) : Infinity),
      0,
    )
    if (own.length === 0 || listedMs < (start?.endedAt ?? sentAt) - sentAt - 2 * MAX_SKEW_MS)
      this.fail(`run ${pid} has stopped ${region} for longer than the history says`)
    if (result === 'done' && own.some(({ to }) => to === null))
      this.fail(`run ${pid} is done, but is said to have left ${region} stopped`)
  }

  /** Returns why a run may be missing from the history, or null if it must be there. */
  #excuseAbsence(
    run: StartedCommand,
    rows: readonly RunEntry[],
    gaps: readonly HistoryGap[],
  ): string | null {
    const { pid, state, stoppedAt } = run.process
    const end = this.#ends.get(pid)
    // Exception "unlisted-run": a run is missing if it's killed before its first write to a journal has
    // arrived, if those writes fail or are too slow for its exit, or if no Region has a state yet.
    const isKilledEarly = stoppedAt - (this.#changesOf(run)[0]?.sentAt ?? 0) < MAX_WRITE_MS
    if (state === 'killed' && (isKilledEarly || ['sync', 'failover'].includes(run.command)))
      return 'killed before its write'
    const isStored = this.world.calls.matching({
      pid,
      label: JOURNAL,
      name: 'PutSecretValue',
      outcome: 'done',
    })
    if (isStored.some(({ region = '' }) => !this.#leftOut.includes(region))) return null
    if (isStored.length > 0) return 'only in a lost Region'
    if (this.#hadTrouble(run)) return 'write failed'
    if (this.#stateless.has(pid)) return 'no state yet'
    if (isInGap(run, gaps)) return 'no version left'
    const isRoutine =
      run.command === 'sync' && run.answersAfterMs === undefined && !run.restore?.length
    const isRepeat = rows.some(
      (row) =>
        row.isRoutine &&
        row.kind === 'sync-keys' &&
        row.result === end?.outcome &&
        Math.abs(Date.parse(row.endedAt ?? '') - stoppedAt) < DAY_MS + MAX_WRITE_MS,
    )
    return isRoutine && isRepeat ? 'repeat of a routine run' : null
  }

  /** Tells whether a journal's call has failed, or the run's exit has waited as long as it may. */
  #hadTrouble({ command, process: { pid, stoppedAt } }: StartedCommand): boolean {
    const calls = this.world.calls.matching({ pid, label: JOURNAL })
    const hasRunOut =
      stoppedAt - (this.#ends.get(pid)?.at ?? stoppedAt) >= (command === 'failover' ? 1000 : 10_000)
    return (
      hasRunOut ||
      calls.some(
        ({ isAnswered, outcome = '' }) => !isAnswered || !NORMAL_OUTCOMES.includes(outcome),
      )
    )
  }

  /** Returns a run's hooks and writes to HSMs, if they have arrived. */
  #changesOf({ process: { pid } }: StartedCommand): Call[] {
    return this.world.calls
      .matching({ pid })
      .filter((call) => call.outcome !== undefined && (isHook(call) || WRITES.includes(call.name)))
  }
}

/** Tells whether the history admits that there were too many runs when this one ended. */
function isInGap({ process: { stoppedAt } }: StartedCommand, gaps: readonly HistoryGap[]): boolean {
  return gaps.some(
    ({ cause, from, until }) =>
      cause === 'too-many-runs' &&
      Date.parse(from ?? '') - MAX_WRITE_MS <= stoppedAt &&
      stoppedAt <= Date.parse(until) + MAX_WRITE_MS,
  )
}
