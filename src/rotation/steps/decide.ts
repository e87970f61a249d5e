// Decides which passwords a run sets in each Region, and which applications must stop. Unlike the
// plan, this step has the leases and the passwords that a person gave, and it tries logins.

import { formatCluster } from '../../clusters/cluster.js'
import { type Hint, LockstepError, waitForAll } from '../../common/errors.js'
import { formatUser } from '../../common/hsm-user.js'
import type { ClusterId, RegionName } from '../../common/ids.js'
import { rerunHints } from '../../common/operator.js'
import type { Login } from '../../common/password.js'
import { MistypedPassword } from '../../common/second-try.js'
import { type GivenLogin, typedLogins } from '../../family/given-passwords.js'
import type { FamilySettings } from '../../family/settings.js'
import { capabilitiesOf } from '../../hsm/capabilities.js'
import { describeTotalLock } from '../../hsm/listed-users.js'
import type { Target } from '../../hsm/target.js'
import { adoptionHints, overwriteHints } from '../../regions/advice/choose-password.js'
import { recordRefusal } from '../../regions/logins/login.js'
import type { LoginGuard, LoginResult } from '../../regions/logins/login-guard.js'
import { historyOf, type Region, servedLogins } from '../../regions/region.js'
import { emptySlots, includesLogin, includesLogins, loginsOf } from '../../regions/slots.js'
import type { ActiveClusterWithState } from '../../regions/targets.js'
import {
  type Decision,
  type Generation,
  type RegionState,
  wasRefused,
} from '../../state/document.js'
import {
  generationById,
  generationWith,
  type History,
  isKnown,
  newGeneration,
  wantedGeneration,
  withDecision,
} from '../../state/history.js'
import {
  currentLogins,
  generationInUse,
  isLeftAlone,
  needsFailover,
  newLogins,
  requireNoSplit,
  requireNotSetByHand,
  requireRepairable,
  requireRollbackTarget,
} from '../plan/choose-passwords.js'
import type { Plan, RegionPlan } from '../plan/plan.js'
import { isStopped, type ListedRegion, mustStop, refusesAnywhere } from '../region-condition.js'

/** The passwords of `--current-password` and `--new-password`. */
export interface GivenPasswords {
  readonly current: readonly GivenLogin[]
  readonly next: readonly Login[]
}

/** What a run has decided, before any of it is written. */
export interface DecidedChange {
  /** The merged history of all Regions, with this run's generations and decisions added. */
  readonly history: History
  /**
   * The generation that this run adopted, if the history was empty before. When a Region's change
   * begins, it fills in a `serving` that is still null.
   */
  readonly firstAdopted: Generation | undefined
  /** One goal for each Region to be changed. */
  readonly goals: readonly RegionGoal[]
  /**
   * The Regions whose HSMs all accepted their applications' password at the start of the run,
   * whether or not they're to be changed.
   */
  readonly workingAtStart: readonly RegionName[]
}

/** A Region's goal: the passwords that the run must set there, and what it found at the start. */
export interface RegionGoal extends ListedRegion {
  /** The Region's clusters, as AWS has last listed them. */
  clusters: readonly ActiveClusterWithState[]
  readonly generation: Generation
  /** The generation's passwords. */
  readonly logins: readonly Login[]
  /** The passwords that the Region's applications had when the run began. */
  readonly served: readonly Login[]
  /** What the state's `serving` should say until the change is published, and after an undo. */
  readonly servedId: string | null
  /** The Region's state before this run marked its clusters as unknown. */
  readonly before: RegionState
  /**
   * Whether applications could run with the `served` passwords when the run began: on each cluster,
   * at least one target accepted them.
   */
  readonly couldRun: boolean
  /** Whether the Region's applications must stop before the passwords are set. */
  readonly stops: boolean
  /**
   * The applications' passwords that a whole cluster accepted at the start of the run. For the
   * admins, the login that `decideAdmins` found for each cluster.
   */
  readonly accepted: readonly { readonly clusterId: ClusterId; readonly login: Login }[]
  /**
   * Tells whether a target should have this password already, so that a login replaces the write.
   */
  needsOnlyLogin(target: Target, login: Login): boolean
}

/** A plan, with the passwords that a person has given, and the guard for its logins. */
export interface DecisionContext extends Plan {
  readonly given: GivenPasswords
  readonly guard: LoginGuard
}

/**
 * The history with this run's decisions. `adopted` is the generation that this run made from the
 * current passwords, if no stored generation had them.
 */
