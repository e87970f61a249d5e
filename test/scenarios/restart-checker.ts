import { groupBy } from '../../src/core/collections.js'
import type { RunEvent } from '../../src/core/io/io.js'
import type { Credential } from '../../src/core/model/password.js'
import {
  hasAllCredentials,
  identitiesWithoutPassword,
  includesCredentials,
  onePerIdentity,
} from '../../src/family/secrets/credentials.js'
import { type Call, HSM_WRITES, isHook } from '../world/calls.js'
import { isAdminName, KEY_MEMORY, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'
import type { FailoverChecker } from './failover-checker.js'

/** A run's stage in one Region, from the write that says that `after-change` is owed there. */
interface Stop {
  readonly run: StartedCommand
  readonly region: string
  /** The Regions of the run's stage. */
  readonly stage: readonly string[]
  /** The index of the stage's first call among all calls, and of the undo's, if there is one. */
  readonly firstCall: number
  undoCall: number
  /** The write that has marked the Region as stopped. */
  readonly mark: Call
  /** Whether an earlier run had stopped the Region already. */
  readonly wasStopped: boolean
  /** Whether the Region was stopped, or owed `after-change` and this run hasn't stopped it. */
  readonly wasWaiting: boolean
  /** Whether the stage sets the password that the Region published when it began. */
  readonly setsPublished: boolean
  /**
   * Whether the state has the password that the Region published, and whether its HSMs accepted it.
   */
  readonly isStored: boolean
  readonly worked: boolean
  /** The names of the users who were added since the Region last published a generation. */
  readonly addedUsers: readonly string[]
}

/**
 * How long lockstep must have retried for a fault to count as lasting: five minutes, less a pause
 * and a try.
 */
const LASTING_MS = 270_000

type State = NonNullable<ReturnType<World['state']>>

/**
 * Checks that a run leaves no Region stopped that it could have started with the password that this
 * Region has published (promise 9). A Region that only owes `after-change` counts as stopped here,
 * since a restart that was cut short can leave its applications down.
 */
export class RestartChecker {
  /** The exceptions that were needed, one for each Region that a run has left stopped. */
  readonly usedExceptions: string[] = []
  readonly #states = new Map<string, State>()
  readonly #stages = new Map<StartedCommand, Pick<Stop, 'stage' | 'firstCall'>>()
  #stops: Stop[] = []

  constructor(
    private readonly world: World,
    private readonly failovers: FailoverChecker,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    const { region = '' } = call
    if (call.name !== 'PutSecretValue' || call.secret !== STATE) return
    const before = this.#states.get(region)
    const after = this.world.state(region)
    if (after === null || after.revision === before?.revision) return
    this.#states.set(region, after)

    const { stage = [], firstCall = 0 } = this.#stages.get(run) ?? {}
    if (!after.changing?.owesAfterChange)
      this.#stops = this.#stops.filter((stop) => stop.region !== region)
    else if (stage.includes(region) && !this.#stopOf(run, region)) {
      const wasStopped = before?.changing?.stopped ?? false
      const wasOnlyOwed = Boolean(before?.changing?.owesAfterChange) && !after.changing.stopped
      const stop = { run, region, stage, firstCall, undoCall: Infinity, mark: call, wasStopped }
      this.#stops.push({
        ...stop,
        wasWaiting: wasStopped || wasOnlyOwed,
        ...this.#describePassword(run, region, after),
      })
    }
  }

  /** Notes where a run's stages and undos begin. */
  onEvent(event: RunEvent, run: StartedCommand): void {
    if (event.type === 'stage-started')
      this.#stages.set(run, { stage: event.regions, firstCall: this.world.calls.all.length })
    if (event.type !== 'undo-started') return
    for (const stop of this.#stops)
      if (stop.run === run) stop.undoCall = this.world.calls.all.length
  }

  /** Checks a run that has returned or thrown. */
  onRunEnd(run: StartedCommand, claims: Claims | null): void {
    for (const stop of this.#stops.filter((candidate) => candidate.run === run)) {
      const exception =
        this.#findException(stop) ??
        this.#findSharedException(stop) ??
        this.#findKeyException(stop, claims)
      if (exception) this.usedExceptions.push(exception)
      else
        this.fail(`run ${run.process.pid} leaves ${stop.region} stopped, but could have started it`)
    }
  }

  /** Returns the name of the exception that lets a run leave this Region stopped, or null. */
  #findException(stop: Stop): string | null {
    const calls = this.#callsSince(stop, stop.firstCall)
    // Exception "taken-over": the run that has taken over decides which password applications get.
    if (this.#wasTakenOver(stop)) return 'taken-over'
    // Exception "only-marked": the run has paused at that write, before it has stopped anything.
    if (wasOnlyMarked(stop, calls)) return 'only-marked'
    // Exception "secrets-manager": without it, a run can neither confirm its lease nor publish.
    // An undo that needs no write needs only the state.
    const needsSecret =
      stop.undoCall === Infinity || stop.wasWaiting || this.#writesOf(stop).length > 0
    const needed = calls.filter(
      ({ secret, label }) => label !== KEY_MEMORY && (secret === STATE || (secret && needsSecret)),
    )
    const isDenied = needed.some((call) => hasFailed(call) && !isRetryable(call))
    if (isDenied || (needed.some(hasFailed) && hasLastingOutage(calls))) return 'secrets-manager'
    // Exception "after-change": lockstep has no other way to start applications.
    if (hasHookKeptFailing(calls)) return 'after-change'
    // Exception "no-password": applications would lock their user with a password that is refused.
    if (this.#lacksPassword(stop)) return 'no-password'
    // Exception "stopped-before": an undo would only repeat the stage that has just failed.
    if (stop.wasWaiting && stop.setsPublished) return 'stopped-before'
    // Exception "undo-write": an HSM that may have the new password must get the old one back
    // first.
    return this.#hasUndoFailed(stop) ? 'undo-write' : null
  }

  /**
   * Returns the exception that applies if another Region of the stage can't be undone, or null.
   * Exception "one-place": without a secret, Regions may share their password, so none is undone
   * alone.
   */
  #findSharedException({ run, region, stage, undoCall }: Stop): string | null {
    if (this.world.settings.secret !== undefined || undoCall !== Infinity) return null
    const others = stage.filter((other) => other !== region)
    // The run that has taken over may have ended that Region's stop, so its writes aren't known
    // here.
    if (others.some((other) => this.#wasTakenOver({ run, region: other }))) return 'one-place'
    const stops = stage.flatMap((name) => this.#stopOf(run, name) ?? [])
    const isWritten = stops.some((stop) => stop.wasStopped || this.#writesOf(stop).length > 0)
    const isHeldBack = stops.some(
      (stop) => stop.region !== region && this.#findException(stop) !== null,
    )
    return isWritten && isHeldBack ? 'one-place' : null
  }

  /**
   * Returns the exception for a returning Region that lacks keys, or whose keys couldn't be
   * compared, or else null. Promise 9 itself allows both.
   */
  #findKeyException(stop: Stop, claims: Claims | null): string | null {
    const { run, region } = stop
    if (run.command !== 'failback' || run.noKeys) return null
    if (!this.failovers.mayBeLostFor(run).includes(region)) return null
    // Exception "wiped-user": a failback pauses if a returning user has lost every key.
    const isAboutDeleted = claims?.error?.message.includes('someone has deleted every key')
    if (isAboutDeleted && this.#hasKeylessUser(this.failovers.mayBeLostFor(run)))
      return 'wiped-user'
    const unsyncedKeys = claims?.missingKeys?.filter(
      (key) =>
        key.region === region &&
        !['copied', 'shared'].includes(key.result) &&
        key.history !== 'deleted',
    )
    const calls = this.world.calls.all
      .slice(stop.firstCall)
      .filter(({ pid, label }) => pid === run.process.pid && label !== KEY_MEMORY)
    const hasCopyFailed = calls.some(
      (call) => /^(replicate|share)Key/.test(call.name) && hasFailed(call),
    )
    const isHeldBack = unsyncedKeys?.some(({ result }) => result === 'held-back')
    // Exception "keys-missing": a key was declined, or couldn't be copied.
    if (unsyncedKeys?.length && (run.declinesKeys || hasCopyFailed || isHeldBack))
      return 'keys-missing'
    // Exception "keys-unknown": the comparison needs every running cluster, a password for it, and
    // the lease of its Region.
    const lastOfEachKind = [
      ...groupBy(calls, (call) =>
        [call.name, call.region, call.clusterId, call.secret].join(),
      ).values(),
    ].flatMap((alike) => alike.at(-1) ?? [])
    // An HSM that joins meanwhile fails no call, but its cluster no longer matches AWS's list.
    const isUnlisted =
      lastOfEachKind.some((call) => !isHook(call) && hasFailed(call)) ||
      (claims?.error?.code === 'CLUSTER_UNUSABLE' && Boolean(unsyncedKeys?.length))
    const regions = this.world.settings.regions.filter((name) => !run.skip.includes(name))
    const lacksLease = regions.some((name) => this.#wasTakenOver({ run, region: name }))
    const lacksPassword =
      !hasAllCredentials(this.world.settings, this.world.published(region)) &&
      stop.undoCall !== Infinity
    return isUnlisted || lacksLease || lacksPassword ? 'keys-unknown' : null
  }

  #hasKeylessUser(regions: readonly string[]): boolean {
    const { world } = this
    return regions
      .flatMap((region) => world.hsms.in(region))
      .some(({ region, clusterId }) =>
        world.published(region).some(({ user }) => !world.hsms.hasKey(user.name, clusterId)),
      )
  }

  /** Tells whether an undo has no working password to go back to. */
  #lacksPassword(stop: Stop): boolean {
    const needsStored = stop.wasStopped || this.#writesOf(stop).length > 0
    if ((needsStored && !stop.isStored) || (!stop.worked && !stop.wasStopped)) return true
    // An added user has none, which matters once this run or an earlier one may have changed it.
    return stop.addedUsers.some(
      (name) => stop.wasStopped || this.#writesOf(stop).some(({ user }) => user === name),
    )
  }

  #wasTakenOver({ run, region }: Pick<Stop, 'run' | 'region'>): boolean {
    const writes = this.world.calls.matching({ name: 'PutSecretValue', secret: STATE, region })
    const holder = writes.findLast(
      ({ outcome, label }) => outcome === 'done' && label !== KEY_MEMORY,
    )
    return holder?.pid !== run.process.pid
  }

  /**
   * Tells whether an HSM or a signer has made the undo fail. An HSM counts only if it was sent a
   * write, or may be a copy of one that was.
   */
  #hasUndoFailed(stop: Stop): boolean {
    const calls = this.#callsSince(stop, 0)
    const writes = this.#writesOf(stop)
    if (stop.undoCall === Infinity || (writes.length === 0 && !stop.wasStopped)) return false
    const listed = calls.filter(
      ({ name, sentAt }) => name === 'listUsers' && sentAt < this.#stageStartOf(stop),
    )
    const untouched = listed
      .flatMap(({ hsmIds = [] }) => hsmIds)
      .filter((id) => !stop.wasStopped && !writes.some(({ hsmIds }) => hsmIds?.includes(id)))
    // The undo mustn't repeat a refused login, so an HSM's last answer to an admin counts too.
    const adminLogins = this.#callsSince(stop, stop.firstCall).filter(
      ({ name, user }) => name === 'login' && isAdminName(user),
    )
    const refusals = [...groupBy(adminLogins, ({ hsmIds }) => String(hsmIds)).values()]
      .flatMap((logins) => logins.at(-1) ?? [])
      .filter(({ outcome }) => outcome === 'login-refused')
    const hasHsmFailed = [...refusals, ...this.#callsSince(stop, stop.undoCall)].some(
      (call) => hasFailed(call) && call.hsmIds?.some((id) => !untouched.includes(id)),
    )
    // Exception "undo-signers": the undo's writes need signatures, as all others do.
    const { pid, hasMissedSigner } = stop.run.process
    const signing = this.world.calls.all
      .slice(stop.undoCall)
      .filter((call) => call.pid === pid && call.name === 'sign')
    return hasHsmFailed || hasMissedSigner || signing.some(({ fault }) => fault)
  }

  /** Returns the fields of a `Stop` that describe the Region's published password. */
  #describePassword({ process: { pid } }: StartedCommand, region: string, state: State) {
    const { world } = this
    const recorded = world.credentialsOf(region, state.lastPublished)
    const added = recorded.length > 0 ? identitiesWithoutPassword(world.settings, recorded) : []
    const addedUsers = added.flat().map(({ name }) => name)
    // While a renamed secret is empty, applications have what the Region last published.
    const published = onePerIdentity(world.settings, [
      ...world.published(region),
      ...recorded,
    ]).filter(({ user }) => !addedUsers.includes(user.name))
    const generations = state.generations.filter(({ id }) => {
      const credentials = world.credentialsOf(region, id)
      return credentials.length === published.length && includesCredentials(credentials, published)
    })
    const ids = generations.map(({ id }) => id)
    // A password that a person has named since takes the place of the one that is published.
    const last = state.decisions.findLast(
      ({ kind, generation }) => kind === 'adopt' || generation === state.lastPublished,
    )
    const fallback = last?.generation ?? state.lastPublished
    // If nothing is published, the run has tried the password that a person gave, if any.
    const records = Object.values(state.clusters).flatMap(({ users }) => Object.values(users))
    const hasRefusal = records.some(({ refused }) => refused.length > 0)
    // An added user counts too, once its secret has a password.
    const inUse = onePerIdentity(world.settings, [...published, ...world.published(region)])
    return {
      isStored: ids.some((id) => id === state.lastPublished),
      worked: this.#hasAccepted(pid, region, inUse) && (published.length > 0 || !hasRefusal),
      addedUsers,
      setsPublished: state.changing?.generation === fallback,
    }
  }

  /**
   * Tells whether each HSM of a Region that was in a run's plan has accepted these credentials
   * since.
   */
  #hasAccepted(pid: number, region: string, credentials: readonly Credential[]): boolean {
    const { calls } = this.world
    const planned = calls
      .matching({ pid, region, name: 'listUsers' })
      .flatMap(({ hsmIds = [] }) => hsmIds)
    return credentials.every(({ user, password }) => {
      const accepted = calls
        .matching({ pid, region, name: 'login', user: user.name, outcome: 'done' })
        .filter((call) => call.password?.equals(password))
        .flatMap(({ hsmIds = [] }) => hsmIds)
      return planned.every((hsmId) => accepted.includes(hsmId))
    })
  }

  #writesOf(stop: Stop): Call[] {
    return this.#callsSince(stop, 0).filter(({ name }) => HSM_WRITES.includes(name))
  }

  #stageStartOf({ firstCall }: Stop): number {
    return this.world.calls.all[firstCall]?.sentAt ?? 0
  }

  #stopOf(run: StartedCommand, region: string): Stop | undefined {
    return this.#stops.find((stop) => stop.run === run && stop.region === region)
  }

  #callsSince({ run, region }: Stop, index: number): Call[] {
    const calls = this.world.calls.all.slice(index)
    return calls.filter((call) => call.pid === run.process.pid && call.region === region)
  }
}

