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

/** One run for each cluster at a time. */
export interface ClusterLocks {
  /**
   * Locks all clusters or none.
   * @throws {LockstepError} `LOCKED`, which names the holder
   */
  acquire(clusterIds: readonly ClusterId[], rotationId: RotationId | null): Promise<HeldLock>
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
   * The locks of one rotation, or all. A damaged one may be any rotation's.
   * @param clusterIds the items to read in a lock table, where an account may have no access to
   *   others
   */
  find(rotationId?: RotationId, clusterIds?: readonly ClusterId[]): Promise<readonly FoundLock[]>
}

type Locks = ClusterLocks & LockFinder

/** Requires both locks, and takes the local one first. */
export const locksTogether = (local: Locks, shared: Locks): Locks => ({
  async acquire(clusterIds, rotationId) {
    const first = await local.acquire(clusterIds, rotationId)
    const second = await shared.acquire(clusterIds, rotationId).catch(async (error: unknown) => {
      await first.release()
      throw error
    })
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
  },
  async find(rotationId, clusterIds) {
    return [...(await local.find(rotationId)), ...(await shared.find(rotationId, clusterIds))]
  },
})