interface DecidedHistory extends Pick<DecidedChange, 'history' | 'firstAdopted'> {
  readonly adopted: Generation | undefined
}

/** The passwords that a Region's applications have, and the results of logging in with them. */
interface ServedLogins {
  readonly logins: readonly Login[]
  /** Whether there is a password for every user, and every target has accepted each of them. */
  readonly works: boolean
  readonly results: readonly (LoginResult & { cluster: ActiveClusterWithState; login: Login })[]
}

/**
 * Decides which generation to set, and tries the passwords that each Region's applications have.
 * The caller must have the leases. Only refusals are written to the state.
 * @throws {LockstepError} `PASSWORD_UNKNOWN`, `LOGIN_REFUSED`
 */
export async function decide(context: DecisionContext): Promise<DecidedChange> {
  const decided = await decideGeneration(context)
  const goals: RegionGoal[] = []
  const workingAtStart: RegionName[] = []
  const tried = await waitForAll(
    context.regions.map(async (planned) => ({
      planned,
      served: await tryServed(context, planned, decided),
    })),
  )
  // The plan has checked this, but `--retry` may have shown that a Region works after all.
  requireNoSplit(context, context.regions)
  for (const { planned, served } of tried) {
    const generation = chooseGeneration(context, planned, decided.history)
    if (generation) goals.push(goalOf(context, planned, generation, served, decided))
    if (served.works && planned.clusters.length > 0) workingAtStart.push(planned.region.name)
  }
  return { history: decided.history, firstAdopted: decided.firstAdopted, goals, workingAtStart }
}

/**
 * Adds the command's decision to the history, in memory. A rotation or a repair first adopts a
 * current password that the history lacks, which means that it stores it as a generation.
 */
async function decideGeneration(context: DecisionContext): Promise<DecidedHistory> {
  const { family, request, given } = context
  const { settings, clock } = family
  const regions = context.regions.map(({ region }) => region)
  const current = currentLogins(settings, request.action, regions, given.current)
  let history = historyOf(regions)
  const wasEmpty = history.decisions.length === 0
  const unknown = current.filter((login) => !isKnown(history, login))
  let adopted: Generation | undefined

  function want(generation: Generation, decision: Pick<Decision, 'kind' | 'previous'>): void {
    const by = context.regions[0]?.callerArn ?? ''
    const reason = decision.kind === 'adopt' ? undefined : request.reason
    history = withDecision(history, generation, { ...decision, by, reason }, clock.now())
  }

  function adopt(): void {
    adopted = newGeneration(current, clock.now())
    want(adopted, { kind: 'adopt' })
  }

  switch (request.action) {
    case 'rotate': {
      const canAdopt = unknown.length > 0 && emptySlots(settings, current).length === 0
      if (canAdopt && (await sourceAccepts(context, unknown))) adopt()
      if (request.attempt && history.decisions.length === 0) throw noRollbackError(context)
      const previous = (adopted ?? storedPrevious(context, regions, unknown))?.id
      const next = newGeneration(newLogins(settings, current, given.next), clock.now())
      want(next, { kind: 'rotate', previous })
      break
    }
    case 'repair': {
      // The plan has checked this, but a secret may have changed while a person was reading it.
      requireRepairable(family, current)
      requireNotSetByHand(context, regions, current, given.current)
      for (const login of unknown) await requireAdoptable(context, login)
      const stored = generationWith(history, current)
      if (stored) want(stored, { kind: 'adopt' })
      else adopt()
      break
    }
    case 'rollback': {
      const target = requireRollbackTarget(family, history)
      requireNotSetByHand(context, regions, loginsOf(settings, target), [])
      want(target, { kind: 'rollback' })
      break
    }
    case 'failover':
      break
  }
  return { history, adopted, firstAdopted: wasEmpty ? adopted : undefined }
}

/**
 * Returns the stored generation that a rollback of the new rotation would return to. There is none
 * if a current password is unknown and couldn't be adopted: that password may have replaced the
 * stored one after a leak, and a rollback must not restore a leaked password.
 */
function storedPrevious(
  { family }: DecisionContext,
  regions: readonly Region[],
  unknown: readonly Login[],
): Generation | undefined {
  return unknown.length === 0 ? generationInUse(family.settings, regions) : undefined
}

function noRollbackError({ family }: DecisionContext): LockstepError {
  return new LockstepError(
    'PASSWORD_UNKNOWN',
    "the current password is refused, so a job's first rotation couldn't be rolled back",
    adoptionHints(family, family.settings.users[0]),
  )
}

