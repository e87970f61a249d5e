import type { KnownCluster } from '../../clusters/cluster.js'
import { groupBy } from '../../common/group-by.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId, HsmId, RegionName, RotationId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import type { RotationStep } from '../journal/events.js'
import { changingUsers, switchesUser } from '../record/alternate.js'
import { type Behind, behindProblem } from '../record/behind.js'
import { coldIn, exceptCold } from '../record/cold.js'
import type { Alternation, PendingRecord, Skipped } from '../record/pending-record.js'
import type { OriginLeftOut } from '../record/plan.js'
import { type RollbackVerdict, rollbackVerdict } from '../record/rollback-verdict.js'
import { hsmUserOf, type PasswordState, type RotationState } from './state.js'

type Outcome = 'planned' | 'refused' | 'running' | 'paused' | 'completed' | 'rolled-back'

/** One user on those HSMs of a cluster of which the same is known. */
export interface HsmUserRow {
  readonly user: UserKey
  readonly clusterId: ClusterId
  readonly region: RegionName
  readonly hsmIds: readonly HsmId[]
  readonly state: PasswordState
  /** Null if the last run didn't check, or got no clear result. */
  readonly answers: boolean | null
  readonly locked: boolean | null
  readonly verifiedAt: string | null
  /** The cluster accepted a login, but no write was seen to reach each of these HSMs. */
  readonly clusterOnly: boolean
}

/**
 * The JSON of every rotation command, except that `cli/advice` turns `problems` into `error`.
 * Counts are HSMs.
 */
export interface Summary {
  readonly schemaVersion: 1
  readonly rotationId: RotationId
  readonly family: string | null
  readonly users: readonly UserKey[]
  /**
   * `inUse` is the user that the store's current version names, or named at the end; null if that
   * isn't known.
   */
  readonly alternate: (Alternation & { readonly inUse: UserKey | null }) | null
  readonly direction: 'forward' | 'back'
  /** It sets the store's current password again, so `new` and `old` both mean that one. */
  readonly repair: boolean
  /** Its user is one of the two admins. The action that began it also continues it. */
  readonly ofAdmin?: true
  readonly outcome: Outcome
  readonly step: RotationStep
  readonly startedAt: string
  readonly endedAt: string | null
  readonly clusters: readonly {
    readonly clusterId: ClusterId
    readonly region: RegionName
    readonly account: string | null
    readonly hsms: number
    /** HSMs on which every user is `new`. */
    readonly new: number
  }[]
  /**
   * Of two alternating users, only the one that applications are to use: `to`, or in a rollback
   * `from`.
   */
  readonly hsmUsers: readonly HsmUserRow[]
  /**
   * It's set if a late command may undo what `hsmUsers` says, so that a run has to set and verify
   * again. `until` is the last moment for such a command: UTC, ISO 8601, or null if it isn't known.
   */
  readonly unconfirmed: { readonly until: string | null } | null
  readonly skipped: readonly Skipped[]
  /** It's set if the plan has some. They keep their passwords, if they still exist. */
  readonly originsLeftOut?: readonly OriginLeftOut[]
  /** The cold clusters that had no HSMs. They aren't in `skipped`, and being behind is no issue. */
  readonly cold: readonly ClusterId[]
  /**
   * The clusters that the hooks are for. In a repair, those that were behind or refused a login.
   */
  readonly downtime: readonly ClusterId[]
  /**
   * After the end: the clusters that may not have the current password, also from earlier
   * rotations.
   */
  readonly behind: readonly Behind[]
  readonly rollback: RollbackVerdict
  /** The first one is the one to show. Empty if nothing is wrong. */
  readonly problems: readonly Problem[]
  /**
   * Only a journal says so, and the store doesn't. Then its users and clusters aren't part of any
   * command.
   */
  readonly journalOnly?: true
}

/** How a rotation ends once every target is verified. */
export const finalOutcomeOf = (
  { direction }: PendingRecord,
  promoted: boolean,
): 'completed' | 'rolled-back' => (direction === 'back' && !promoted ? 'rolled-back' : 'completed')

/**
 * @param running whether the process of the last run is still working; otherwise a run without an
 *   end was killed
 */
