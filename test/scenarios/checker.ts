import { groupBy } from '../../src/core/collections.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { RunEvent } from '../../src/core/io/io.js'
import type { Credential } from '../../src/core/model/password.js'
import type { Secret } from '../../src/core/text/secret.js'
import { includesCredentials } from '../../src/family/secrets/credentials.js'
import { hasPassword } from '../../src/simulator/hsm/user.js'
import { type Call, HSM_WRITES, isHook, JOURNAL } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import {
  ADMIN_SECRET,
  ADMIN_STATE,
  FIRST_PASSWORD,
  isAdminName,
  KEY_MEMORY,
  STATE,
} from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import { AdminChecker } from './admin-checker.js'
import { ColdStartChecker } from './cold-start-checker.js'
import type { Claims, StartedCommand } from './commands.js'
import { DeletionChecker } from './deletion-checker.js'
import { DoneChecker } from './done-checker.js'
import { FailoverChecker } from './failover-checker.js'
import { IntentChecker } from './intent-checker.js'
import { KeyChecker } from './key-checker.js'
import type { Log } from './log.js'
import { PlanChecker } from './plan-checker.js'
import { RefusalChecker } from './refusal-checker.js'
import { RestartChecker } from './restart-checker.js'
import { ScheduleChecker } from './schedule-checker.js'
import { StageChecker } from './stage-checker.js'
import { TakeoverChecker } from './takeover-checker.js'
import { UserSwitchChecker } from './user-switch-checker.js'
import type { Violation } from './violation.js'

/**
 * Watches every call of a scenario, and compares what lockstep does and says with what the HSMs
 * have. It passes calls, events and results on to the more specific checkers. Wherever one of them
 * makes an exception, a comment gives its name and reason, and README.md has a row for it.
 */
export class Checker {
  violation: Violation | null = null
  /** The passwords that people have chosen, which the state needn't have. */
  readonly manualPasswords: Secret[] = [FIRST_PASSWORD]
  /** When `excuse` was last called for each HSM, unless a repair has followed. */
  readonly #excusedAt = new Map<PlacedHsm, number>()
  /** The HSMs that `--start` has created, and that nothing but lockstep has changed since. */
  readonly #pristine = new Set<PlacedHsm>()
  /** The run that has written each Region's newest revision. */
  readonly #writers = new Map<string, { pid: number; revision: number; at: number }>()
  /** The Regions whose applications lockstep has stopped, and not started again. */
  readonly #stopped = new Set<string>()
  /** The Regions in which `after-change` has begun, and hasn't succeeded since. */
  readonly #restarting = new Set<string>()
  /** The runs that have created a published user with CMU, on a cluster of which no HSM had it. */
  readonly #recreators = new Set<StartedCommand>()
  readonly admins: AdminChecker
  readonly restarts: RestartChecker
  readonly intent: IntentChecker
  readonly keys: KeyChecker
  readonly deletions: DeletionChecker
  readonly userSwitches: UserSwitchChecker
  readonly coldStarts: ColdStartChecker
  readonly failovers: FailoverChecker
  readonly done: DoneChecker
  readonly #plans: PlanChecker
  readonly #refusals: RefusalChecker
  readonly #takeovers: TakeoverChecker
  readonly #schedule: ScheduleChecker
  readonly #stages: StageChecker