/**
 * Tells whether the first cluster with HSMs, normally the source, accepts these current passwords.
 * If it refuses a password from a secret, the rotation goes on with a warning. If it refuses one
 * that a person gave, this throws.
 */
async function sourceAccepts(
  context: DecisionContext,
  current: readonly Login[],
): Promise<boolean> {
  const { family, regions, given, guard } = context
  const [source] = regions.flatMap(({ clusters }) => clusters)
  if (source === undefined) return false
  for (const login of current) {
    const fresh = withoutRefusal([source], login)
    const { accepted } = await guard.tryPassword(source, login)
    if (accepted.length > 0) continue
    const refusal = `${formatCluster(source)} refused the current password of ${formatUser(login.user)}`
    if (includesLogin(given.current, login)) await rejectCurrent(context, fresh, login, refusal)
    family.operator.report({
      type: 'warning',
      message: `${refusal}, so you can't roll back to it.`,
    })
    return false
  }
  return true
}

/**
 * Throws unless a repair may adopt this password. Two of these three must agree on it: a person, a
 * secret and an HSM. That way neither a typo nor a write to the secret can choose the HSMs'
 * password.
 */
async function requireAdoptable(context: DecisionContext, login: Login): Promise<void> {
  const { family, regions, given, guard } = context
  const served = regions.flatMap(({ region }) => servedLogins(family.settings, region))
  if (includesLogin(given.current, login) && includesLogin(served, login)) return
  const all = regions.flatMap(({ clusters }) => clusters)
  const fresh = withoutRefusal(all, login)
  for (const cluster of all) {
    const { accepted } = await guard.tryPassword(cluster, login)
    if (accepted.length > 0) return
  }
  const refusal = `every cluster has refused the current password of ${formatUser(login.user)}`
  await rejectCurrent(context, fresh, login, refusal)
}

function withoutRefusal(
  clusters: readonly ActiveClusterWithState[],
  login: Login,
): ActiveClusterWithState[] {
  return clusters.filter(({ state, clusterId }) => !wasRefused(state.document, clusterId, login))
}

/**
 * Throws the error for a current password that was refused. If a person typed the password, its new
 * refusals are removed from the state first, so that a typo isn't stored.
 * @param clusters the clusters that refused the password for the first time in this run
 */
async function rejectCurrent(
  context: DecisionContext,
  clusters: readonly ActiveClusterWithState[],
  login: Login,
  refusal: string,
): Promise<never> {
  const { family, given, regions } = context
  const isTyped = includesLogin(typedLogins(given.current), login)
  if (isTyped) for (const cluster of clusters) await recordRefusal(cluster, login, false)
  const otherWay = waysPastRefusal(context, login, isTyped)
  const lock = describeTotalLock(
    regions.flatMap(({ listings }) => listings),
    login.user,
  )
  if (lock) throw new LockstepError('LOGIN_REFUSED', refusal, [lock, ...otherWay])
  const again = isTyped
    ? rerunHints(family.operator, 'To type the password again')
    : rerunHints(family.operator, 'To try the same password once more', '--retry')
  const Refusal = isTyped ? MistypedPassword : LockstepError
  throw new Refusal('LOGIN_REFUSED', refusal, [
    'No password has changed, but about five failed logins lock a user.',
    ...again,
    ...otherWay,
  ])
}

function waysPastRefusal(
  { family, request }: DecisionContext,
  { user }: Login,
  isTyped: boolean,
): Hint[] {
  if (request.action === 'rotate')
    return [
      'A rotation also works if you give no current password, but then you may have no rollback.',
    ]
  // A repair accepts a secret's password without a login if a person types the same one. So suggest
  // typing it, unless the person has just done that. Then only setting it as a new password is left.
  return isTyped ? overwriteHints(family, request.skip) : adoptionHints(family, user)
}

/** Finds out which passwords a Region's applications have, and whether its clusters accept them. */
async function tryServed(
  context: DecisionContext,
  planned: RegionPlan,
  decided: DecidedHistory,
): Promise<ServedLogins> {
  const { settings } = context.family
  const { region, expected } = planned
  const served = servedLogins(settings, region)
  // A failover has already tried the Regions that it leaves alone. Another login can only show
  // something new after a refusal, with `--retry`.
  if (expected.length === 0 && !refusesAnywhere(planned, served))
    return { logins: served, works: false, results: [] }
  if (region.secrets.some(({ login }) => login !== null))
    return tryLogins(context, planned, decided.history, served)

  // No secret has a password. Assume that the applications have the password that was just adopted,
  // or else the last one that lockstep gave them.
  const last = generationById(decided.history, region.state.document.serving)
  if (decided.adopted) {
    const result = await tryLogins(
      context,
      planned,
      decided.history,
      loginsOf(settings, decided.adopted),
    )
    if (result.works || last === undefined) return result
  }
  return tryLogins(context, planned, decided.history, loginsOf(settings, last))
}

