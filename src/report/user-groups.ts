import { groupBy } from '../common/group-by.js'
import type { UserKey } from '../common/hsm-user.js'
import type { PasswordState } from '../rotation/history/state.js'
import type { HsmUserRow, Summary } from '../rotation/history/summary.js'
import { skippedIn } from '../rotation/record/skips.js'

/** The HSMs of one cluster that have the same state. `verifiedAt` is the time of the last login. */
export interface GroupRow extends Omit<HsmUserRow, 'user'> {
  readonly skipped: boolean
  /** Whether only the ending tells the state. Then `verifiedAt` is the time of the end. */
  readonly isFromEnding: boolean
}

/** Users that have the same state on every HSM. */
export interface UserGroup {
  readonly users: readonly UserKey[]
  readonly rows: readonly GroupRow[]
}

/**
 * Merges the users, and the HSMs of a cluster, that differ only in the time of their verification.
 */
export const userGroupsOf = (summary: Summary): readonly UserGroup[] => {
  const byUser = [...groupBy(summary.hsmUsers, ({ user }) => user)].map(([user, rows]) => {
    return { user, rows: merge(rows.flatMap((row) => splitSkipped(row, summary))) }
  })
  const alike = groupBy(byUser, ({ rows }) =>
    rows.map((row) => `${keyOf(row)} ${row.hsmIds}`).join(),
  )
  return [...alike.values()].map((members) => ({
    users: members.map(({ user }) => user),
    rows: merge(members.flatMap(({ rows }) => rows)),
  }))
}

const splitSkipped = (row: HsmUserRow, summary: Summary): readonly GroupRow[] => {
  const inCluster = skippedIn(summary.skipped, row.clusterId)
  const parts = groupBy(
    row.hsmIds,
    (hsmId) => inCluster.includes(null) || inCluster.includes(hsmId),
  )
  return [...parts].map(([skipped, hsmIds]) => {
    const state = skipped ? null : stateByEnding(summary, row)
    if (state === null) return { ...row, hsmIds, skipped, isFromEnding: false }
    return { ...row, hsmIds, skipped, isFromEnding: true, state, verifiedAt: summary.endedAt }
  })
}

/**
 * What the end of a rotation tells about HSMs that weren't skipped, if this host's journal lacks
 * their logins: a rotation ends only after those have succeeded. It returns null if the end adds
 * nothing.
 */
export const stateByEnding = (
  { outcome, repair }: Summary,
  { state }: HsmUserRow,
): 'new' | 'old' | null => {
  if (outcome === 'completed' && (state === 'unknown' || state === 'unchanged')) return 'new'
  // A repair that is canceled verifies nothing.
  return outcome === 'rolled-back' && !repair && state === 'unknown' ? 'old' : null
}

const keyOf = (row: GroupRow): string =>
  [row.clusterId, row.state, row.isFromEnding, ...conditionsOf(row)].join()

const merge = (rows: readonly GroupRow[]): readonly GroupRow[] =>
  [...groupBy(rows, keyOf).values()].map((same) => {
    const times = same
      .map(({ verifiedAt }) => verifiedAt)
      .filter((at) => at !== null)
      .sort()
    const hsmIds = [...new Set(same.flatMap((row) => row.hsmIds))].sort()
    return { ...same[0], hsmIds, verifiedAt: times.at(-1) ?? null }
  })

const STATES: Readonly<Record<PasswordState, string>> = {
  new: 'new password',
  old: 'old password',
  unchanged: 'unchanged',
  missing: 'user missing',
  unknown: 'password not known',
}

/**
 * @param repair whether the rotation sets the store's current password, which is then both the new
 *   and the old one
 */
export const formatPasswordState = (state: PasswordState, repair: boolean): string =>
  repair && (state === 'new' || state === 'old') ? "store's password" : STATES[state]

export const conditionsOf = ({
  clusterOnly,
  locked,
  answers,
  skipped,
}: GroupRow): readonly string[] =>
  [
    clusterOnly && 'the cluster accepted it',
    locked === true && 'locked',
    answers === false && "didn't answer",
    skipped && 'skipped',
  ].filter((condition) => condition !== false)
