// Works out what a password change would do, and what prevents it (its obstacles), before any
// prompt for an HSM's password.

import { findCaller } from '../../aws/aws.js'
import { requireClones } from '../../clusters/clones.js'
import { activeHsms, requireDistinctAddresses } from '../../clusters/cluster.js'
import {
  type Hint,
  hasCode,
  LockstepError,
  orError,
  waitForAll,
  withoutErrors,
} from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { rerunHints } from '../../common/operator.js'
import { generatePassword, type Login } from '../../common/password.js'
import { foreignText } from '../../common/printable.js'
import type { Skip } from '../../common/skip.js'
import { formatList, formatMinute } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import { matchUsers, type UserSource } from '../../family/given-passwords.js'
import { PROMPT } from '../../family/password-source.js'
import { requireHsmsLeft } from '../../family/skip.js'
import type { RequiredSigners } from '../../hsm/approvals/signers.js'
import { HsmFailure, type UserListing } from '../../hsm/hsm-client.js'
import { likelyAdmin, requireAdmin, requireRotatable } from '../../hsm/listed-users.js'
import type { SessionPool } from '../../hsm/session-pool.js'
import { failoverHints } from '../../regions/advice/next-steps.js'
import { AdminGuard } from '../../regions/logins/admin-guard.js'
import { readAdminState } from '../../regions/logins/admin-state.js'
import {
  damageError,
  historyOf,
  type Region,
  type RegionsByName,
  readableRegions,
  servedLogins,
} from '../../regions/region.js'
import type { ServedSecret } from '../../regions/secrets/served-secret.js'
import { emptySlots, loginsOf } from '../../regions/slots.js'
import {
  type ActiveClusterWithState,
  activeClustersWithState,
  changeableClusters,
} from '../../regions/targets.js'
import { type Generation, unlessExpired } from '../../state/document.js'
import { isUnfinished, rollbackTarget } from '../../state/history.js'
import type { StoredState } from '../../state/stored-state.js'
import type { ChangeRequest } from '../change.js'
import { isStopped, isUp, type ListedRegion, mustStop } from '../region-condition.js'
import {
  currentLogins,
  failoverGeneration,
  isLeftAlone,
  needsFailover,
  newLogins,
  usersInUse,
} from './choose-passwords.js'
import { inFlightOnTaking } from './late-commands.js'
import { namesOf, requirePausable, stagesOf } from './stages.js'

/** What a command asks for, and what it has to work with. */
interface PlanInput {
  readonly rules: ChangeRules
  readonly family: OpenFamily
  readonly request: ChangeRequest & { readonly skip: Skip }
  readonly allRegions: RegionsByName
  readonly sessions: SessionPool
}

/** How a change of the users' passwords differs from one of the admins'. See `procedureFor`. */
export interface ChangeRules {
  /**
   * Whether applications use these passwords. If so, they may have to be stopped, and they can lock
   * their user by logging in with an old password.
   */
  readonly hasApplications: boolean
  /** Whether repeating the command finishes an unfinished change, in place of `rotate resume`. */
  readonly finishesByRepeating: boolean
  /** Whether the writer copies a user from a verified HSM, if the utility can. */
  readonly copiesUsers: boolean
  /** Whether the state keeps every old password, instead of dropping the oldest. */
  readonly keepsAllGenerations: boolean
  /** Whether the request may leave Regions or HSMs out. */
  readonly maySkip: boolean
  /** Throws an obstacle that concerns the whole family. Called once all Regions are planned. */
  requireReady?(plan: Omit<Plan, 'obstacle'>): void
  /** Returns the plan's notes on whether the change can be rolled back. */
  notesOnRollback(plan: Plan): string[]
}

/** What a command would do. Only a plan without an obstacle may be passed to `converge`. */
export interface Plan extends PlanInput, ExpectedPasswords {
  /** The Regions that have no obstacle. */
  readonly regions: readonly RegionPlan[]
  readonly obstacles: ReadonlyMap<RegionName, LockstepError>
  /** The error that prevents the change, if any: the first Region's, or else the whole family's. */
  readonly obstacle: LockstepError | null
}

/** What a command would do in one Region. */
export interface RegionPlan extends ListedRegion {
  readonly callerArn: string
  readonly listings: readonly TargetPlan[]
  /**
   * The passwords to be set here, with stand-ins as in `ExpectedPasswords`. Empty if a failover
   * leaves the Region alone.
   */
  readonly expected: readonly Login[]
  /** The generation that a failover sets here, if any. */
  readonly failsOverTo: Generation | undefined
}

