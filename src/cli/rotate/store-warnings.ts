import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { StoreNotice } from '../../common/problems/store.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import type { Store } from '../../store/store.js'
import { formatNotice } from '../catalog/catalog.js'

/** A rotation of many users would have the same warning for each. */
const MAX_SHOWN = 4

/** AWS's caching clients and External Secrets keep a password for this long by default. */
const CACHE_MS = 3_600_000

type Request = Pick<PendingRecord, 'users' | 'clusters'> & { readonly alternate: boolean }

/**
 * What the store warns about. Empty if it can't be read: a start reports that, and a plan doesn't
 * depend on it.
 */
export const storeWarnings = async (
  open: () => Promise<Store> | Store,
  request: Request,
): Promise<readonly string[]> => {
  try {
    const regions = request.clusters.map(({ region }) => region)
    const store = await open()
    const all = [
      ...((await store.warnings?.(secretsOf(request), regions)) ?? []),
      ...(await ofStandby(store, request)),
    ]
    const texts = all.map((notice) => formatNotice(notice))
    if (all.length <= MAX_SHOWN) return texts
    return [
      ...texts.slice(0, MAX_SHOWN),
      `Warning: ${all.length - MAX_SHOWN} more warnings about secrets aren't shown`,
    ]
  } catch (error) {
    if (error instanceof LockstepError) return []
    throw error
  }
}

const ofStandby = async (
  store: Store,
  { users, alternate }: Request,
): Promise<readonly StoreNotice[]> => {
  const { current } = await store.read(users[0] as UserKey)
  if (current?.standby === undefined) return []
  const { user, standby, rotationId, createdAt } = current
  if (!alternate)
    return [{ code: 'CHANGES_USER_IN_USE', user: user ?? (users[0] as UserKey), standby }]
  if (rotationId === null || Date.now() - Date.parse(createdAt) > CACHE_MS) return []
  return [{ code: 'RECENT_SWITCH', standby }]
}
