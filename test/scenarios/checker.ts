import { groupBy } from '../../src/core/collections.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { RunEvent } from '../../src/core/io/io.js'
import type { Credential } from '../../src/core/model/password.js'
import type { Secret } from '../../src/core/text/secret.js'
import { hasPassword } from '../../src/simulator/hsm/user.js'
import { type Call, HSM_WRITES, isHook } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import { ADMIN_SECRET, ADMIN_STATE, FIRST_PASSWORD, isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import { Admins } from './admins.js'
import type { Claims, StartedCommand } from './commands.js'
import { Failovers } from './failovers.js'
import { Intentions } from './intentions.js'
import { Keys } from './keys.js'
import type { Log } from './log.js'
import { Refusals } from './refusals.js'
import { Restarts } from './restarts.js'
import { Schedule } from './schedule.js'
import { Stages } from './stages.js'
import { Starts } from './starts.js'
import { Takeovers } from './takeovers.js'
import { UserSwitches } from './user-switches.js'
import type { Violation } from './violation.js'

/**
 * Watches every call of a scenario, and compares what lockstep does and says with what the HSMs have.
 * A comment names each exception and gives its reason, and README.md has a row with that name.
 */
export class Checker {
  violation: Violation | null = null
  /** The passwords that people have chosen, which the state needn't have. */
  readonly handMade: Secret[] = [FIRST_PASSWORD]
  /** When others last meddled with an HSM or its Region's secret, unless a repair has followed. */
  readonly #meddledAt = new Map<PlacedHsm, number>()
  /** The HSMs of `--start` that others haven't meddled with. */
  readonly #pristine = new Set<PlacedHsm>()
  /** The run that has written each Region's newest revision. */
  readonly #writers = new Map<string, { pid: number; revision: number; at: number }>()
  /** The Regions whose applications lockstep has stopped, and not started again. */
  readonly #stopped = new Set<string>()
  readonly admins: Admins
  readonly restarts: Restarts
  readonly intentions: Intentions
  readonly keys: Keys
  readonly switches: UserSwitches
  readonly starts: Starts
  readonly failovers: Failovers
  readonly #refusals: Refusals
  readonly #takeovers: Takeovers
  readonly #schedule: Schedule
  readonly #stages: Stages

  /** @param hasKeys whether the family's utility can list keys */
  constructor(
    private readonly world: World,
    private readonly log: Log,
    private readonly hasKeys: boolean,
  ) {
    this.failovers = new Failovers(world, (promise, reason) => this.fail(promise, reason))
    this.#refusals = new Refusals(world, (reason) => this.fail(5, reason))
    this.#schedule = new Schedule(world, (reason) => this.fail('of the schedule', reason))
    this.#takeovers = new Takeovers(world, (reason) => this.fail(1, reason))
    const witness = {
      writerOf: (region: string) => this.#writers.get(region)?.pid,
      isExcused: (region: string) => world.hsms.in(region).some((hsm) => this.#meddledAt.has(hsm)),
    }
    this.#stages = new Stages(world, witness, this.failovers, (promise, reason) =>
      this.fail(promise, reason),
    )
    this.restarts = new Restarts(world, this.failovers, (reason) => this.fail(9, reason))
    this.intentions = new Intentions(world, this.failovers, (reason) =>
      this.fail('of the command', reason),
    )
    this.admins = new Admins(world, (promise, reason) => this.fail(promise, reason))
    this.switches = new UserSwitches(world, (reason) => this.fail(3, reason))
    this.starts = new Starts(world, (reason) => this.fail('of the command', reason))
    this.keys = new Keys(
      world,
      this.failovers,
      (run, hsm) => this.#wasMeddledIn(run, hsm),
      (promise, reason) => this.fail(promise, reason),
    )
    world.cloud.onHsmChanged = (hsm) => this.#hsmStarted(hsm)
  }

  /** Records a broken promise. It doesn't throw, because lockstep might catch that. */
  fail(promise: Violation['promise'], reason: string): void {
    if (this.violation !== null) return
    this.violation = { promise, reason }
    this.log.say(`PROMISE ${promise} IS BROKEN: ${reason}`)
    for (const process of this.world.processes) process.kill()
  }

  /** Exception "until-repair": what others change, an HSM that is new, and one that is skipped, until the next repair. */
  excuse(place?: string): void {
    for (const hsm of this.world.hsms.in(place)) {
      this.#meddledAt.set(hsm, this.world.time.now())
      this.#pristine.delete(hsm)
    }
  }

  /** Checks a call right after its effect. */
  arrived(call: Call, run: StartedCommand): void {
    const { name, region = '', outcome, user, secret } = call
    if (run.skip.includes(region)) this.fail(1, `run ${call.pid} calls ${region}, which it skips`)
    if (outcome === undefined) return
    if (this.failovers.arrived(call, run)) this.keys.outageEnded(run)
    this.#takeovers.arrived(call)
    this.#refusals.arrived(call, run)
    if (isAdminName(user) || secret === ADMIN_STATE || secret === ADMIN_SECRET)
      this.admins.arrived(call, run)
    else if (isHook(call)) this.#hookRan(call)
    else if (HSM_WRITES.includes(name)) this.#hsmWritten(call, run)
    else if (name === 'PutSecretValue') this.#secretWritten(call, run)
    this.#stages.arrived(call, run)
    this.restarts.arrived(call, run)
    this.intentions.arrived(call, run)
    this.keys.arrived(call, run)
    this.switches.arrived(call, run)
    this.starts.arrived(call, run)
  }

  /** Promise 3: "verified" follows a login that has come after the run's last write there. */
  reported(event: RunEvent, run: StartedCommand): void {
    const { pid } = run.process
    this.#stages.reported(event, run)
    this.restarts.reported(event, run)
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
  ended(run: StartedCommand, result: Claims | Error): void {
    this.#refusals.ended(run)
    this.restarts.ended(run, result instanceof Error ? null : result)
    if (result instanceof LockstepError) return
    if (result instanceof Error) {
      this.fail(4, `run ${run.process.pid} has crashed: ${result.stack}`)
      return
    }
    if (result.summary === 'paused' && !result.next?.command)
      this.fail(10, `run ${run.process.pid} pauses, and names no command`)
    if (run.command === 'admin') {
      for (const region of result.repaired) this.admins.requireRotated(region, run)
      return
    }
    this.#schedule.ended(run, result)
    this.failovers.ended(run, result)
    this.keys.ended(run, result)
    this.switches.ended(run, result)
    this.starts.ended(run, result)
    for (const region of result.withKeys) this.#requireKeys(region, run)
    for (const region of result.repaired) this.#requireRepaired(region, run)
    for (const region of result.working) this.#requireWorking(region, run)
    for (const region of result.ready)
      if (this.#isUntouched(region, run)) this.#requireCurrent(region)
  }

  /** Tells whether an HSM would accept these logins. */
  accepts(hsm: PlacedHsm, credentials: readonly Credential[]): boolean {
    const { hsms } = this.world
    // Exception "hidden-refusal": a login may succeed although one HSM of the cluster would refuse it.
    const asked =
      hsms.fleet.switches.cliLoginRefusedByOne === 'success' ? hsms.in(hsm.clusterId) : [hsm]
    return credentials.every(({ user, password }) =>
      asked.some(({ hsmId }) => hsms.accept(user.name, password, hsmId)),
    )
  }

  /** An HSM of `--start` is new to every run, except to the one that has created it. */
  #hsmStarted(hsm: PlacedHsm): void {
    const isNew = hsm.state !== 'ACTIVE'
    const isPristine = isNew || this.#pristine.has(hsm)
    if (isNew) this.admins.added(hsm)
    this.excuse(hsm.hsmId)
    if (isPristine) this.#pristine.add(hsm)
  }

  #hookRan({ name, pid, region = '', outcome }: Call): void {
    const hasStarted = name === 'after-change' && outcome === 'done'
    if (hasStarted) this.#stopped.delete(region)
    // Exception "late-hook": a hook of a run that was taken over can still finish.
    if (this.#writers.get(region)?.pid !== pid) this.excuse(region)
    else if (name === 'before-change') this.#stopped.add(region)
    else if (hasStarted)
      this.#requireAccepted(1, region, this.world.applications.running.get(region) ?? [])
  }

  #hsmWritten({ region = '', hsmIds = [], user = '', pid }: Call, run: StartedCommand): void {
    if (run.command === 'check') this.fail(1, `run ${pid} is a check, and changes an HSM`)
    if (run.command === 'admin' || !this.world.settings.users.some(({ name }) => name === user))
      this.fail(6, `run ${pid} changes ${user}`)
    const written = hsmIds.flatMap((hsmId) => this.world.hsms.in(hsmId))
    for (const hsm of written) this.#requireStored(hsm, user)
    this.#inspect(region)
  }

  #secretWritten(call: Call, run: StartedCommand): void {
    const { region = '', secret, pid } = call
    if (secret === STATE) this.#schedule.stateWritten(call, run)
    const revision = this.world.state(region)?.revision ?? 0
    if (secret === STATE && revision !== this.#writers.get(region)?.revision)
      this.#writers.set(region, { pid, revision, at: this.world.time.now() })
    for (const word of run.skip) if (word.startsWith('hsm-')) this.excuse(word)
    this.#inspect(region)
  }

  /** Checks what must be true of a Region at every moment. */
  #inspect(region: string): void {
    const { world } = this
    const state = world.state(region)
    const published = world.published(region)
    // Promise 8 adds the Regions that are changing, but aren't said to be stopped.
    const promise = state?.changing ? 8 : 1
    if (!state?.changing?.stopped) this.#requireAccepted(promise, region, published)
    if (!state?.changing?.stopped && this.#stopped.has(region))
      this.fail(promise, `the applications in ${region} are stopped, but its state doesn't say so`)

    // Exception "inactive-user": with `alternate`, only the published user is repaired, and the inactive user's password may be dropped.
    const users = world.settings.alternate
      ? published.map(({ user }) => user)
      : world.settings.users
    for (const hsm of this.#unexcused(region)) {
      for (const { name } of users) {
        this.#requireStored(hsm, name)
        const record = state?.clusters[hsm.clusterId]?.users[`CU:${name}`]
        const credentials = world.credentialsOf(region, record?.generation)
        const verified = credentials.filter(({ user }) => user.name === name)
        if (verified.length > 0) this.#requireAccepted(3, hsm.hsmId, verified)
      }
    }
  }

  /** Promise 2: a Region's state has each password that lockstep has given to one of its HSMs. */
  #requireStored({ hsm, hsmId, region }: PlacedHsm, name: string): void {
    const user = hsm.findByName(name)
    const generations = this.world.state(region)?.generations ?? []
    const stored = generations.flatMap(({ passwords }) => passwords[`CU:${name}`] ?? [])
    const known = [...this.handMade.map((password) => password.reveal()), ...stored]
    if (user !== undefined && !known.findLast((password) => hasPassword(user, password)))
      this.fail(2, `the state in ${region} lacks the password of ${name} on ${hsmId}`)
  }

  /** Promise 3: after a change that says it's done, the Region is right, whatever had happened before. */
  #requireRepaired(region: string, run: StartedCommand): void {
    if (this.#writers.get(region)?.pid !== run.process.pid) return
    for (const hsm of this.world.hsms.in(region))
      if (!this.#wasMeddledIn(run, hsm)) this.#meddledAt.delete(hsm)
    this.#requireAccepted(3, region, this.#desired(region))
    if (run.command !== 'failback') this.#requireLastContact(region, run)
    if (!this.#isUntouched(region, run)) return
    this.#requireCurrent(region)
    this.intentions.repaired(region, run)
  }

  /**
   * Promise 3: a Region's HSMs have answered the run's last call, and have accepted a login since the
   * run started the applications there.
   */
  #requireLastContact(region: string, { process: { pid } }: StartedCommand): void {
    const calls = this.world.calls.matching({ pid, region })
    // A failed ping only shows that a session is gone.
    const contacts = calls.filter(({ name, hsmIds }) => hsmIds && name !== 'ping')
    const startedAt = calls.findLast(({ name }) => name === 'after-change')?.sentAt ?? 0
    for (const [clusterId, own] of groupBy(contacts, (call) => call.clusterId)) {
      if (!own.at(-1)?.isAnswered)
        this.fail(3, `run ${pid} says that ${region} works, but ${clusterId} didn't answer`)
      if (
        !own.some(
          (call) => call.name === 'login' && call.outcome === 'done' && call.sentAt > startedAt,
        )
      )
        this.fail(3, `run ${pid} says that ${region} works, without a login after its after-change`)
    }
  }

  /** Promise 3: "works" means that the run has logged in, and that applications could too. */
  #requireWorking(region: string, run: StartedCommand): void {
    const { pid } = run.process
    const credentials = this.world.calls.matching({ pid, name: 'login', region, outcome: 'done' })
    if (credentials.length === 0)
      this.fail(3, `run ${pid} says without a login that ${region} works`)
    this.#requireLastContact(region, run)
    if (!this.#isUntouched(region, run)) return
    const hsms = this.world.hsms
      .in(region)
      .filter(({ hsmId, state }) => state === 'ACTIVE' && !run.skip.includes(hsmId))
    const refusing = hsms.find((hsm) => !this.accepts(hsm, this.world.published(region)))
    if (refusing)
      this.fail(3, `run ${pid} says that ${region} works, but ${refusing.hsmId} refuses`)
  }

  /** Promise 3: a user that is said to work sees a key, if it alternates or a failover has started the cluster. */
  #requireKeys(region: string, run: StartedCommand): void {
    if (!this.#isUntouched(region, run) || !this.hasKeys) return
    const hsms = this.world.hsms
      .in(region)
      .filter((hsm) => this.world.settings.alternate || this.starts.creatorOf(hsm) === run)
    for (const { user } of this.world.published(region)) {
      const keyless = hsms.find(({ clusterId }) => !this.world.hsms.hasKey(user.name, clusterId))
      if (keyless)
        this.fail(
          3,
          `run ${run.process.pid} doesn't say that ${user.name} has no key on ${keyless.clusterId}`,
        )
    }
  }

  #requireCurrent(region: string): void {
    const published = this.world.published(region)
    const hasPublishedDesired = this.#desired(region).every(({ user, password }) =>
      published.some(
        (credential) => credential.user.name === user.name && credential.password.equals(password),
      ),
    )
    if (!hasPublishedDesired || this.world.state(region)?.changing)
      this.fail(3, `${region} is said to be right, but is behind or changing`)
  }

  #requireAccepted(
    promise: Violation['promise'],
    place: string,
    credentials: readonly Credential[],
  ): void {
    const refusing = this.#unexcused(place).find((hsm) => !this.accepts(hsm, credentials))
    if (refusing === undefined) return
    const names = credentials.map(({ password }) => this.log.nameOf(password))
    const claim = promise === 3 ? 'lockstep has verified' : 'its Region has published'
    this.fail(promise, `${refusing.hsmId} (${refusing.region}) refuses ${names}, which ${claim}`)
  }

  #desired(region: string): Credential[] {
    return this.world.credentialsOf(region, this.world.state(region)?.decisions.at(-1)?.generation)
  }

  #unexcused(place: string): PlacedHsm[] {
    return this.world.hsms.in(place).filter((hsm) => !this.#meddledAt.has(hsm))
  }

  /** What a run says can be outdated if others have changed the Region since it could first read it. */
  #isUntouched(region: string, run: StartedCommand): boolean {
    const writer = this.#writers.get(region)
    const isOvertaken =
      writer && writer.pid !== run.process.pid && writer.at >= run.startedAt - MAX_READ_LAG_MS
    const hsms = this.world.hsms.in(region)
    return !isOvertaken && hsms.length > 0 && !hsms.some((hsm) => this.#wasMeddledIn(run, hsm))
  }

  #wasMeddledIn(run: StartedCommand, hsm: PlacedHsm): boolean {
    if (this.#pristine.has(hsm) && this.starts.creatorOf(hsm) === run) return false
    return (this.#meddledAt.get(hsm) ?? 0) >= run.startedAt - MAX_READ_LAG_MS
  }
}