/**
 * Tells whether the write that marked a Region as stopped got no answer, and nothing was stopped.
 */
function wasOnlyMarked({ mark, wasWaiting }: Stop, calls: readonly Call[]): boolean {
  const hasActed = calls.some(
    (call) => isHook(call) || (HSM_WRITES.includes(call.name) && call.outcome === 'done'),
  )
  return !mark.isAnswered && !wasWaiting && !hasActed
}

/** Tells whether a call to AWS has failed in a way that lockstep must wait out. */
function isRetryable(call: Call): boolean {
  const isAws = !isHook(call) && call.hsmIds === undefined
  return isAws && (!call.isAnswered || call.outcome === 'ThrottlingException')
}

/** Tells whether calls to AWS have failed again and again. The time of a frozen run counts too. */
function hasLastingOutage(calls: readonly Call[]): boolean {
  let since = 0
  let last = 0
  for (const { sentAt, endedAt = sentAt } of calls.filter(
    (call) => isRetryable(call) || call.fault === 'suspend',
  )) {
    if (sentAt - last > 60_000) since = sentAt
    last = endedAt
    if (last - since >= LASTING_MS) return true
  }
  return false
}

/**
 * Tells whether `after-change` has failed three times or for long, or the user was refused after
 * it.
 */
function hasHookKeptFailing(calls: readonly Call[]): boolean {
  const hooks = calls.filter(({ name }) => name === 'after-change')
  const last = hooks.at(-1)
  if (!last || !hasFailed(last) || last.outcome === 'killed') return false
  const spentMs = hooks.reduce((sum, { sentAt, endedAt = sentAt }) => sum + endedAt - sentAt, 0)
  const isRefused = calls
    .slice(calls.indexOf(last))
    .some((call) => call.name === 'login' && call.isAnswered && hasFailed(call))
  return hooks.length >= 3 || spentMs >= LASTING_MS || isRefused
}

/**
 * Tells whether a call has failed. A read of an empty secret is no failure, and neither is a write
 * that repeats an earlier one.
 */
function hasFailed(call: Call): boolean {
  const { isAnswered, outcome = 'done' } = call
  return (
    !isAnswered ||
    !/^(done|Resource(NotFound|Exists))/.test(outcome) ||
    (isHook(call) && call.fault === 'deny')
  )
}