async function tryLogins(
  { family: { settings }, guard }: DecisionContext,
  planned: RegionPlan,
  history: History,
  logins: readonly Login[],
): Promise<ServedLogins> {
  // In a stopped Region, an unfinished change has probably replaced a password that lockstep knows.
  // Don't try that password, because a failed login counts toward locking the user.
  const toTry = logins.filter((login) => !isStopped(planned) || !isKnown(history, login))
  const results = []
  for (const cluster of planned.clusters) {
    for (const login of toTry)
      results.push({ cluster, login, ...(await guard.tryPassword(cluster, login)) })
  }
  const works = emptySlots(settings, toTry).length === 0 && results.every((one) => one.works)
  return { logins, works, results }
}

/**
 * Returns the generation to set in a Region, or undefined if a failover or a failback leaves the
 * Region alone.
 */
function chooseGeneration(
  context: DecisionContext,
  planned: RegionPlan,
  history: History,
): Generation | undefined {
  const { family, request, regions } = context
  if (request.action === 'failover') {
    // Check again: `--retry` may have shown that the Region works, or its secret may have changed
    // since the plan was made.
    return needsFailover(family.settings, planned) ? planned.failsOverTo : undefined
  }
  const stored = historyOf(regions.map(({ region }) => region))
  return isLeftAlone(context, planned, stored) ? undefined : wantedGeneration(history)
}

function goalOf(
  context: DecisionContext,
  planned: RegionPlan,
  generation: Generation,
  served: ServedLogins,
  decided: DecidedHistory,
): RegionGoal {
  const { region, clusters, listings } = planned
  const { settings } = context.family
  const logins = loginsOf(settings, generation)
  // Without a secret, applications get an adopted password only through the hooks. So they must
  // stop and restart even if the HSMs have that password already.
  const delivered = servedLogins(settings, region)
  const needsDelivery = delivered.length > 0 && mustStop(planned, delivered, logins)
  // A login can replace a write only if the utility addresses single HSMs. A login on a whole
  // cluster doesn't show that each of its HSMs has the password.
  const trusted =
    capabilitiesOf(context.sessions.client.utility).target === 'HSM' ? served.results : []
  return {
    region,
    clusters,
    listings,
    generation,
    logins,
    served: served.logins,
    servedId: servedGenerationId(context, planned, served, decided),
    before: region.state.document,
    couldRun: clusters.length === 0 || couldRun(settings, served),
    stops: context.request.restart || needsDelivery || mustStop(planned, served.logins, logins),
    accepted: served.results
      .filter(({ works, cluster }) => works && cluster.isWhole)
      .map(({ cluster, login }) => ({ clusterId: cluster.clusterId, login })),
    needsOnlyLogin: (target, login) =>
      trusted.some(
        (result) =>
          includesLogin([result.login], login) &&
          result.accepted.some(({ id }) => id === target.id),
      ),
  }
}

function couldRun(settings: FamilySettings, { results }: ServedLogins): boolean {
  const tried = results.map(({ login }) => login)
  return emptySlots(settings, tried).length === 0 && results.every((one) => one.accepted.length > 0)
}

/**
 * Returns the ID of the generation that a Region's applications have. That differs from the state's
 * `serving` before a first adoption, and after a person has changed their password.
 */
function servedGenerationId(
  { family: { settings } }: DecisionContext,
  { region, clusters }: RegionPlan,
  { logins, works }: ServedLogins,
  { history, adopted }: DecidedHistory,
): string | null {
  const { serving } = region.state.document
  const isRecorded = includesLogins(loginsOf(settings, generationById(history, serving)), logins)
  if (isRecorded || !works) return serving
  const generation = generationWith(history, logins)
  // A cold Region has no HSM to confirm the password in its secret. A failover sets `serving`, so
  // the secret alone must not be able to change `serving`.
  if (clusters.length === 0 && generation?.id !== adopted?.id) return serving
  return generation?.id ?? serving
}