  /**
   * Creates the checkers for a world.
   * @param hasKeys whether the family's utility can list keys
   */
  constructor(
    private readonly world: World,
    private readonly log: Log,
    private readonly hasKeys: boolean,
  ) {
    this.failovers = new FailoverChecker(world, (promise, reason) => this.fail(promise, reason))
    this.#refusals = new RefusalChecker(world, (reason) => this.fail(5, reason))
    this.#schedule = new ScheduleChecker(world, (reason) => this.fail('of the schedule', reason))
    this.#takeovers = new TakeoverChecker(world, (reason) => this.fail(1, reason))
    const facts = {
      writerOf: (region: string) => this.#writers.get(region)?.pid,
      hasLostLease: (pid: number, region: string) => this.#takeovers.hasLostLease(pid, region),
      isExcused: (region: string) => world.hsms.in(region).some((hsm) => this.#excusedAt.has(hsm)),
    }
    this.#stages = new StageChecker(world, facts, this.failovers, (promise, reason) =>
      this.fail(promise, reason),
    )
    this.restarts = new RestartChecker(world, this.failovers, (reason) => this.fail(9, reason))
    this.intent = new IntentChecker(world, this.failovers, (reason) =>
      this.fail('of the command', reason),
    )
    this.admins = new AdminChecker(world, (promise, reason) => this.fail(promise, reason))
    this.userSwitches = new UserSwitchChecker(world, (reason) => this.fail(3, reason))
    this.done = new DoneChecker(world, (reason) => this.fail(3, reason))
    this.#plans = new PlanChecker(
      world,
      (run) => this.done.isUndisturbed(run),
      (reason) => this.fail('of the plan', reason),
    )
    this.coldStarts = new ColdStartChecker(world, (reason) => this.fail('of the command', reason))
    this.deletions = new DeletionChecker(world, this.failovers, (promise, reason) =>
      this.fail(promise, reason),
    )
    this.keys = new KeyChecker(
      world,
      this.failovers,
      this.deletions,
      (run, hsm) => this.#wasExcusedDuring(run, hsm),
      (promise, reason) => this.fail(promise, reason),
    )
    world.cloud.onHsmChanged = (hsm) => this.#onHsmStarted(hsm)
  }

  /** Records a broken promise. It doesn't throw, because lockstep might catch that. */
  fail(promise: Violation['promise'], reason: string): void {
    if (this.violation !== null) return
    this.violation = { promise, reason }
    this.log.add(`PROMISE ${promise} IS BROKEN: ${reason}`)
    for (const process of this.world.processes) process.kill()
  }

  /**
   * Allows the HSMs of a place to refuse their password until the next repair.
   * Exception "until-repair": lockstep can't answer for an HSM that is new or skipped, or if a
   * person or another tool has changed that HSM or its Region's secret.
   */
  excuse(place?: string): void {
    this.done.onFault()
    for (const hsm of this.world.hsms.in(place)) {
      this.#excusedAt.set(hsm, this.world.time.now())
      this.#pristine.delete(hsm)
    }
  }

  /** Checks a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    const { name, region = '', outcome, user, secret } = call
    if (run.skip.includes(region)) this.fail(1, `run ${call.pid} calls ${region}, which it skips`)
    if (call.label === JOURNAL) return
    this.done.onCall(call, run)
    this.deletions.onCall(call, run)
    // The key memory shares the state's secret, but the checkers below mean only the state.
    if (outcome === undefined || call.label === KEY_MEMORY) return
    if (this.failovers.onCall(call, run)) this.keys.onOutageEnd(run)
    this.#takeovers.onCall(call)
    this.#refusals.onCall(call, run)
    if (isAdminName(user) || secret === ADMIN_STATE || secret === ADMIN_SECRET)
      this.admins.onCall(call, run)
    else if (isHook(call)) this.#onHook(call)
    else if (HSM_WRITES.includes(name)) this.#onHsmWrite(call, run)
    else if (name === 'PutSecretValue') this.#onSecretWrite(call, run)
    if (name === 'createUser' && outcome === 'done') this.#onUserCreated(call, run)
    this.#stages.onCall(call, run)
    this.restarts.onCall(call, run)
    this.intent.onCall(call, run)
    this.keys.onCall(call, run)
    this.userSwitches.onCall(call, run)
    this.coldStarts.onCall(call, run)
  }

  /**
   * Checks an event. "Verified" and "accepted" must follow a successful login that came after the
   * run's last write to that HSM (promise 3).
   */
  onEvent(event: RunEvent, run: StartedCommand): void {
    const { pid } = run.process
    this.#stages.onEvent(event, run)
    this.restarts.onEvent(event, run)
    if (event.type !== 'verified' && event.type !== 'accepted') return
    for (const hsmId of event.hsmIds) {
      const last = this.world.calls.all.findLast(
        (call) =>
          call.pid === pid && event.user.endsWith(`:${call.user}`) && call.hsmIds?.includes(hsmId),
      )
      if (last?.name === 'login' && last.outcome === 'done') this.#refusals.forget(last)
      else this.fail(3, `run ${pid} calls ${hsmId} ${event.type} without a login`)
    }
  }

  /** Checks what a run has returned or thrown. */
  onRunEnd(run: StartedCommand, result: Claims | Error): void {
    this.#refusals.onRunEnd(run)
    this.restarts.onRunEnd(run, result instanceof Error ? null : result)
    this.#requireCleanEnd(run, result)
    if (result instanceof Error) return
    if (result.summary === 'paused' && !result.next?.command)
      this.fail(10, `run ${run.process.pid} pauses, and names no command`)
    this.#plans.onRunEnd(run, result)
    if (run.command === 'admin') {
      for (const region of result.repaired) this.admins.requireRotated(region, run)
      return
    }
    this.#requireCreationReported(run, result)
    this.#schedule.onRunEnd(run, result)
    this.failovers.onRunEnd(run, result)
    this.deletions.onRunEnd(run, result)
    this.keys.onRunEnd(run, result)
    this.userSwitches.onRunEnd(run, result)
    this.coldStarts.onRunEnd(run, result)
    this.done.onRunEnd(run, result)
    for (const region of result.withKeys) this.#requireKeys(region, run)
    for (const region of result.repaired) this.#requireRepaired(region, run)
    for (const region of result.working) this.#requireWorking(region, run)
    for (const region of result.ready)
      if (this.#isUntouched(region, run)) this.#requireCurrent(region)
  }

  /** Checks that a run hasn't crashed, or left a session open, whose login could block a repair. */
  #requireCleanEnd({ process }: StartedCommand, result: Claims | Error): void {
    if (result instanceof Error && !(result instanceof LockstepError))
      this.fail(4, `run ${process.pid} has crashed: ${result.stack}`)
    if (process.sessions.size > 0) this.fail(4, `run ${process.pid} leaves a session open`)
  }

  /** Tells whether logins with all these credentials would succeed on an HSM. */
  accepts(hsm: PlacedHsm, credentials: readonly Credential[]): boolean {
    const { hsms } = this.world
    // Exception "hidden-refusal": a login may succeed although one HSM of the cluster would refuse
    // it.
    const asked =
      hsms.fleet.switches.cliLoginRefusedByOne === 'success' ? hsms.in(hsm.clusterId) : [hsm]
    return credentials.every(({ user, password }) =>
      asked.some(({ hsmId }) => hsms.accept(user.name, password, hsmId)),
    )
  }

  /**
   * Excuses an HSM that `--start` has created. It counts as new for every run except its creator.
   */
  #onHsmStarted(hsm: PlacedHsm): void {
    const isNew = hsm.state !== 'ACTIVE'
    const isPristine = isNew || this.#pristine.has(hsm)
    if (isNew) this.admins.onHsmAdded(hsm)
    this.excuse(hsm.hsmId)
    if (isPristine) this.#pristine.add(hsm)
  }

  #onHook({ name, pid, region = '', outcome }: Call): void {
    const hasStarted = name === 'after-change' && outcome === 'done'
    if (hasStarted) {
      this.#stopped.delete(region)
      this.#restarting.delete(region)
    }
    // Exception "late-hook": a hook of a run that was taken over can still finish. It may stop the
    // applications, or start them with a password that locks their user.
    if (this.#takeovers.hasLostLease(pid, region)) this.excuse(region)
    else if (name === 'before-change') this.#stopped.add(region)
    else if (hasStarted)
      this.#requireAccepted(1, region, this.world.applications.running.get(region) ?? [])
    else this.#restarting.add(region)
  }

  #onHsmWrite({ region = '', hsmIds = [], user = '', pid }: Call, run: StartedCommand): void {
    if (run.command === 'check') this.fail(1, `run ${pid} is a check, and changes an HSM`)
    if (run.command === 'admin' || !this.world.settings.users.some(({ name }) => name === user))
      this.fail(6, `run ${pid} changes ${user}`)
    const written = hsmIds.flatMap((hsmId) => this.world.hsms.in(hsmId))
    for (const hsm of written) this.#requireStored(hsm, user)
    this.#checkInvariants(region)
  }

  #onUserCreated({ region = '', clusterId, user = '' }: Call, run: StartedCommand): void {
    const isFirst =
      this.world.hsms.in(clusterId).filter(({ hsm }) => hsm.findByName(user)).length === 1
    const isPublished = this.world.published(region).some((login) => login.user.name === user)
    if (!this.hasKeys && isFirst && isPublished) this.#recreators.add(run)
  }

  /** Checks that a run doesn't end with 0 after it has created a lost user with CMU (promise 3). */
  #requireCreationReported(run: StartedCommand, result: Claims): void {
    if (result.summary === 'done' && this.#recreators.has(run))
      this.fail(3, `run ${run.process.pid} is done, although it has had to create a lost user`)
  }

  #onSecretWrite(call: Call, run: StartedCommand): void {
    const { region = '', secret, pid } = call
    if (secret === STATE) this.#schedule.onStateWrite(call, run)
    const revision = this.world.state(region)?.revision ?? 0
    if (secret === STATE && revision !== this.#writers.get(region)?.revision)
      this.#writers.set(region, { pid, revision, at: this.world.time.now() })
    for (const word of run.skip) if (word.startsWith('hsm-')) this.excuse(word)
    this.#checkInvariants(region)
  }

  /** Checks that a Region's state admits whatever keeps its applications from working. */
  #checkMarks(region: string): void {
    const { world } = this
    const changing = world.state(region)?.changing
    if (changing?.stopped) return
    // Promise 8 adds the Regions that are changing, but aren't said to be stopped.
    const promise = changing ? 8 : 1
    this.#requireAccepted(promise, region, world.published(region))
    if (world.applications.formerSecrets.size > 0)
      this.#requireAccepted(promise, region, world.readByApplications(region))
    if (this.#stopped.has(region))
      this.fail(promise, `the applications in ${region} are stopped, but its state doesn't say so`)
    if (!this.#restarting.has(region)) return
    if (!changing?.owesAfterChange)
      this.fail(promise, `after-change has failed in ${region}, but its state doesn't owe it`)
    // After a failed rollout, applications may still be running as the other alternating user.
    this.#requireAccepted(promise, region, world.applications.running.get(region) ?? [])
  }

  /** Checks what must be true of a Region at every moment. */
  #checkInvariants(region: string): void {
    const { world } = this
    const state = world.state(region)
    const published = world.published(region)
    this.#checkMarks(region)

    // Exception "inactive-user": with `alternate`, only the published user is repaired, and the
    // inactive user's password may be dropped.
    const users = world.settings.alternate
      ? published.map(({ user }) => user)
      : world.settings.users
    for (const hsm of this.#unexcusedHsms(region)) {
      for (const { name } of users) {
        this.#requireStored(hsm, name)
        const record = state?.clusters[hsm.clusterId]?.users[`CU:${name}`]
        const credentials = world.credentialsOf(region, record?.generation)
        const verified = credentials.filter(({ user }) => user.name === name)
        if (verified.length > 0) this.#requireAccepted(3, hsm.hsmId, verified)
      }
    }
  }

  /** Checks that a Region's state has the password that lockstep has set on an HSM (promise 2). */
  #requireStored({ hsm, hsmId, region }: PlacedHsm, name: string): void {
    const user = hsm.findByName(name)
    const generations = this.world.state(region)?.generations ?? []
    const stored = generations.flatMap(({ passwords }) => passwords[`CU:${name}`] ?? [])
    const known = [...this.manualPasswords.map((password) => password.reveal()), ...stored]
    if (user !== undefined && !known.findLast((password) => hasPassword(user, password)))
      this.fail(2, `the state in ${region} lacks the password of ${name} on ${hsmId}`)
  }

  /**
   * Checks that a Region has the desired password after a change has said that it's done, whatever
   * had happened before (promise 3).
   */
  #requireRepaired(region: string, run: StartedCommand): void {
    if (this.#writers.get(region)?.pid !== run.process.pid) return
    for (const hsm of this.world.hsms.in(region))
      if (!this.#wasExcusedDuring(run, hsm)) this.#excusedAt.delete(hsm)
    this.#requireAccepted(3, region, this.#desiredCredentials(region))
    if (run.command !== 'failback') this.#requireRecentLogin(region, run)
    if (!this.#isUntouched(region, run)) return
    this.#requireCurrent(region)
    this.intent.onRepaired(region, run)
  }

  /**
   * Checks that each cluster of a Region has answered the run's last call, and has accepted a login
   * since the run started the applications there (promise 3).
   */
  #requireRecentLogin(region: string, { process: { pid } }: StartedCommand): void {
    const calls = this.world.calls.matching({ pid, region })
    // A failed ping only shows that a session is gone.
    const hsmCalls = calls.filter(({ name, hsmIds }) => hsmIds && name !== 'ping')
    const startedAt = calls.findLast(({ name }) => name === 'after-change')?.sentAt ?? 0
    for (const [clusterId, clusterCalls] of groupBy(hsmCalls, (call) => call.clusterId)) {
      if (!clusterCalls.at(-1)?.isAnswered)
        this.fail(3, `run ${pid} says that ${region} works, but ${clusterId} didn't answer`)
      if (
        !clusterCalls.some(
          (call) => call.name === 'login' && call.outcome === 'done' && call.sentAt > startedAt,
        )
      )
        this.fail(3, `run ${pid} says that ${region} works, without a login after its after-change`)
    }
  }

  /**
   * Checks the claim that a Region works: the run has logged in, and applications could too
   * (promise 3).
   */
  #requireWorking(region: string, run: StartedCommand): void {
    const { pid } = run.process
    const logins = this.world.calls.matching({ pid, name: 'login', region, outcome: 'done' })
    if (logins.length === 0) this.fail(3, `run ${pid} says without a login that ${region} works`)
    this.#requireRecentLogin(region, run)
    if (!this.#isUntouched(region, run)) return
    const hsms = this.world.hsms
      .in(region)
      .filter(({ hsmId, state }) => state === 'ACTIVE' && !run.skip.includes(hsmId))
    const refusing = hsms.find((hsm) => !this.accepts(hsm, this.world.readByApplications(region)))
    if (refusing)
      this.fail(3, `run ${pid} says that ${region} works, but ${refusing.hsmId} refuses`)
  }

  /**
   * Checks that a user who is said to work sees a key (promise 3). This applies only if users
   * alternate, or the run has started the cluster.
   */
  #requireKeys(region: string, run: StartedCommand): void {
    if (!this.#isUntouched(region, run) || !this.hasKeys) return
    const hsms = this.world.hsms
      .in(region)
      .filter(({ state }) => state === 'ACTIVE')
      .filter((hsm) => this.world.settings.alternate || this.coldStarts.creatorOf(hsm) === run)
    for (const { user } of this.world.published(region)) {
      const keyless = hsms.find(({ clusterId }) => !this.world.hsms.hasKey(user.name, clusterId))
      if (keyless)
        this.fail(
          3,
          `run ${run.process.pid} doesn't say that ${user.name} has no key on ${keyless.clusterId}`,
        )
    }
  }

  /** Checks that a Region has published the desired passwords, and isn't marked as changing. */
  #requireCurrent(region: string): void {
    const published = this.world.published(region)
    const hasPublishedDesired = this.#desiredCredentials(region).every(({ user, password }) =>
      published.some(
        (credential) => credential.user.name === user.name && credential.password.equals(password),
      ),
    )
    if (!includesCredentials(published, this.world.readByApplications(region)))
      this.fail(3, `${region} is said to be right, but its applications read an outdated secret`)
    if (!hasPublishedDesired || this.world.state(region)?.changing)
      this.fail(3, `${region} is said to be right, but is behind or changing`)
  }

  #requireAccepted(
    promise: Violation['promise'],
    place: string,
    credentials: readonly Credential[],
  ): void {
    const refusing = this.#unexcusedHsms(place).find((hsm) => !this.accepts(hsm, credentials))
    if (refusing === undefined) return
    const names = credentials.map(({ password }) => this.log.aliasOf(password))
    const claim = promise === 3 ? 'lockstep has verified' : 'its Region has published'
    this.fail(promise, `${refusing.hsmId} (${refusing.region}) refuses ${names}, which ${claim}`)
  }

  #desiredCredentials(region: string): Credential[] {
    return this.world.credentialsOf(region, this.world.state(region)?.decisions.at(-1)?.generation)
  }

  #unexcusedHsms(place: string): PlacedHsm[] {
    return this.world.hsms.in(place).filter((hsm) => !this.#excusedAt.has(hsm))
  }

  /**
   * Tells whether a Region has HSMs, and only this run has changed it since the run could first
   * read it. Otherwise, what the run says may be outdated.
   */
  #isUntouched(region: string, run: StartedCommand): boolean {
    const writer = this.#writers.get(region)
    const isOvertaken =
      writer && writer.pid !== run.process.pid && writer.at >= run.startedAt - MAX_READ_LAG_MS
    const hsms = this.world.hsms.in(region)
    return !isOvertaken && hsms.length > 0 && !hsms.some((hsm) => this.#wasExcusedDuring(run, hsm))
  }

  /** Tells whether an HSM was excused after the oldest moment that the run's reads may show. */
  #wasExcusedDuring(run: StartedCommand, hsm: PlacedHsm): boolean {
    if (this.#pristine.has(hsm) && this.coldStarts.creatorOf(hsm) === run) return false
    return (this.#excusedAt.get(hsm) ?? 0) >= run.startedAt - MAX_READ_LAG_MS
  }
}
