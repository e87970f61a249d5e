import { groupBy } from '../common/group-by.js'
import type { UserKey } from '../common/hsm-user.js'
import type { PasswordState } from '../rotation/state.js'
import type { HsmUserRow } from '../rotation/summary.js'

/** Users that have the same state on every HSM. */
export interface UserGroup {
  readonly users: readonly UserKey[]
  /** `verifiedAt` is the time of the last of the logins. */
  readonly rows: readonly Omit<HsmUserRow, 'user'>[]
}

/** Merges the users, and the HSMs of a cluster, that differ only in the time of their verification. */
export const userGroupsOf = (hsmUsers: readonly HsmUserRow[]): readonly UserGroup[] => {
  const byUser = [...groupBy(hsmUsers, ({ user }) => user)].map(([user, rows]) => ({ user, rows: merge(rows) }))
  const alike = groupBy(byUser, ({ rows }) => rows.map((row) => `${factsOf(row)} ${row.hsmIds}`).join())
  return [...alike.values()].map((members) => ({
    users: members.map(({ user }) => user),
    rows: merge(members.flatMap(({ rows }) => rows)),
  }))
}

const factsOf = ({ clusterId, state, answers, locked }: HsmUserRow): string =>
  [clusterId, state, answers === false, locked === true].join()

const merge = (rows: readonly HsmUserRow[]): readonly HsmUserRow[] =>
  [...groupBy(rows, factsOf).values()].map((same) => {
    const times = same.flatMap(({ verifiedAt }) => verifiedAt ?? []).sort()
    const hsmIds = [...new Set(same.flatMap((row) => row.hsmIds))].sort()
    return { ...same[0], hsmIds, verifiedAt: times.at(-1) ?? null }
  })

export const formatState = ({ state, answers, locked }: UserGroup['rows'][number]): string =>
  [state, locked === true && 'locked', answers === false && 'not responding'].filter(Boolean).join(', ')

export const STATE_MEANINGS: Readonly<Record<PasswordState, string>> = {
  new: 'A login with the new password succeeded after the last write.',
  old: 'A login with the old password succeeded, and nothing was changed after it.',
  unchanged: "This rotation didn't change the password, and didn't verify it.",
  missing: "The user doesn't exist there.",
  unknown: 'The password may have been changed, and this journal shows no successful login after that.',
}
