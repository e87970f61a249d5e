import { type Cluster, clusterFlags, showCluster } from '../../../domain/cluster.js'
import { OperatorError, refusal, usageError, withAdvice } from '../../../domain/errors.js'
import type { ConsoleFailure, HsmConsole } from '../../../domain/hsm-console.js'
import type { HsmUserRef } from '../../../domain/hsm-user.js'
import type { ClusterId, HsmId } from '../../../domain/ids.js'
import { migrationsOf } from '../../../domain/migration.js'
import { allowUnreachable, type Roster, type RosterEntry } from '../../../domain/roster.js'
import {
  checkOfficers,
  type EligibilityRules,
  type Eligible,
  eligibleUsers,
  type UserMatrix,
} from '../../../domain/rotation/eligibility.js'
import {
  type Approvals,
  type ExpectedSignatures,
  expectedSignatures,
} from '../../../domain/rotation/expected-signatures.js'
import type { LostCluster } from '../../../domain/rotation/journal-entry.js'
import {
  assignParts,
  type PlannedCluster,
  type RotationPlan,
  sameHsmType,
  type UnseenRegion,
} from '../../../domain/rotation/plan.js'
import type { Descent } from '../../../domain/rotation/provenance.js'
import { capabilitiesOf } from '../../../domain/utility/capabilities.js'
import type { UtilityName } from '../../../domain/utility/utility.js'
import { approversBeside, type Signing } from '../ceremonies/signing.js'
import { awayIn, describeTogether } from '../run/pause.js'
import { Conversations } from '../sessions/conversations.js'
import { readApprovals } from '../survey/first-officers.js'
import { refuseQuorum } from '../survey/quorum.js'
import { readUsers, refusedBy } from '../survey/read-users.js'

/** The clusters of a rotation, chosen and proved to be clones. */
export interface ChosenForRotation {
  readonly source: Cluster
  readonly destinations: readonly Cluster[]
  readonly leftOut: readonly Cluster[]
  /** Members of the family that are out of reach and left out until they are back. */
  readonly lost?: readonly LostCluster[]
  /** Regions that did not answer. */
  readonly unseenRegions?: readonly UnseenRegion[]
  readonly family: string
  readonly roster: Roster
  /** How they descend from one another, as far as AWS showed it. */
  readonly lineage?: readonly Descent[]
}

/** A plan and what it was made from. */
export interface PlannedRotation {
  readonly plan: RotationPlan
  readonly absent: Eligible['absent']
  readonly matrix: UserMatrix
  /** HSMs that cannot be reached and may stay behind. */
  readonly behind: readonly HsmId[]
}

/**
 * Decides everything that is decided before the first effect. Reads only: one session per unit, no login.
 * @param mayStayBehind HSMs without which the rotation goes on if they cannot be reached; `any` where one that answers is
 * enough, and the others keep their parts; null for a command that leaves none behind
 * @throws {OperatorError} for every fact that forbids the rotation
 */