/** The users on one target, and who must sign a change there. */
interface TargetPlan extends UserListing {
  readonly requiredSigners: readonly RequiredSigners[]
  readonly cluster: ActiveClusterWithState
  /**
   * The Region's `admin-state`, if the family has one. This copy only decides which password to ask
   * for. The admin's login reads it again.
   */
  readonly adminState: StoredState | null
}

/**
 * The passwords that a plan expects. A plan is made before any prompt, so random passwords
 * (stand-ins) take the place of those that a person will give. They're never set or stored.
 */
interface ExpectedPasswords {
  /** The passwords that count as the current ones: see `currentLogins`. */
  readonly current: readonly Login[]
  /** One stand-in for each of `currentSources`. */
  readonly standIns: readonly Login[]
  /** The passwords to be set. Empty for a failover, which chooses them Region by Region. */
  readonly expected: readonly Login[]
  readonly currentSources: readonly UserSource[]
  readonly newSources: readonly UserSource[]
}

/**
 * Plans a change: lists the HSMs' users, and finds each Region's first obstacle. It doesn't log
 * in, and changes no HSM, state or secret. It only tests that `admin-state` may be written,
 * for which Secrets Manager gets a `PutSecretValue` that changes nothing.
 * @throws {LockstepError} `USAGE`, or `CLUSTER_UNUSABLE` and `NOT_A_CLONE` for clusters that don't
 * fit together
 */
export async function planChange(input: PlanInput): Promise<Plan> {
  if (!input.rules.maySkip && input.request.skip.names.length > 0)
    throw new LockstepError('USAGE', "this change can't skip a Region or an HSM")
  const readable = readableRegions(input.allRegions)
  const clusters = readable.flatMap((region) => region.clusters)
  requireHsmsLeft(clusters, input.request.skip)
  requireClones(clusters)
  requireDistinctAddresses(clusters)

  const passwords = expectPasswords(input)
  const results = [...input.allRegions].map(async ([name, region]) => ({
    name,
    result:
      region instanceof LockstepError
        ? region
        : await orError(planRegion(input, region, passwords)),
  }))
  const planned = await waitForAll(results)
  const regions = withoutErrors(planned.map(({ result }) => result))
  const obstacles = new Map<RegionName, LockstepError>()
  for (const { name, result } of planned) {
    if (!(result instanceof LockstepError)) continue
    obstacles.set(name, result.withHints(...waysPastRegion(input, regions, name, result)))
  }
  const [first] = obstacles.values()
  const draft = { ...input, ...passwords, regions, obstacles }
  const plan = { ...draft, obstacle: first ?? (await orError(requireFamilyReady(draft))) ?? null }
  if (plan.obstacle === null)
    requirePausable(input.family.settings, input.request, expectedStages(plan))
  return plan
}

/**
 * Returns the Regions that a plan would change, stage by stage. The real stages may differ if a
 * Region turns out to refuse its password.
 */
export function expectedStages(plan: Plan): RegionPlan[][] {
  const history = historyOf(plan.regions.map(({ region }) => region))
  const changed = plan.regions.filter(
    (planned) => planned.expected.length > 0 && !isLeftAlone(plan, planned, history),
  )
  return stagesOf(plan.family.settings, plan.request, changed)
}

/** Tells whether a plan expects that a Region's applications must stop. */
export function stopsApplications(
  { family: { settings }, request, rules }: PlanInput,
  planned: RegionPlan,
): boolean {
  if (request.restart && settings.hooks['before-change']) return true
  const served = servedLogins(settings, planned.region)
  return rules.hasApplications && mustStop(planned, served, planned.expected)
}

/** Returns those of these Regions whose applications work now, and would be stopped. */
export function workingToStop(input: PlanInput, regions: readonly RegionPlan[]): RegionName[] {
  // A failover only stops applications that a login has shown to be in trouble.
  if (input.request.action === 'failover') return []
  const { settings } = input.family
  return namesOf(regions.filter((one) => isUp(settings, one) && stopsApplications(input, one)))
}

/** Returns a Region's secrets that don't have the expected passwords yet, and must be written. */
export function outdatedSecrets({
  region,
  expected,
}: Pick<RegionPlan, 'region' | 'expected'>): ServedSecret[] {
  return region.secrets.filter((secret) => expected.length > 0 && !secret.servesOneOf(expected))
}

