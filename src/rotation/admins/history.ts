import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import { isPossiblePassword } from '../../secrets/password.js'
import type { DatedPassword } from '../../store/store.js'
import type { StoredAdmin } from './stored-admins.js'

/** These take 25 KB of the 64 that a version has in Secrets Manager. */
const MAX_HISTORY = 300

/** An admin's passwords, from the oldest to the current one. */
export const historyOf = ({
  labels: { current },
  state,
}: StoredAdmin): readonly DatedPassword[] => {
  const earlier = state?.history ?? []
  if (!current?.password || !isPossiblePassword(current.password)) return earlier
  if (earlier.at(-1)?.password.equals(current.password)) return earlier
  // The first password is older than its version.
  const since = earlier.length === 0 && current.rotationId === null ? null : current.createdAt
  return [...earlier, { password: current.password, since }].slice(-MAX_HISTORY)
}

/** A password of an admin, and when it was the current one. */
export interface AdminPassword extends DatedPassword {
  readonly user: UserKey
  /** UTC, ISO 8601; null if it still is. */
  readonly until: string | null
}

/**
 * The password that was current at a time, or is now. Before the oldest one's time, it's that one.
 * @throws {LockstepError} `ADMIN_NOT_STORED`
 */
export const passwordAt = (admin: StoredAdmin, at?: Date): AdminPassword => {
  const { user } = admin
  const history = historyOf(admin)
  const hasBegun = ({ since }: DatedPassword) => !at || since === null || new Date(since) <= at
  const index = Math.max(0, history.findLastIndex(hasBegun))
  const found = history[index]
  if (found === undefined) throw new LockstepError({ code: 'ADMIN_NOT_STORED', user })
  return { ...found, user, until: history[index + 1]?.since ?? null }
}
