// Whether the run that has a Region's lease may still be at work.

import { isProcessGone } from '../../core/os/process-identity.js'
import { type RegionState, unlessExpired } from './document.js'
import { isUnfinished } from './history.js'

type StoredLease = NonNullable<RegionState['lease']>

/**
 * How long a lease lasts, not counting the response timeout. That is added, so that the holder's
 * commands have timed out by the time the lease expires.
 */
export const LEASE_MS = 15 * 60_000
/** How long after its last renewal a lease is due for the next. */
export const RENEW_AFTER_MS = 7 * 60_000
/** How often a run that is waiting looks whether a renewal is due. */
export const RENEWAL_POLL_MS = 60_000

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

/** Tells whether a lease has less time left than a living run ever lets it have. */
export function hasMissedRenewal({ until }: StoredLease, now: number): boolean {
  return Date.parse(until) - now < LEASE_MS - RENEW_AFTER_MS - RENEWAL_POLL_MS
}

/** Tells whether a run that a person has started, and not a job, has a lease in these states. */
export function isLeasedByPerson(states: readonly RegionState[], now: number): boolean {
  return states.some((state) => liveLease(state, now) !== null && state.attempts === 0)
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
