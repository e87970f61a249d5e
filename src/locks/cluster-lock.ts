import type { ClusterId, RotationId } from '../common/ids.js'

export interface LockHolder {
  /** Null for `users sync`. */
  readonly rotationId: RotationId | null
  readonly user: string
  readonly host: string
  readonly pid: number
  /** UTC, ISO 8601. */
  readonly since: string
}

/** The locks on all clusters of a run. They end with `release`, or with the process. */
export interface HeldLock {
  /**
   * Called before each write to an HSM. It's cheap: a lease is renewed here only near its end.
   * @throws {OperatorError} `LOCK_LOST` if another process took a lock, or could before the write has ended
   */
  assertHeld(): Promise<void>
  /** Never throws. */
  release(): Promise<void>
}

/** One run for each cluster at a time. */
export interface ClusterLocks {
  /**
   * Locks all clusters or none.
   * @throws {OperatorError} `LOCKED` (exit 5), which names the holder
   */
  acquire(clusterIds: readonly ClusterId[], rotationId: RotationId | null): Promise<HeldLock>
}

/** A lock that is held, or that a killed process left in the lock table. */
export interface FoundLock {
  readonly clusterId: ClusterId
  readonly holder: LockHolder
  /** `unknown`: it's on another host, and its lease has expired. */
  readonly process: 'runs' | 'gone' | 'unknown'
  /** Removes a lease. Returns false if it has another holder by now. Null for a lock that only its process can end. */
  readonly remove: (() => Promise<boolean>) | null
}

export interface LockFinder {
  /** The locks of one rotation, or all. */
  find(rotationId?: RotationId): Promise<readonly FoundLock[]>
}