export const planRotation = async (
  chosen: ChosenForRotation,
  users: readonly HsmUserRef[],
  console: Conversations,
  rules: EligibilityRules,
  mayStayBehind: readonly HsmId[] | 'any' | null = null,
): Promise<PlannedRotation> => {
  refuseInactiveHsms(chosen)
  const isAny = mayStayBehind === 'any'
  const allowed = isAny ? [] : (mayStayBehind ?? [])
  refuseStrangers(chosen.roster, allowed)
  const { matrix, failures } = await readUsers(console, chosen.roster, {
    expected: users,
    mayStayBehind: allowed,
  })
  if (!isAny && mayStayBehind !== null) refuseLostSource(chosen, failures, console.utility)
  const serious = failures.filter(
    ({ isOutOfReach, hsmIds }) =>
      !isOutOfReach || (isAny ? matrix.size === 0 : hsmIds.some((hsmId) => !allowed.includes(hsmId))),
  )
  if (serious.length > 0) {
    const refused = refusedBy(serious, isAny || mayStayBehind === null, chosen.roster)
    throw mayStayBehind === null ? withoutThem(refused, chosen, serious) : refused
  }
  const behind = failures.flatMap(({ hsmIds }) => hsmIds)
  const parts = assignParts(
    chosen.roster.filter(({ hsmId }) => isAny || !behind.includes(hsmId)),
    console.utility,
  )
  const source = chosen.roster.filter((entry) => entry.role === 'source').map((entry) => entry.hsmId)
  const { roster } = chosen
  const clusters = [chosen.source, ...chosen.destinations]
  const migrations = migrationsOf(clusters)
  const eligible = eligibleUsers(users, matrix, source, rules, { roster, clusters })
  const plan: RotationPlan = {
    utility: console.utility,
    source: planned(chosen.source),
    destinations: chosen.destinations.map(planned),
    leftOut: chosen.leftOut.map(planned),
    ...(chosen.unseenRegions?.length ? { unseenRegions: chosen.unseenRegions } : {}),
    ...(migrations.length === 0 ? {} : { migrations }),
    family: chosen.family,
    users: eligible.users,
    roster: chosen.roster,
    parts,
  }
  refuseUnsupportedCopies(plan, eligible.absent)
  return { plan, absent: eligible.absent, matrix, behind }
}

/** A plan, and what is going to be signed for it. */
export interface PlannedAlone extends PlannedRotation {
  readonly signatures: readonly ExpectedSignatures[]
}

/** Who is going to do the work and to sign, where that is known already. */
export interface Staff {
  readonly officerOf: (clusterId: ClusterId) => HsmUserRef
  readonly signing: Signing
}

/**
 * As `planRotation`, for a command that only plans: its conversations end with it.
 * @param staff whether they can do it is looked at as well
 * @throws {OperatorError} those of `planRotation`, `checkOfficers` and `refuseQuorum`
 */
export const planAlone = (
  chosen: ChosenForRotation,
  users: readonly HsmUserRef[],
  { console, concurrency }: { readonly console: HsmConsole; readonly concurrency: number },
  rules: EligibilityRules,
  mayStayBehind: readonly HsmId[] | null = null,
  staff: Staff | null = null,
): Promise<PlannedAlone> =>
  Conversations.during(console, concurrency, async (kept) => {
    // Who signs second factors is asked for when it begins.
    const planned = await planRotation(chosen, users, kept, { ...rules, signsFor: () => true }, mayStayBehind)
    const reached = planned.plan.roster.filter(({ hsmId }) => !planned.behind.includes(hsmId))
    const approvals = await readApprovals(kept, reached)
    if (staff !== null) checkStaff(staff, planned, approvals, rules.lockoutLimit)
    const signatures = expectedSignatures(planned.plan, approvals, planned.matrix)
    return { ...planned, signatures }
  })

const checkStaff = (
  { officerOf, signing }: Staff,
  { plan, matrix }: PlannedRotation,
  approvals: ReadonlyMap<HsmId, Approvals>,
  lockoutLimit: number,
): void => {
  const signsOn = (clusterId: ClusterId) => signing.officerFactorOn(clusterId) !== null
  checkOfficers(officerOf, plan.users, matrix, lockoutLimit, plan.roster, signsOn)
  const approversOn = ({ clusterId }: Pick<RosterEntry, 'clusterId'>) =>
    approversBeside(signing, officerOf(clusterId), clusterId)
  const work = { console: { utility: plan.utility }, ceremonies: { approversOn } }
  for (const server of plan.roster) {
    const wanted = approvals.get(server.hsmId)
    if (wanted !== undefined) refuseQuorum(work, server, wanted, { progress: () => {}, matrix, withoutCopies: null })
  }
}

