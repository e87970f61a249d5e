import type { UserKey } from '../../common/hsm-user.js'
import type { Copy, Labels } from '../../store/store.js'
import type { PendingRecord } from './pending-record.js'

// A check and a scheduled run judge a Region's copy by these rules, so that they can't disagree.

/** Why a Region's copy of a secret has another password than the primary, or won't get the next. */
export type CopyFault = 'separate' | 'failed' | 'differs' | 'stuck'

/** A secret as its primary has it. */
interface Primary {
  /** Whose secret it is. */
  readonly secret: UserKey
  readonly labels: Labels
}

type ServedCopy = Extract<Copy, { password: unknown }>

/**
 * Returns null if nothing is known to be wrong, as for a copy that is missing or can't be read.
 * @param open the rotation that hasn't ended
 */
export const faultOfCopy = (
  copy: Copy,
  primary: Primary,
  open: PendingRecord | null,
): CopyFault | null => {
  if (copy.kind === 'unreadable') return null
  if (copy.kind === 'separate') return 'separate'
  if (copy.replication === 'failed') return 'failed'
  if (copy.kind === 'none') return null
  // An open rotation may be moving the labels, and may have changed the password since.
  if (open === null && !servesSameLogin(copy, primary)) return 'differs'
  // A rotation that runs keeps a slow replica in progress.
  const mayBeWriting = open !== null && open.held === null
  return copy.replication === 'in-progress' && !mayBeWriting ? 'stuck' : null
}

/** Whether a copy gives applications the login that the primary gives them. */
export const servesSameLogin = (copy: ServedCopy, { secret, labels }: Primary): boolean => {
  const version = labels.claim ?? labels.current
  if (!version?.password || copy.password === null) return !version?.password && !copy.password
  const isSameUser = (version.user ?? secret).toLowerCase() === copy.user?.toLowerCase()
  return isSameUser && copy.password.equals(version.password) && !copy.hasOutdatedKeys
}
