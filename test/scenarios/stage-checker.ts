import { drawLines } from '../../src/cli/render/lines.js'
import { renderPlan } from '../../src/cli/views/plan.js'
import type { RunEvent } from '../../src/core/io/io.js'
import type { Credential } from '../../src/core/model/password.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { hasAllCredentials, includesCredentials } from '../../src/family/secrets/credentials.js'
import { IN_FLIGHT_WRITES } from '../../src/rotation/apply/waits.js'
import { type Call, HSM_WRITES, isHook } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { StartedCommand } from './commands.js'
import { hidesRefusal } from './done-checker.js'
import type { FailoverChecker } from './failover-checker.js'

const ONLY_STAGE = 'the only one'

/** What the rest of the checker knows of a Region. */
interface RegionFacts {
  /** Returns the run that has written the newest revision of its state. */
  writerOf(region: string): number | undefined
  /** Tells whether another run has taken its lease since this run had it. */
  hasLostLease(pid: number, region: string): boolean
  /** Tells whether `Checker.excuse` was called for any of its HSMs since its last repair. */
  isExcused(region: string): boolean
}

type State = NonNullable<ReturnType<World['state']>>

/**
 * Checks that a change stops one stage at a time (promise 8). It also checks that, while a Region
 * is stopped or lost, only a person who has been warned stops a Region that works (promise 9).
 */
export class StageChecker {
  /** Each Region's newest revision. */
  readonly #states = new Map<string, State>()
  /** The revision that each Region had before its lease was last taken. */
  readonly #beforeLease = new Map<string, State | undefined>()
  /** Whether another tool had changed a Region's secret when its lease was last taken. */
  readonly #wasOverwritten = new Map<string, boolean>()
  /** Whether the logins hid one HSM's refusal when a Region's lease was last taken. */
  readonly #hadHiddenRefusal = new Map<string, boolean>()
  /** Whether a Region had published no password when its lease was last taken. */
  readonly #hadPublishedNothing = new Map<string, boolean>()
  /** Whether an edit had left a user without a published password when the lease was last taken. */
  readonly #hadUnpublishedEdit = new Map<string, boolean>()
  /** When each Region that is stopped or owes `after-change` was marked as that, by any run. */
  readonly #owingSince = new Map<string, number>()
  /** The stage that each run has begun last, and when. */
  readonly #stages = new Map<
    StartedCommand,
    { stage: number; regions: readonly string[]; at: number }
  >()
  /** How often a run has taken another's lease in a Region that was changing. */
  #takeovers = 0
  readonly #firstSettings: World['settings']

  constructor(
    private readonly world: World,
    private readonly facts: RegionFacts,
    private readonly failovers: FailoverChecker,
    private readonly fail: (promise: 8 | 9, reason: string) => void,
  ) {
    this.#firstSettings = world.settings
  }

