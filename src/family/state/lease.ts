// Whether the run that has a Region's lease may still be at work.

import {
  type ProcessState,
  pidOf,
  readProcessIdentity,
  readProcessState,
} from '../../core/os/process-identity.js'
import { type RegionState, unlessExpired } from './document.js'
import { isUnfinished } from './history.js'

type StoredLease = NonNullable<RegionState['lease']>

/**
 * What is known about the run that has a family's leases:
 * - `here`: its process is alive on this host, and it renews at least one lease.
 * - `stalled-here`: its process is alive on this host, but it renews none.
 * - `unseen`: this host can't tell whether its process is alive, and it renews at least one lease.
 * - `silent`: this host can't tell, and it renews none. It was killed, or can't reach AWS.
 * - `killed`: this host sees that its process is gone.
 */
export type OtherRun = 'here' | 'stalled-here' | 'unseen' | 'silent' | 'killed'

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
 * The first state of the process for each lease that was read. Without it, a run that ends
 * normally during a long check would look killed, since the check's copy of the state still has its
 * lease.
 */
const processStates = new WeakMap<StoredLease, ProcessState>()

/**
 * Returns a Region's lease, unless it has expired, or this host sees that its run was killed. Reads
 * can lag, so for a few seconds after a run has ended, another command may still see its lease, and
 * exit with 5.
 */
export function liveLease({ lease }: RegionState, now: number): StoredLease | null {
  return lease && !wasKilled(lease) ? unlessExpired(lease, now) : null
}

/** Judges the run that has the leases of a family's states. Null if there is no sign of one. */
export function otherRunOf(states: readonly RegionState[], now: number): OtherRun | null {
  const live = states.flatMap((state) => liveLease(state, now) ?? [])
  if (live.length === 0 && states.some((state) => killedLease(state, now))) return 'killed'
  const leases = live.length > 0 ? live : abandonedLeases(states)
  if (leases.length === 0) return null
  const isHere = leases.some(isHeldOnThisHost)
  // One late lease alone may be in a Region that a healthy run can't reach.
  if (leases.every((lease) => hasMissedRenewal(lease, now)))
    return isHere ? 'stalled-here' : 'silent'
  return isHere ? 'here' : 'unseen'
}

/**
 * Returns the PID of another run that this host sees alive, or null. One state's lease is enough,
 * since that run may have left a lost Region out.
 */
export function pidOfOtherRun(states: readonly RegionState[], now: number): number | null {
  const leases = states.flatMap((state) => relevantLease(state, now) ?? [])
  const identity = leases.find(isHeldOnThisHost)?.process
  return identity ? pidOf(identity) : null
}

/** Tells whether a run was killed, or renews none of its leases. */
export function seemsDead(run: OtherRun | null): boolean {
  return run === 'killed' || run === 'silent' || run === 'stalled-here'
}

/** Tells whether a lease has less time left than a living run ever lets it have. */
function hasMissedRenewal({ until }: StoredLease, now: number): boolean {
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
  const lease = relevantLease(state, now)
  return lease && wasKilled(lease) ? lease : null
}

/** Returns a Region's lease if it hasn't expired, or if the Region's change is unfinished. */
function relevantLease(state: RegionState, now: number): StoredLease | null {
  return isUnfinished(state) ? state.lease : unlessExpired(state.lease, now)
}

/** Returns an unfinished change's leases if none was released. A run that pauses releases all it can. */
function abandonedLeases(states: readonly RegionState[]): StoredLease[] {
  const leases = states.flatMap(({ lease }) => lease ?? [])
  return states.some(isUnfinished) && leases.length === states.length ? leases : []
}

/** Tells whether another process of this host has a lease. Ours may have failed to release one. */
function isHeldOnThisHost(lease: StoredLease): boolean {
  return processStateOf(lease) === 'alive' && lease.process !== readProcessIdentity()
}

function wasKilled(lease: StoredLease): boolean {
  return processStateOf(lease) === 'gone'
}

function processStateOf(lease: StoredLease): ProcessState {
  const state = processStates.get(lease) ?? readProcessState(lease.process ?? '')
  processStates.set(lease, state)
  return state
}
