import { formatUsers, sameName, type UserKey } from '../../common/hsm-user.js'
import type { Version } from '../../store/store.js'
import type { Alternation, PendingRecord } from './pending-record.js'

// With `alternate`, two users share one secret, which names the one in use. A rotation changes
// the other one, the standby, and then switches to it. See docs/no-downtime.md.

type Users = Pick<PendingRecord, 'users'> & { readonly alternate?: Alternation | boolean | null }

/** The users that have a secret in the store. */
export const secretsOf = ({ users, alternate }: Users): readonly UserKey[] =>
  alternate ? users.slice(0, 1) : users

/**
 * Whose password a version of the first user's secret has. That's the first user if there is no
 * version.
 */
export const userOf = (users: readonly UserKey[], version: Version | null): UserKey => {
  const user = version?.user ?? (users[0] as UserKey)
  return users.find((known) => sameName(known, user)) ?? user
}

export const otherUser = (users: readonly UserKey[], user: UserKey): UserKey =>
  users.find((other) => other !== user) ?? user

/** The users whose password a rotation sets and verifies, in its present direction. */
export const changingUsers = (
  rotation: Pick<PendingRecord, 'users' | 'alternate' | 'direction'>,
): readonly UserKey[] => {
  const { users, alternate, direction } = rotation
  if (alternate === null) return users
  return [direction === 'back' ? alternate.from : alternate.to]
}

/** Whether a rotation moves applications to the other user. A repair doesn't. */
export const switchesUser = ({ alternate }: Pick<PendingRecord, 'alternate'>): boolean =>
  alternate !== null && alternate.from !== alternate.to

/** What people call it. */
export const nounOf = ({ repair }: Pick<PendingRecord, 'repair'>) =>
  repair ? 'repair' : 'rotation'

/** For example "rotation of CU:app" or "switch from CU:app_a to CU:app_b". */
export const formatRotation = ({
  users,
  alternate,
  repair,
}: Pick<PendingRecord, 'users' | 'alternate' | 'repair'>): string =>
  alternate !== null && switchesUser({ alternate })
    ? `switch from ${alternate.from} to ${alternate.to}`
    : `${nounOf({ repair })} of ${formatUsers(alternate === null ? users : [alternate.to])}`