  get #wasEdited(): boolean {
    return this.world.settings !== this.#firstSettings
  }

  /** Checks a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    const { name, region = '', pid } = call
    if (name === 'PutSecretValue' && call.secret === STATE) this.#onStateWrite(call, run)
    // Exception "late-hook": a hook of a run that was taken over can still finish.
    if (isHook(call) && this.facts.hasLostLease(pid, region)) return
    if (name === 'before-change' && !this.#states.get(region)?.changing?.stopped)
      this.fail(8, `run ${pid} stops ${region}, whose state doesn't say so`)
    const isChange = isHook(call) || (HSM_WRITES.includes(name) && !isAdminName(call.user))
    // A write that arrives after the run has ended or lost its lease can't be judged by what the
    // Region needs now. `TakeoverChecker` looks at when it was sent.
    const isLate = run.process.end !== null || this.facts.hasLostLease(pid, region)
    if (isChange && run.command === 'failback' && !isLate && this.#needsNoFailback(region, run))
      this.fail(9, `run ${pid} is a failback, and doesn't leave ${region} alone`)
  }

  /**
   * Notes the start of a stage, and checks a failover's waits. After a single kill, a failover with
   * a secret may wait for in-flight writes only in an undo.
   */
  onEvent(event: RunEvent, run: StartedCommand): void {
    const { command, process } = run
    const { settings, processes, calls, time } = this.world
    if (event.type === 'stage-started') this.#stages.set(run, { ...event, at: time.now() })
    if (command !== 'failover' || settings.secret === undefined) return
    if (event.type !== 'wait-started' || event.what !== IN_FLIGHT_WRITES) return
    if (process.events.some(({ type }) => type === 'undo-started')) return
    const troubledRuns = processes.filter(
      ({ pid, state }) =>
        pid !== process.pid &&
        (state !== 'ended' || calls.all.some((call) => call.pid === pid && call.fault)),
    )
    const wasTakenOver = this.#takeovers > 1
    // Exception "failover-waits": a Region starts to refuse while its inactive user is being
    // changed.
    const isHarmed = settings.regions.some(
      (region) => this.facts.isExcused(region) && !this.#owingSince.has(region),
    )
    if (troubledRuns.length <= 1 && !wasTakenOver && !isHarmed)
      this.fail(
        8,
        `run ${process.pid} is a failover, and waits although it could finish the change`,
      )
  }

  #onStateWrite({ region = '' }: Call, run: StartedCommand): void {
    const before = this.#states.get(region)
    const after = this.world.state(region)
    if (after === null || after.revision === before?.revision) return
    this.#states.set(region, after)
    if (after.lease && after.lease.holder !== before?.lease?.holder)
      this.#onLeaseTaken(region, before)
    const isStopping = after.changing?.stopped && !before?.changing?.stopped
    if (isStopping && this.#works(region)) {
      this.#requireAllowed(region, run)
      if (before?.changing?.owesAfterChange) this.#requireReasonToStop(region, run, after)
      if (this.#wasEdited) this.#requireNoStopForEdit(region, run, after)
    }
    if (!after.changing?.owesAfterChange) this.#owingSince.delete(region)
    else if (!this.#owingSince.has(region)) {
      this.#requireOneStage(region, run)
      this.#owingSince.set(region, this.world.time.now())
    }
  }

  #onLeaseTaken(region: string, before: State | undefined): void {
    if (before?.changing && before.lease) this.#takeovers += 1
    this.#beforeLease.set(region, before)
    const recorded = this.world.credentialsOf(region, before?.lastPublished)
    const published = this.world.published(region)
    this.#wasOverwritten.set(region, !includesCredentials(recorded, published))
    this.#hadHiddenRefusal.set(region, hidesRefusal(this.world, region))
    this.#hadPublishedNothing.set(region, published.length === 0)
    const isComplete = hasAllCredentials(this.world.settings, published)
    this.#hadUnpublishedEdit.set(region, this.#wasEdited && !isComplete)
  }

  /** Checks that a run doesn't stop a Region that works only because it owes `after-change`. */
  #requireReasonToStop(region: string, run: StartedCommand, after: State): void {
    const next = this.world.credentialsOf(region, after.changing?.generation)
    if (!run.restart && includesCredentials(this.world.published(region), next))
      this.fail(9, `run ${run.process.pid} stops ${region}, which only owes after-change`)
  }

  /** Checks that a run doesn't stop a Region only to publish passwords that its HSMs accept. */
  #requireNoStopForEdit(region: string, run: StartedCommand, after: State): void {
    const next = this.world.credentialsOf(region, after.changing?.generation)
    const isKept = includesCredentials(next, this.world.readByApplications(region))
    if (!run.restart && isKept && this.#accepts(region, next))
      this.fail(9, `run ${run.process.pid} stops ${region}, although no password changes`)
  }

  #requireOneStage(region: string, run: StartedCommand): void {
    const {
      command,
      process: { pid },
    } = run
    // A returning Region can start only once the keys of all others can be listed.
    if (command === 'failover' || (command === 'failback' && !this.#works(region))) return
    // Exception "unrepaired-edit": that takes a published password of every user, so a failback
    // treats a Region without one as down.
    if (command === 'failback' && this.#hadUnpublishedEdit.get(region)) return
    // A failback must leave the Region with the traffic alone, even if an earlier run owes its hook.
    // If two Regions have each failed over from the other, either may be that one.
    const isLeftAlone = (name: string) =>
      command === 'failback' &&
      !this.#states.get(name)?.changing?.stopped &&
      !this.failovers.lostFor(run).includes(name) &&
      this.#beforeLease.get(name)?.changing?.owesAfterChange
    const stoppedByRun = [...this.#owingSince.keys()].filter(
      (name) => this.facts.writerOf(name) === pid && !isLeftAlone(name),
    )
    const outsideStage = stoppedByRun.find((name) => this.#stageOf(name) !== this.#stageOf(region))
    if (outsideStage) this.fail(8, `run ${pid} stops ${region} while ${outsideStage} is stopped`)
  }

  /** Checks the write with which a run is about to stop a Region that works. */
  #requireAllowed(region: string, run: StartedCommand): void {
    const { command, process, plans } = run
    if (command === 'failover')
      this.fail(9, `run ${process.pid} is a failover, and stops ${region}, which works`)
    // A returning Region has no traffic yet.
    if (command === 'failback' && this.failovers.mayBeLostFor(run).includes(region)) return
    const down = this.world.settings.regions.find(
      (other) => other !== region && this.#isDown(other, run),
    )
    if (down === undefined) return
    const [plan] = plans.slice(-1)
    const firstLines = plan ? drawLines(renderPlan(plan), NO_GLOBAL_FLAGS).slice(1, 3).join() : ''
    const isLost =
      this.failovers.mayBeLostFor(run).length > 0 && firstLines.includes('your traffic')
    const wasTold =
      command !== 'job' && firstLines.includes(region) && (isLost || firstLines.includes(down))
    if (!wasTold) this.fail(9, `run ${process.pid} stops ${region} unasked, while ${down} is down`)
  }

  /**
   * Tells whether a run must know that a Region is stopped or lost, or may be since it's skipped.
   */
  #isDown(region: string, run: StartedCommand): boolean {
    const { calls, cloud } = this.world
    if (run.skip.includes(region)) return true
    if (run.command !== 'failback' && this.failovers.lostFor(run).includes(region)) return true
    if ((this.#owingSince.get(region) ?? Infinity) < run.startedAt - MAX_READ_LAG_MS) return true
    // Exception "lost-unnoticed": a run looks at the other Regions only before each stage.
    const { stage = 1, at = 0 } = this.#stages.get(run) ?? {}
    const answers = calls.matching({ pid: run.process.pid, region, outcome: 'done' })
    return stage > 1 && cloud.unreachable.has(region) && answers.every(({ sentAt }) => sentAt < at)
  }

  /**
   * Tells whether a Region worked, and either isn't returning or had the right password already.
   */
  #needsNoFailback(region: string, run: StartedCommand): boolean {
    const before = this.#beforeLease.get(region)
    const hsms = this.world.hsms.in(region)
    if (!before || before.changing?.stopped || this.facts.isExcused(region)) return false
    // Exception "hidden-refusal": the failback's listing of users shows what the logins have hidden.
    if (this.#hadHiddenRefusal.get(region)) return false
    // Without a password, neither a login nor the keys could be tested there.
    if (this.#hadPublishedNothing.get(region) || this.#hadUnpublishedEdit.get(region)) return false
    // Only HSMs are excused, and a cold Region has none.
    if (hsms.length === 0 && this.#wasOverwritten.get(region)) return false
    const desired = this.world.state(region)?.decisions.at(-1)?.generation
    if (hsms.length > 0 && !this.failovers.mayBeLostFor(run).includes(region)) {
      // Without stages, all Regions may get their password from one place, so they must have the
      // same.
      const mustFollow = this.#stageOf(region) === ONLY_STAGE && before.lastPublished !== desired
      return !mustFollow && this.#hadNoRefusal(before)
    }
    const isVerified = hsms.every(({ clusterId }) =>
      Object.values(before.clusters[clusterId]?.users ?? {}).some(
        (user) => user.generation === desired,
      ),
    )
    const isDesired =
      before.lastPublished === desired && before.decisions.at(-1)?.generation === desired
    return !before.changing && isDesired && isVerified && this.#hadNoRefusal(before)
  }

  #hadNoRefusal({ clusters }: State): boolean {
    const users = Object.values(clusters).flatMap((cluster) => Object.entries(cluster.users))
    return users.every(([name, { refused }]) => name.startsWith('CO:') || refused.length === 0)
  }

  #works(region: string): boolean {
    const isReachable = this.world.hsms.in(region).every((hsm) => hsm.isReachable)
    const isAccepted = this.#accepts(region, this.world.readByApplications(region))
    return isReachable && !this.facts.isExcused(region) && isAccepted
  }

  #accepts(region: string, credentials: readonly Credential[]): boolean {
    return (
      credentials.length > 0 &&
      credentials.every(({ user, password }) => this.world.hsms.accept(user.name, password, region))
    )
  }

  /** Names the stage that lockstep.yaml gives a Region. */
  #stageOf(region: string): string {
    const { stages, secret, members } = this.world.settings
    if (stages === undefined && secret === undefined) return ONLY_STAGE
    const named = stages?.find((stage) => stage.some((name) => name === region))
    const isCold = members.every((member) => member.region !== region || member.role === 'cold')
    return named?.join() ?? (isCold ? 'cold' : region)
  }
}