function expectPasswords({
  family: { settings },
  request,
  allRegions,
}: PlanInput): ExpectedPasswords {
  const { action, currentPasswords = [], newPasswords = [] } = request
  const regions = readableRegions(allRegions)
  const implied = usersInUse(settings, currentLogins(settings, 'rotate', regions, []))
  const currentSources = matchUsers('--current-password', currentPasswords, settings.users, implied)
  if (action === 'rotate' && request.asksForCurrent) {
    const known = [...currentSources, ...currentLogins(settings, action, regions, [])]
    for (const [user] of emptySlots(settings, known))
      currentSources.push({ user, source: PROMPT, mayBeEmpty: true })
  }
  const standIns = currentSources.map(({ user }) => ({ user, password: generatePassword() }))
  const current = currentLogins(settings, action, regions, standIns)
  const expected = {
    rotate: newLogins(settings, current, []),
    rollback: loginsOf(settings, rollbackTarget(historyOf(regions))),
    repair: current,
    failover: [],
  }[action]
  const nextUsers = expected.map(({ user }) => user)
  const newSources = matchUsers('--new-password', newPasswords, nextUsers)
  return { current, standIns, expected, currentSources, newSources }
}

/** Plans one Region, or throws its first obstacle. */
async function planRegion(
  input: PlanInput,
  region: Region,
  passwords: ExpectedPasswords,
): Promise<RegionPlan> {
  const { family, request, sessions } = input
  const isFailover = request.action === 'failover'
  const damage = damageError(family, region.state)
  // `--take-over` replaces a damaged state, but not in a failover. A failover stores passwords only
  // in Regions where it sets them, so it would leave the state empty.
  if (damage && (isFailover || !request.takeOver)) throw damage
  if (!request.takeOver) requireIdle(input, region)
  const failsOverTo = isFailover ? planFailover(input, region) : undefined
  const expected = isFailover ? loginsOf(family.settings, failsOverTo) : passwords.expected
  // In a Region that will be left alone if it works, an HSM that is still starting is no obstacle.
  const isBystander = isFailover
    ? failsOverTo === undefined
    : request.only?.includes(region.name) === false &&
      hasActiveHsm(region) &&
      !isStopped({ region })
  const findClusters = isBystander ? activeClustersWithState : changeableClusters
  const clusters = findClusters(family.settings, region, sessions.client.utility, request.skip)
  for (const secret of outdatedSecrets({ region, expected }))
    secret.requirePublishable(family.settings, readableRegions(input.allRegions))

  const listings = waitForAll(clusters.map((cluster) => planCluster(input, cluster, expected)))
  const callerArn = findCaller(family.aws, family.scopeOf(region.name))
  await waitForAll<unknown>([listings, callerArn])
  return {
    region,
    clusters,
    expected,
    failsOverTo,
    callerArn: await callerArn,
    listings: (await listings).flat(),
  }
}

/** Returns the generation that a failover sets in a Region, if any. */
function planFailover(
  { family, request, sessions }: PlanInput,
  region: Region,
): Generation | undefined {
  const { settings, clock } = family
  const { utility, responseTimeoutMs } = sessions.client
  const clusters = activeClustersWithState(settings, region, utility, request.skip)
  if (!needsFailover(settings, { region, clusters, listings: [] })) return undefined
  const state = region.state.document
  return failoverGeneration(
    settings,
    state,
    inFlightOnTaking(state, clock.now(), responseTimeoutMs),
  )
}

/**
 * Throws if another run has the Region's lease, or if a rotation would start over an unfinished
 * change. `--take-over` overrides both.
 */
function requireIdle({ family, request, rules }: PlanInput, { state }: Region): void {
  const lease = unlessExpired(state.document.lease, family.clock.now())
  if (lease && !request.asksPerson && request.action !== 'failover') {
    throw new LockstepError(
      'IN_USE',
      `${family.settings.name} is in use by ${foreignText(lease.holder)}`,
      [
        `Wait until that run has ended. If it was killed, it blocks others until ${formatMinute(lease.until)}.`,
        ...rerunHints(family.operator, 'To take over from it now', '--take-over'),
      ],
    )
  }
  // Without this check, retrying a failed `rotate start` would generate yet another password.
  if (isUnfinished(state.document) && request.action === 'rotate' && !rules.finishesByRepeating) {
    throw new LockstepError('UNFINISHED_CHANGE', "an earlier password change isn't finished", [
      'To finish that change:',
      family.commandLine('rotate resume'),
      ...rerunHints(family.operator, 'To start over with yet another password', '--take-over'),
    ])
  }
}

