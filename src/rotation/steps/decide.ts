import { showCluster } from '../../clusters/cluster.js'
import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import { userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Login } from '../../common/password.js'
import type { LoginGuard } from '../../regions/logins/login-guard.js'
import { historyOf, type Region, servedLogins } from '../../regions/region.js'
import { emptySlots, includesLogin, loginFor, loginsOf, slotsOf } from '../../regions/slots.js'
import type { RunningCluster } from '../../regions/targets.js'
import type { Decision, Generation, RegionState } from '../../state/document.js'
import {
  generationById,
  generationWith,
  type History,
  isKnown,
  mergeHistories,
  newGeneration,
  wantedGeneration,
  withDecision,
} from '../../state/history.js'
import {
  adoptionHints,
  currentLogins,
  failoverLogins,
  failoverRollback,
  mustStop,
  newLogins,
  requireRepairable,
  requireRollbackTarget,
} from '../plan/intent.js'
import type { Plan, RegionPlan } from '../plan/plan.js'

/** The passwords of `--current-password` and `--new-password`. */
export interface GivenPasswords {
  readonly current: readonly Login[]
  readonly next: readonly Login[]
}

/** What a run has decided, before any of it is written. */
export interface Change {
  readonly history: History
  /** The generation that was adopted into an empty state, which fills each Region's `serving`. */
  readonly firstAdopted: Generation | undefined
  readonly goals: readonly Goal[]
}

/** What is to be set in one Region. */
export interface Goal {
  readonly region: Region
  /** The Region's clusters, as AWS has last listed them. */
  clusters: readonly RunningCluster[]
  readonly generation: Generation
  /** The generation's passwords. */
  readonly logins: readonly Login[]
  /** What the Region served when the run began. */
  readonly served: readonly Login[]
  /** The Region's state before this run marked its clusters as unknown. */
  readonly before: RegionState
  /** Whether its applications must stop first. */
  readonly stops: boolean
  /** The served passwords that a whole cluster has just accepted. For the admins, see `decideAdmins`. */
  readonly working: readonly { readonly clusterId: ClusterId; readonly login: Login }[]
}

interface Context extends Plan {
  readonly given: GivenPasswords
  readonly guard: LoginGuard
}

/**
 * Decides which generation is wanted, and tries what each Region serves. It needs the leases, and
 * writes only refusals.
 * @throws {LockstepError} `PASSWORD_UNKNOWN`, `LOGIN_REFUSED`
 */
export async function decide(context: Context): Promise<Change> {
  const regions = context.regions.map(({ region }) => region)
  const history = await decideGeneration(context, regions)
  const [first] = history.decisions
  const isFirstAdoption = historyOf(regions).decisions.length === 0 && first?.kind === 'adopt'
  const firstAdopted = isFirstAdoption ? generationById(history, first.generation) : undefined

  const chosen = context.regions.map((region) =>
    chooseGoal(context, region, { history, firstAdopted }),
  )
  const goals = (await allSettled(chosen)).filter((goal) => goal !== null)
  // A failover may have made a generation for a Region.
  const generations = goals.map(({ generation }) => generation)
  return { history: mergeHistories([history, { generations, decisions: [] }]), firstAdopted, goals }
}

async function decideGeneration(context: Context, regions: readonly Region[]): Promise<History> {
  const { family, request, given } = context
  const { settings, clock } = family
  const current = currentLogins(settings, request.action, regions, given.current)
  let history = historyOf(regions)

  function want(kind: Decision['kind'], generation: Generation): void {
    const by = context.regions[0]?.callerArn ?? ''
    const reason = kind === 'adopt' ? undefined : request.reason
    history = withDecision(history, generation, { kind, by, reason }, clock.now())
  }

  const unknown = current.filter((login) => !isKnown(history, login))
  switch (request.action) {
    case 'rotate': {
      const canAdopt = unknown.length > 0 && emptySlots(settings, current).length === 0
      if (canAdopt && (await sourceAccepts(context, unknown)))
        want('adopt', newGeneration(current, clock.now()))
      if (request.job && history.decisions.length === 0) throw noRollbackError(context)
      want('rotate', newGeneration(newLogins(settings, current, given.next), clock.now()))
      break
    }
    case 'repair':
      requireRepairable(family, current)
      for (const login of unknown) await requireAdoptable(context, login)
      want('adopt', generationWith(history, current) ?? newGeneration(current, clock.now()))
      break
    case 'rollback':
      want('rollback', requireRollbackTarget(family, history))
      break
    case 'failover': {
      const previous = failoverRollback(settings, regions)
      if (previous) want('rollback', previous)
    }
  }
  return history
}

function noRollbackError({ family }: Context): LockstepError {
  return new LockstepError(
    'PASSWORD_UNKNOWN',
    "a job makes no first rotation that you couldn't roll back",
    { hints: adoptionHints(family, family.settings.users[0]) },
  )
}

