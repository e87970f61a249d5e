// Whether the run that has a Region's lease may still be at work.

import { isProcessGone } from '../../core/os/process-identity.js'
import { type RegionState, unlessExpired } from './document.js'
import { isUnfinished } from './history.js'

type StoredLease = NonNullable<RegionState['lease']>

/**
 * The first result of `wasKilled` for each lease that was read. Without it, a run that ends
 * normally during a long check would look killed, since the check's copy of the state still has its
 * lease.
 */
const wasKilledCache = new WeakMap<StoredLease, boolean>()

/**
 * Returns a Region's lease, unless it has expired, or this host sees that its run was killed. Reads
 * can lag, so for a few seconds after a run has ended, another command may still see its lease, and
 * exit with 5.
 */
export function liveLease({ lease }: RegionState, now: number): StoredLease | null {
  return lease && !wasKilled(lease) ? unlessExpired(lease, now) : null
}

/**
 * Returns the lease of a run that was killed on this host, if that lease hasn't expired or the
 * Region's change is unfinished. A run that has ended, but couldn't release its lease, looks the
 * same.
 */
export function killedLease(state: RegionState, now: number): StoredLease | null {
  const lease = isUnfinished(state) ? state.lease : unlessExpired(state.lease, now)
  return lease && wasKilled(lease) ? lease : null
}

function wasKilled(lease: StoredLease): boolean {
  const isKilled = wasKilledCache.get(lease) ?? isProcessGone(lease.process ?? '')
  wasKilledCache.set(lease, isKilled)
  return isKilled
}
