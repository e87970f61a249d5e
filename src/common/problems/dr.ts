import type { RegionName } from '../ids.js'
import type { AwsError, AwsFailure } from './aws-failure.js'
import type { SecretRef } from './store.js'

// A fact named `name` is that of a secret. Times are UTC, ISO 8601.

/** What stops a failover or a failback, or another command between the two. */
export type DrProblem<Nested extends { problem: unknown }> =
  /** `known` are the Regions of the family. */
  | { code: 'BAD_LOST_REGION'; reason: 'unknown'; region: RegionName; known: readonly RegionName[] }
  | { code: 'BAD_LOST_REGION'; reason: 'all'; lost: readonly RegionName[] }
  | { code: 'FAMILY_REQUIRED' }
  | { code: 'RECOVERY_OUTDATED' }
  | { code: 'REGIONS_NOT_NAMED' }
  | { code: 'SECRET_AMBIGUOUS'; name: string; regions: readonly RegionName[] }
  | { code: 'NO_COPY_LEFT'; name: string }
  | { code: 'PRIMARY_NOT_CONFIRMED'; name: string }
  | {
      code: 'REPLICATION_REFUSED'
      action: 'promote' | 'add' | 'remove'
      secret: SecretRef
      region: string
      failure: AwsFailure
    }
  /** `hasFailed`: AWS has given up making it a replica. */
  | {
      code: 'COPY_DETACHED'
      name: string
      region: string
      primary: string
      lost: readonly string[]
      hasFailed: boolean
      error?: AwsError | undefined
    }
  | { code: 'REGION_LOST'; lost: readonly RegionName[] }
  /** `others` are the lost Regions besides it. */
  | {
      code: 'REGION_NOT_BACK'
      region: RegionName
      cause: Nested['problem'] | null
      others: readonly RegionName[]
    }
  | { code: 'HOME_SECRET_GONE'; name: string; home: RegionName }
  | { code: 'RECOVERY_BLOCKED'; problems: readonly Nested['problem'][] }

/** What other commands say between a failover and its failback. */
export type DrNotice =
  | { code: 'FAILED_OVER'; lost: readonly RegionName[]; at: string }
  | { code: 'CLAIM_TESTED'; isKept: boolean }
  | { code: 'LOCK_TABLE_LOST'; table: string }
