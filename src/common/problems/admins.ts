import type { UserKey } from '../hsm-user.js'
import type { ClusterId } from '../ids.js'

/** What keeps the admins from being rotated, or from logging in. Times are UTC, ISO 8601. */
export type AdminsProblem =
  | {
      code: 'BAD_ADMINS'
      reason: 'same-admin' | 'several-admins' | 'is-user' | 'same-store' | 'one-secret' | 'skip'
    }
  | { code: 'ADMIN_HAS_KEY'; user: UserKey; clusterId: ClusterId; key: 'mfa' | 'quorum' }
  /** `user` is the admin whose change is open, or comes next. `needsFailback`: a Region is lost. */
  | { code: 'ADMINS_UNFINISHED'; user: UserKey; isRepair: boolean; needsFailback?: boolean }
  | { code: 'ADMINS_BEHIND'; clusterId: ClusterId }
  /** `backupAt` is the time of the backup that the cluster was created from, if AWS lists it. */
  | {
      code: 'ADMIN_PASSWORD_NEEDED'
      user: UserKey
      clusterId: ClusterId
      wasRefused: boolean
      backupAt: string | null
    }
  | { code: 'ADMIN_RECORD_UNUSABLE'; user: UserKey; needsFailback?: boolean }
  | { code: 'ADMIN_NOT_STORED'; user: UserKey }
  | { code: 'BAD_DATE' }

/** How far a change of the admins has got. */
export type AdminsNotice =
  | { code: 'CHANGING_ADMIN'; user: UserKey; by: UserKey; isRepair: boolean }
  | { code: 'ADMINS_REPAIRED' }
  /** A repair leaves the admins alone until their rotation has ended. */
  | { code: 'ADMINS_NOT_REPAIRED'; needsFailback: boolean }
  /** `user` is locked, missing or rejected there, so the repair's checks begin again. */
  | { code: 'TRYING_SECOND_ADMIN'; user: UserKey; by: UserKey; clusterIds: readonly ClusterId[] }