export const summarize = (state: RotationState, running = false): Summary => {
  const { record, clusters } = state
  const outcome = outcomeOf(state, running)
  const hasEnded = outcome !== 'running' && outcome !== 'paused'
  const users = changingUsers(record)
  // A repair finds out what to skip after its first record was made.
  const skipped = (outcome === 'planned' ? state.plan?.skipped : null) ?? record.skipped
  const cold = coldIn(skipped)
  const isNew = (clusterId: ClusterId) => (hsmId: HsmId) =>
    users.every((user) => hsmUserOf(state, user, clusterId, hsmId).state === 'new')
  return {
    schemaVersion: 1,
    rotationId: record.rotationId,
    family: record.family,
    users: record.users,
    alternate: record.alternate && {
      ...record.alternate,
      inUse: inUseOf(state, record.alternate, outcome),
    },
    direction: state.promoted && record.alternate === null ? 'forward' : record.direction,
    repair: record.repair,
    ...(record.ofAdmin && { ofAdmin: true }),
    outcome,
    step: state.step,
    startedAt: record.startedAt,
    endedAt: hasEnded ? (state.finished?.at ?? state.stopped?.at ?? null) : null,
    clusters: clusters.map(({ clusterId, region, account, hsmIds }) => ({
      clusterId,
      region,
      account,
      hsms: hsmIds.length,
      new: hsmIds.filter(isNew(clusterId)).length,
    })),
    hsmUsers: users.flatMap((user) => clusters.flatMap((cluster) => rowsOf(state, user, cluster))),
    unconfirmed: record.mixed ? { until: record.quietAt } : null,
    skipped: exceptCold(skipped, cold),
    ...(state.plan?.originsLeftOut && { originsLeftOut: state.plan.originsLeftOut }),
    cold,
    downtime: record.downtime,
    behind: state.behind,
    rollback: rollbackOf(state, outcome),
    problems: problemsOf(state, running),
  }
}

const outcomeOf = (
  { stopped, finished, begun, plan }: RotationState,
  running: boolean,
): Outcome => {
  if (stopped === null) return running ? 'running' : 'paused'
  if (finished !== null) return finished.outcome
  if (begun) return 'paused'
  return plan !== null && stopped.problems.length === 0 ? 'planned' : 'refused'
}

const inUseOf = (
  { promoted }: RotationState,
  { from, to }: Alternation,
  outcome: Outcome,
): UserKey | null => {
  if (from === to || promoted) return to
  // A later rotation has replaced this one's version.
  return promoted === null || outcome === 'completed' ? null : from
}

const problemsOf = (state: RotationState, running: boolean): readonly Problem[] => {
  const { stopped, finished, record, runs } = state
  if (stopped === null)
    return running ? [] : [{ code: 'KILLED', owner: runs.at(-1)?.owner ?? record.owner }]
  if (finished === null) return stopped.problems
  const cold = coldIn(record.skipped)
  const issue =
    exceptCold(record.skipped, cold).length > 0
      ? ({ code: 'HSMS_SKIPPED' } as const)
      : behindProblem(exceptCold(state.behind, cold), record)
  const problems = [...stopped.problems]
  if (state.outdated.length > 0) problems.push({ code: 'COPY_OUTDATED', regions: state.outdated })
  if (issue !== null) problems.push(issue)
  return problems
}

const rollbackOf = (state: RotationState, outcome: Outcome): RollbackVerdict => {
  if (outcome === 'planned' && state.plan !== null) return state.plan.rollback
  if (outcome === 'refused' || outcome === 'rolled-back')
    return { possible: false, reason: 'ended' }
  if (outcome === 'completed' && !state.promoted) return { possible: false, reason: 'too-late' }
  if (state.promoted === null && !switchesUser(state.record))
    return { possible: null, reason: 'not-checked' }
  return rollbackVerdict(state.record, state.promoted === true)
}

const rowsOf = (
  state: RotationState,
  user: UserKey,
  { clusterId, region, hsmIds }: KnownCluster,
): HsmUserRow[] => {
  const factsOf = (hsmId: HsmId) => {
    const known = hsmUserOf(state, user, clusterId, hsmId)
    const answers = state.answers.get(hsmId) ?? null
    const clusterOnly = known.isClusterOnly ?? false
    return {
      state: known.state,
      answers,
      locked: known.locked,
      verifiedAt: known.verifiedAt,
      clusterOnly,
    }
  }
  return [...groupBy(hsmIds, (hsmId) => Object.values(factsOf(hsmId)).join()).values()].map(
    (same) => ({
      user,
      clusterId,
      region,
      hsmIds: same,
      ...factsOf(same[0]),
    }),
  )
}
