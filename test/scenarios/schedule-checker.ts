import type { Call } from '../world/calls.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'

/** The setting `every` in the scenarios that have jobs. */
export const EVERY_MS = 86_400_000

/** The most by which two hosts' clocks differ, as the promises assume. */
const MAX_SKEW_MS = 10_000
/** How long before a rotation is due a job may start it. */
const MAX_EARLY_MS = 3_600_000

type State = NonNullable<ReturnType<World['state']>>

/**
 * Checks that a job rotates only when that is due, finishes only what jobs have begun, and
 * overrules no person.
 */
export class ScheduleChecker {
  /** Each Region's newest revision. */
  readonly #states = new Map<string, State>()
  /** The run that has first written each decision. */
  readonly #deciders = new Map<string, StartedCommand>()
  /** When each Region's newest revision was written, and by which run. */
  readonly #writes = new Map<string, { at: number; run: StartedCommand }>()
  /** For each Region, the decision whose change was unfinished when a failover ended there. */
  readonly #interrupted = new Map<string, { key: string; at: number }>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Checks a write to the users' state right after its effect. */
  onStateWrite({ region = '', pid }: Call, run: StartedCommand): void {
    const before = this.#states.get(region)
    const after = this.world.state(region)
    if (after === null || after.revision === before?.revision) return
    this.#states.set(region, after)
    this.#writes.set(region, { at: this.world.time.now(), run })
    for (const key of after.decisions.map(keyOf))
      if (!this.#deciders.has(key)) this.#deciders.set(key, run)
    const violation = run.command === 'job' ? this.#findViolation(run, before, after) : null
    if (violation !== null) this.fail(`run ${pid} is a job, and ${violation} in ${region}`)
  }

  /** Notes the changes that a failover has interrupted, as far as it could see them. */
  onRunEnd(run: StartedCommand, { error, working }: Claims): void {
    if (run.command !== 'failover' || error || run.process.signal.aborted) return
    const calls = this.world.calls.matching({ pid: run.process.pid })
    if (calls.some(({ fault, isAnswered }) => fault || !isAnswered)) return
    // No job may finish these after the failback either, since the traffic may still be there.
    for (const region of working) {
      const state = this.#states.get(region)
      const last = state?.decisions.at(-1)
      const write = this.#writes.get(region)
      const wasSeen = write?.run === run || (write?.at ?? 0) < run.startedAt - MAX_READ_LAG_MS
      if (wasSeen && last && (state?.changing || state?.lastPublished !== last.generation))
        this.#interrupted.set(region, { key: keyOf(last), at: this.world.time.now() })
    }
  }

  /** Says what a job has done wrong with a write to the state, or returns null. */
  #findViolation(run: StartedCommand, before: State | undefined, after: State): string | null {
    const latest = this.world.time.now() + MAX_SKEW_MS
    const replacedLease = after.lease?.holder === before?.lease?.holder ? null : before?.lease
    if (after.lease && replacedLease && Date.parse(replacedLease.until) > latest)
      return 'takes a running lease'

    const decision = after.decisions.at(-1)
    if (decision === undefined) return null
    const isNew = keyOf(decision) !== keyOf(before?.decisions.at(-1))
    if (after.changing === null && !isNew) return null
    const decider = this.#deciders.get(keyOf(decision))
    if (decider?.command !== 'job') return "goes on with a person's change"
    const hasFailedOver = [...this.#interrupted.values()].some(
      ({ key, at }) => key === keyOf(decision) && at < run.startedAt,
    )
    if (hasFailedOver && after.changing?.owesAfterChange && !before?.changing?.owesAfterChange)
      return 'resumes a change that a failover has interrupted'
    return decider === run && isNew ? this.#findEarlyRotation(before, after) : null
  }

  /**
   * Says why a job shouldn't have begun a rotation, or returns null. A job's new decision is
   * checked when a Region gets it, which may be long before its stage.
   */
  #findEarlyRotation(before: State | undefined, after: State): string | null {
    const latest = this.world.time.now() + MAX_SKEW_MS
    const wasPending =
      (before?.decisions.at(-1)?.generation ?? null) !== (before?.lastPublished ?? null)
    if (before?.changing || wasPending) return 'makes a second password'
    if (after.decisions.at(-2)?.kind === 'rollback') return 'rotates after a rollback'
    const previous = after.generations.find(({ id }) => id === before?.lastPublished)
    if (
      previous &&
      latest < Date.parse(previous.since ?? previous.createdAt) + EVERY_MS - MAX_EARLY_MS
    )
      return 'rotates early'
    return null
  }
}

function keyOf(decision: State['decisions'][number] | undefined): string {
  return `${decision?.at} ${decision?.generation}`
}
