import type { ClusterId, RotationId } from '../ids.js'
import type { AwsCaller } from './aws.js'
import type { AwsFailure } from './aws-failure.js'
import type { FileFault } from './host.js'

/** The process that has a cluster's lock. */
export interface LockHolder {
  /** Null for `users sync`. */
  readonly rotationId: RotationId | null
  readonly user: string
  readonly host: string
  readonly pid: number
  /** UTC, ISO 8601. */
  readonly since: string
}

/** Items of a lock table, with all that a command needs to remove their locks. */
export interface TableItems {
  /** The table as its setting names it, after `dynamodb:`. */
  readonly setting: string
  readonly access: AwsCaller
  readonly clusterIds: readonly ClusterId[]
}

/** A call to the lock table failed. */
export type LockTableProblem =
  | { code: 'LOCK_TABLE'; reason: 'missing' | 'wrong-key'; table: string; access: AwsCaller }
  | { code: 'LOCK_UNREACHABLE'; table: string; failure: AwsFailure; access: AwsCaller }

/** The problems of locks, and of the counts of failed logins. A `table` is `REGION/TABLE`. */
export type LocksProblem =
  | { code: 'LOCKED'; reason: 'on-host'; clusterId: ClusterId; holder: LockHolder }
  | {
      code: 'LOCKED'
      reason: 'in-table'
      clusterId: ClusterId
      holder: LockHolder
      leaseUntil: string
      items: TableItems
    }
  | { code: 'LOCKED'; reason: 'keeps-changing'; clusterId: ClusterId; table: string }
  | { code: 'LOCKED'; reason: 'by-checks'; clusterIds: readonly ClusterId[] }
  | { code: 'LOCK_LOST'; reason: 'removed'; folder: string }
  | { code: 'LOCK_LOST'; reason: 'taken-over'; clusterId: ClusterId }
  | { code: 'LOCK_LOST'; reason: 'not-renewed'; table: string; failure: LockTableProblem | null }
  | {
      code: 'LOCK_DAMAGED'
      clusterId: ClusterId
      table: string
      attributes: readonly string[]
      items: TableItems
    }
  | LockTableProblem
  | { code: 'LOCK_UNAVAILABLE'; folder: string; fault: FileFault }
  | { code: 'FAILED_LOGINS_UNREADABLE'; path: string; fault: FileFault | null }

/** The notices of locks. */
export type LocksNotice =
  | { code: 'AWAITING_LEASE'; host: string; clusterId: ClusterId; waitMs: number }
  | { code: 'CHECK_HAS_LOCK'; clusterId: ClusterId; waitMs: number }
