import { type Call, HSM_WRITES, isHook } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import { MAX_READ_LAG_MS, type World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'
import type { Violation } from './violation.js'

/** A run may trust what it has read of its leases for 5 s. */
const MAX_UNAWARE_MS = 5_000 + MAX_READ_LAG_MS

type State = NonNullable<ReturnType<World['state']>>

/** A person's word that some Regions are lost, as one remaining Region has got it. */
interface Declaration {
  readonly region: string
  readonly lost: readonly string[]
  readonly run: StartedCommand
  /** When it was written, and when it was ended or replaced. */
  readonly from: number
  until: number
}

/**
 * Follows the outages, from the commands that people have run. Promise 9: from a failover until its
 * failback, no job begins a stage, and only the failback changes a Region that is lost.
 */
export class Failovers {
  /** Each Region's newest revision. */
  readonly #states = new Map<string, State>()
  /** The oldest comes first. */
  readonly #declarations: Declaration[] = []

  constructor(
    private readonly world: World,
    private readonly fail: (promise: Violation['promise'], reason: string) => void,
  ) {}

  /** Whether any Region has an open outage. */
  get isOpen(): boolean {
    return this.#declarations.some(({ until }) => until === Infinity)
  }

  /** Returns the Regions that a run may have taken for lost, whichever revisions it has read. */
  mayBeLostFor(run: StartedCommand): string[] {
    return this.#readableBy(run).flatMap(({ lost }) => lost)
  }

  /** Returns the Regions that are lost in every outage that a run may have read, if it must have read one. */
  lostFor(run: StartedCommand): string[] {
    const readable = this.#readableBy(run)
    const since = run.startedAt - MAX_READ_LAG_MS
    const known = readable.find(({ from, until }) => from < since && until === Infinity)
    return known?.lost.filter((name) => readable.every(({ lost }) => lost.includes(name))) ?? []
  }

  /** Returns the Regions that a run may leave out, since they're skipped or lost, and its skipped HSMs. */
  leftOutBy(run: StartedCommand): string[] {
    const leavesLostOut = run.command !== 'failback' && !namesLost(run)
    return [...run.skip, ...(leavesLostOut ? this.mayBeLostFor(run) : [])]
  }

  /**
   * Checks a call right after its effect.
   * @returns whether it has ended an outage by a failback
   */
  arrived(call: Call, run: StartedCommand): boolean {
    const { name, region = '', secret, user, pid } = call
    const isChange = isHook(call) || (HSM_WRITES.includes(name) && !isAdminName(user))
    const isOrdinary = run.command !== 'failback' && !namesLost(run)
    if (isChange && isOrdinary && this.lostFor(run).includes(region) && this.#hasReadAll(run))
      this.fail(9, `run ${pid} is a ${run.command}, and changes ${region}, which is lost`)
    return name === 'PutSecretValue' && secret === STATE && this.#stateWritten(call, run)
  }

  /** Promise 3: a failover that says "works" is remembered there, and a failback that is done has ended it. */
  ended(run: StartedCommand, { summary, working }: Claims): void {
    const { pid } = run.process
    const own = this.#declarations.filter((one) => one.run === run).map(({ region }) => region)
    const forgetful = working.find((region) => !own.includes(region))
    if (namesLost(run) && forgetful)
      this.fail(3, `run ${pid} has failed over to ${forgetful}, which doesn't know that`)
    const open = this.#declarations.find(
      ({ region, from, until }) =>
        until === Infinity && from < run.startedAt - MAX_READ_LAG_MS && !run.skip.includes(region),
    )
    if (run.command === 'failback' && summary === 'done' && open)
      this.fail(3, `run ${pid} has failed back, but the outage is still open in ${open.region}`)
  }

  #stateWritten(call: Call, run: StartedCommand): boolean {
    const { region = '', pid } = call
    const before = this.#states.get(region)
    const after = this.world.state(region)
    if (after === null || after.revision === before?.revision) return false
    this.#states.set(region, after)
    if (run.command === 'job') this.#requireHeld(call, run, before, after)
    if (JSON.stringify(after.outages) === JSON.stringify(before?.outages ?? [])) return false

    if (run.command !== 'failover' && run.command !== 'failback')
      this.fail(9, `run ${pid} is a ${run.command}, and changes the outages of ${region}`)
    const now = this.world.time.now()
    for (const one of this.#declarations)
      if (one.region === region) one.until = Math.min(one.until, now)
    const last = after.outages.at(-1)
    if (last?.ended === null)
      this.#declarations.push({ region, lost: last.lost, run, from: now, until: Infinity })
    const isExact = run.command === 'failback' || namesLost(run)
    const named = run.skip.filter((word) => !word.startsWith('hsm-'))
    const lost = last?.ended === null ? last.lost : []
    if (isExact && String(lost.toSorted()) !== String([...new Set(named)].sort()))
      this.fail('of the command', `after run ${pid}, ${region} takes [${lost}] for lost`)
    return run.command === 'failback'
  }

  /** A job that comes after a failover writes nothing, and one that was under way only ends its stage. */
  #requireHeld(call: Call, job: StartedCommand, before: State | undefined, after: State): void {
    const { region, pid, sentAt } = call
    const open = this.#declarations.filter(({ until }) => until === Infinity)
    const isAware = open.some(({ from }) => from < job.startedAt)
    const isBeginning = after.changing !== null && !before?.changing
    // Exception "stage-under-way": a job whose last look came before the failover begins its stage.
    const look = this.world.calls
      .matching({ pid, secret: STATE })
      .findLast((one) => one.sentAt < sentAt && one.region !== region)
    const lookedAt = Math.min(sentAt, look?.sentAt ?? sentAt)
    const mustKnow = open.some(
      (one) => one.region === region || one.from < lookedAt - MAX_UNAWARE_MS,
    )
    const isLease = after.lease !== null && after.lease.holder !== before?.lease?.holder
    const wasLong = open.some(({ from }) => from < job.startedAt - MAX_READ_LAG_MS)
    if ((isBeginning && (isAware || mustKnow)) || (isLease && wasLong))
      this.fail(9, `run ${pid} is a job, and goes on in ${region} after a failover`)
  }

  #readableBy({ startedAt, skip }: StartedCommand): Declaration[] {
    return this.#declarations.filter(
      ({ region, until }) => until >= startedAt - MAX_READ_LAG_MS && !skip.includes(region),
    )
  }

  /** A run can't know of an outage if the Region that has it didn't answer. */
  #hasReadAll(run: StartedCommand): boolean {
    const { pid } = run.process
    return this.#readableBy(run).every(({ region }) =>
      this.world.calls.matching({ pid, region, secret: STATE }).some((call) => call.isAnswered),
    )
  }
}

/** Tells whether a command is a failover with `--lost`. */
function namesLost({ command, skip }: StartedCommand): boolean {
  return command === 'failover' && skip.some((word) => !word.startsWith('hsm-'))
}