/** Lists the users on each of a cluster's targets, and checks that the admin can change them. */
async function planCluster(
  { family, request, sessions }: PlanInput,
  cluster: ActiveClusterWithState,
  expected: readonly Login[],
): Promise<TargetPlan[]> {
  if (expected.length === 0) return []
  // Stop early if the admin was refused before. With `admin-state`, that can't be decided yet: a
  // refusal rules out only one password, and a person may give another.
  const adminState = await readAdminState(family, cluster)
  if (adminState === null) new AdminGuard(family, request.retry ?? false).requireAllowed(cluster)
  const session = await sessions.get('user', cluster.targets)
  const quorum = await session.quorum(cluster.targets[0])
  const listings: TargetPlan[] = []
  for (const target of cluster.targets) {
    const listing = { target, users: await session.listUsers(target) }
    const admin = likelyAdmin(listing, cluster.admin, family.settings.secondAdmin)
    const requiredSigners = requireAdmin(listing, admin, quorum.change, family.settings.signers)
    for (const { user } of expected) requireRotatable(listing, user)
    listings.push({ ...listing, requiredSigners, cluster, adminState })
  }
  return listings
}

/** Throws an obstacle that concerns the whole family rather than one Region. */
async function requireFamilyReady(plan: Omit<Plan, 'obstacle'>): Promise<void> {
  if (plan.request.action === 'failover') return
  if (plan.regions.every(({ clusters }) => clusters.length === 0))
    throw new LockstepError(
      'CLUSTER_UNUSABLE',
      'only cold Regions are left, so no login could verify a password',
    )
  await plan.family.requireValidHooks()
  plan.rules.requireReady?.(plan)
}

/**
 * Returns hints for a Region that doesn't answer, or whose cluster can't be changed. The Region may
 * be down, so they offer `--skip` only if the command would then stop no other Region.
 * @param others the Regions without an obstacle
 */
function waysPastRegion(
  input: PlanInput,
  others: readonly RegionPlan[],
  region: RegionName,
  error: LockstepError,
): Hint[] {
  const { family, request, rules } = input
  const isSilent = hasCode(error, 'AWS_UNREACHABLE', 'HSM_UNREACHABLE')
  if (!rules.maySkip) return []
  if (!isSilent && !hasCode(error, 'CLUSTER_UNUSABLE')) return []
  const read = readableRegions(input.allRegions).find(({ name }) => name === region)
  const skipHsms = read ? skipHsmHints(input, read, error) : []
  if (request.isFailback && isSilent && request.only?.includes(region))
    return [
      ...skipHsms,
      `If ${region} isn't back yet, keep using the other Regions, and fail back when it answers.`,
    ]
  const skip = rerunHints(family.operator, `To go on without ${region}`, `--skip ${region}`)
  if (others.length === 0) return skipHsms
  if (request.action === 'failover') return [...skipHsms, ...skip]
  const canSkip =
    others.some(({ clusters }) => clusters.length > 0) && workingToStop(input, others).length === 0
  const mayBeLost = isSilent || read === undefined || !hasActiveHsm(read)
  return [
    ...skipHsms,
    ...(canSkip ? skip : []),
    ...failoverHints(family, mayBeLost ? [region] : []),
  ]
}

/** Returns the hints for HSMs that don't answer, if their cluster has others that may. */
function skipHsmHints(
  { family, request }: PlanInput,
  region: Region,
  error: LockstepError,
): Hint[] {
  if (!(error instanceof HsmFailure) || error.code !== 'HSM_UNREACHABLE') return []
  const { clusterId, hsmIds } = error.where
  const cluster = region.clusters.find((one) => one.clusterId === clusterId)
  const active = cluster ? activeHsms(cluster, request.skip) : []
  if (hsmIds.length === 0 || hsmIds.length >= active.length) return []
  const purpose = `If the other HSMs work, go on without ${formatList(hsmIds)}`
  return rerunHints(family.operator, purpose, `--skip ${hsmIds}`)
}

function hasActiveHsm({ clusters }: Region): boolean {
  return clusters.some(({ hsms }) => hsms.some(({ state }) => state === 'ACTIVE'))
}