/** A rotation goes on without a served password that is refused, but not without one that a person gave. */
async function sourceAccepts(
  { family, regions, given, guard }: Context,
  current: readonly Login[],
): Promise<boolean> {
  const [source] = regions.flatMap(({ clusters }) => clusters)
  if (source === undefined) return false
  for (const login of current) {
    const { accepted } = await guard.tryPassword(source, login)
    if (accepted.length > 0) continue
    const refusal = `${showCluster(source)} refused the current password of ${userKey(login.user)}`
    if (includesLogin(given.current, login)) {
      throw new LockstepError('LOGIN_REFUSED', refusal, {
        hints: [
          'Give another one, or leave out --current-password. To try the same one again, add --retry.',
        ],
      })
    }
    family.operator.report({
      type: 'warning',
      message: `${refusal}, so you can't roll back to it.`,
    })
    return false
  }
  return true
}

/**
 * A repair adopts a password only if two of these agree on it: a person, a secret and an HSM. So
 * neither a typo nor a write to the secret chooses the HSMs' password.
 */
async function requireAdoptable(context: Context, login: Login): Promise<void> {
  const { family, regions, given, guard } = context
  const served = regions.flatMap(({ region }) => servedLogins(family.settings, region))
  if (includesLogin(given.current, login) && includesLogin(served, login)) return
  for (const cluster of regions.flatMap(({ clusters }) => clusters)) {
    const { accepted } = await guard.tryPassword(cluster, login)
    if (accepted.length > 0) return
  }
  throw new LockstepError(
    'LOGIN_REFUSED',
    `every cluster has refused the current password of ${userKey(login.user)}`,
    { hints: ['To try the same one again, add --retry.', ...adoptionHints(family, login.user)] },
  )
}

/** Returns null if a failover has nothing to do in the Region, or no password to do it with. */
async function chooseGoal(
  context: Context,
  planned: RegionPlan,
  { history, firstAdopted }: Omit<Change, 'goals'>,
): Promise<Goal | null> {
  const { family, request } = context
  const { settings } = family
  const { region, clusters } = planned
  const before = region.state.document
  // Without a secret, a Region serves its `serving`, which a first adoption is about to fill.
  const servesAdopted = firstAdopted !== undefined && settings.secret === undefined
  const served = servesAdopted ? loginsOf(settings, firstAdopted) : servedLogins(settings, region)

  const working = await tryServed(context, planned, history, served)

  const generation =
    request.action === 'failover'
      ? failoverGeneration(context, history, region)
      : wantedGeneration(history)
  if (generation === undefined) return null
  const logins = loginsOf(settings, generation)
  const stops = mustStop(planned, served, logins)
  return { region, clusters, generation, logins, served, before, stops, working }
}

/** Tries what a Region serves on each of its clusters, and returns what works where. */
async function tryServed(
  context: Context,
  { region, clusters }: RegionPlan,
  history: History,
  served: readonly Login[],
): Promise<Goal['working']> {
  // In a stopped Region, a change has probably replaced a known password, and trying it would count.
  const isStopped = region.state.document.changing?.stopped
  const toTry = served.filter((login) => !isStopped || !isKnown(history, login))
  const working = []
  for (const cluster of clusters) {
    for (const login of toTry) {
      const { works, accepted } = await context.guard.tryPassword(cluster, login)
      if (works && cluster.isWhole) working.push({ clusterId: cluster.clusterId, login })
      if (accepted.length > 0 && !isKnown(history, login))
        requireNotSetByHand(context, cluster, login)
    }
  }
  return working
}

function failoverGeneration(
  { family: { settings, clock } }: Context,
  history: History,
  region: Region,
): Generation | undefined {
  const served = failoverLogins(settings, history, region)
  if (served.length === 0) return undefined
  // A run that stopped between two users' secrets has left a mix that no generation has.
  return generationWith(history, served) ?? newGeneration(served, clock.now())
}

/** A repair doesn't undo a password that a person may have set after a leak, unless a person says so. */
function requireNotSetByHand(
  { family, request, given }: Context,
  cluster: RunningCluster,
  login: Login,
): void {
  // Without `verifiedAt`, the password predates lockstep, and a first rotation must be repairable.
  const { verifiedAt } = cluster.state.document.clusters[cluster.clusterId] ?? {}
  const isChosen = slotsOf(family.settings).some(
    (slot) => loginFor(slot, [login]) && loginFor(slot, given.current),
  )
  if (request.action !== 'repair' || !verifiedAt || isChosen) return
  throw new LockstepError(
    'PASSWORD_UNKNOWN',
    `${cluster.region} works with a password of ${userKey(login.user)} that lockstep didn't set\nIf it was changed after a leak, a repair would bring the leaked one back.`,
    { hints: adoptionHints(family, login.user) },
  )
}
