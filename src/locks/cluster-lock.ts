import type { ClusterId, RotationId } from '../common/ids.js'
import type { LockHolder } from '../common/problems/locks.js'

/** The locks on all clusters of a run. They end with `release`, or with the process. */
export interface HeldLock {
  /**
   * Called before each write to an HSM. It's cheap: a lease is renewed here only near its end.
   * @throws {LockstepError} `LOCK_LOST` if another process took a lock, or could before the write
   *   has ended
   */
  assertHeld(): Promise<void>
  /** Never throws. */
  release(): Promise<void>
}

/** A lease in the lock table whose process can't be seen from here, so it may have been killed. */
export interface SeenLease {
  readonly holder: LockHolder
  readonly hasExpired: boolean
}

/**
 * Decides about a lease that is in the way. `break` takes it at once. `wait` takes it when it has
 * expired, unless its holder renews it meanwhile.
 */
export type IfLeased = (lease: SeenLease) => Promise<'break' | 'wait' | 'refuse'>

/** The default. The holder of an expired lease may only have a wrong clock. */
export const waitIfExpired: IfLeased = async ({ hasExpired }) => (hasExpired ? 'wait' : 'refuse')

/** For a job, which no one would start again, and which must not stop a run that is at work. */
export const alwaysWait: IfLeased = async () => 'wait'

/** One run for each cluster at a time. */
export interface ClusterLocks {
  /**
   * Locks all clusters or none. It waits for a check that has one of them, and takes the lock from
   * a check that keeps it for a minute.
   * @throws {LockstepError} `LOCKED`, which names the holder; `INTERRUPTED`
   */
  acquire(
    clusterIds: readonly ClusterId[],
    rotationId: RotationId | null,
    ifLeased?: IfLeased,
  ): Promise<HeldLock>
  /**
   * Locks all clusters or none for the logins of a check, and waits for other checks. Since the
   * lock can be taken away, call `assertHeld` before a login, and before believing a refusal.
   * @throws {LockstepError} `LOCKED`, at once if a run has a cluster or waits for it; `INTERRUPTED`
   */
  acquireForCheck(clusterIds: readonly ClusterId[]): Promise<HeldLock>
}

/** This host's lock. Its process runs, and only that process can end it. */
interface FoundOnHost {
  readonly place: 'host'
  readonly clusterId: ClusterId
  readonly holder: LockHolder
  readonly process: 'runs'
}

/** An item of the lock table, which a killed process may have left. */
interface FoundInTable {
  readonly place: 'table'
  readonly clusterId: ClusterId
  /** Null for a damaged item. */
  readonly holder: LockHolder | null
  /** `unknown`: it's on another host and its lease has expired, or its item is damaged. */
  readonly process: 'runs' | 'gone' | 'unknown'
  /** Removes the lease. Returns false if it has another holder by now. */
  readonly remove: () => Promise<boolean>
}

/** A lock that is held, or that a killed process left in the lock table. */
export type FoundLock = FoundOnHost | FoundInTable

export interface LockFinder {
  /**
   * The locks of one rotation, or all but those of checks. A damaged one may be any rotation's.
   * @param clusterIds the items to read in a lock table, where an account may have no access to
   *   others
   */
  find(rotationId?: RotationId, clusterIds?: readonly ClusterId[]): Promise<readonly FoundLock[]>
}

/** Runs `work`, and releases the lock if that throws. */
export const releaseOnError = async <T>(lock: HeldLock, work: () => Promise<T>): Promise<T> => {
  try {
    return await work()
  } catch (error) {
    await lock.release()
    throw error
  }
}

type Locks = ClusterLocks & LockFinder

/** Requires both locks, and takes the local one first. */
export const locksTogether = (local: Locks, shared: Locks): Locks => {
  const takeBoth = async (take: (locks: Locks) => Promise<HeldLock>): Promise<HeldLock> => {
    const first = await take(local)
    const second = await releaseOnError(first, () => take(shared))
    return {
      async assertHeld() {
        await first.assertHeld()
        await second.assertHeld()
      },
      async release() {
        await second.release()
        await first.release()
      },
    }
  }
  return {
    acquire: (...request) => takeBoth((locks) => locks.acquire(...request)),
    acquireForCheck: (clusterIds) => takeBoth((locks) => locks.acquireForCheck(clusterIds)),
    async find(rotationId, clusterIds) {
      return [...(await local.find(rotationId)), ...(await shared.find(rotationId, clusterIds))]
    },
  }
}