/** A plan is of HSMs that answer: how to go on without the others, for a command that only plans. */
const withoutThem = (
  refused: OperatorError,
  { source, destinations, roster }: ChosenForRotation,
  failures: readonly ConsoleFailure[],
): OperatorError => {
  const away = awayIn(failures, roster)
  const isLost = ({ clusterId }: Pick<Cluster, 'clusterId'>) =>
    roster.every((server) => server.clusterId !== clusterId || away.includes(server.hsmId))
  const alone = roster.filter((server) => away.includes(server.hsmId) && !isLost(server))
  return withAdvice(refused, [
    ...(isLost(source) ? ['nothing is planned without the source: name another cluster as --source'] : []),
    ...destinations.filter(isLost).map((cluster) => {
      const shown = showCluster(cluster)
      return `to plan without a cluster that is lost: --leave-out ${shown} --reason TEXT in the place of --destination ${shown}`
    }),
    ...(alone.length === 0
      ? []
      : [`rotate start can leave HSMs behind where it is given no --plan: ${allowUnreachable(alone)} --reason TEXT`]),
    ...refused.suggestions,
  ])
}

/**
 * Nothing begins without the source, so that it is no advice to leave its HSMs behind.
 * @throws {OperatorError} `HSM_UNREACHABLE`
 */
const refuseLostSource = (
  { source, destinations, roster }: ChosenForRotation,
  failures: readonly ConsoleFailure[],
  utility: UtilityName,
): void => {
  const away = awayIn(failures, roster)
  const its = roster.filter(({ role }) => role === 'source')
  if (its.length === 0 || its.some(({ hsmId }) => !away.includes(hsmId))) return
  const { message, suggestions: others, transcript } = describeTogether(failures, roster, false)
  const suggestions = [
    destinations.length === 0
      ? 'bring one of its HSMs back: there is no other cluster'
      : `where it stays away, name another source, and its HSMs stay behind, a debt: ${clusterFlags([...destinations, source])} ${allowUnreachable(its)} --reason TEXT`,
    // A program that connects to all of a cluster may fail because of one of them.
    ...(capabilitiesOf(utility).writeReach === 'cluster' && its.length > 1
      ? ['where only one of them is away, go on without that one: --allow-unreachable HSM --reason TEXT']
      : []),
    ...others,
  ]
  const without = `${message}; nothing begins without the source, ${source.clusterId}`
  throw new OperatorError('HSM_UNREACHABLE', without, { suggestions, transcript })
}

const planned = ({ clusterId, region, profile, hsmType }: Cluster): PlannedCluster => ({
  clusterId,
  region,
  profile,
  hsmType,
})

/** @throws {OperatorError} `REPLICATION_UNSUPPORTED` */
const refuseUnsupportedCopies = (plan: RotationPlan, absent: Eligible['absent']): void => {
  const [first] = absent
  if (first === undefined || sameHsmType(plan)) return
  throw refusal(
    'REPLICATION_UNSUPPORTED',
    `${first.user} does not exist on ${first.hsmId}, and clusters of different HSM types do not copy users to each other`,
    ['an officer makes it there by user create, with the password the others hold; then the same again'],
  )
}

/** @throws {OperatorError} `UNKNOWN_HSM` (exit 2) */
const refuseStrangers = (roster: Roster, mayStayBehind: readonly HsmId[]): void => {
  const stranger = mayStayBehind.find((hsmId) => !roster.some((entry) => entry.hsmId === hsmId))
  if (stranger === undefined) return
  throw usageError('UNKNOWN_HSM', `--allow-unreachable names ${stranger}, which is no HSM of this rotation`, [
    `HSMs: ${roster.map((entry) => entry.hsmId).join(', ')}`,
  ])
}

/** An HSM that is left behind keeps the old password unseen, so every one of them has to be there. */
const refuseInactiveHsms = ({ source, destinations }: ChosenForRotation): void => {
  for (const cluster of [source, ...destinations]) {
    const inactive = cluster.hsms.filter((hsm) => hsm.state !== 'ACTIVE')
    if (inactive.length === 0) continue
    throw refusal(
      'HSM_NOT_ACTIVE',
      `${inactive.map((hsm) => `${hsm.hsmId} is ${hsm.state}`).join(', ')} in ${cluster.region}/${cluster.clusterId}`,
      ['wait until AWS has replaced or removed it: lockstep clusters list'],
    )
  }
}
