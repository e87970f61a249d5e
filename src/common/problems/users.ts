import type { UserKey } from '../hsm-user.js'
import type { ClusterId, HsmId, RegionName } from '../ids.js'

/** Why a user can't be replicated to a target. */
export type SyncObstacle =
  /** AWS doesn't document what `user replicate` does to a user that exists. */
  | 'USER_EXISTS'
  /** `syncUser` names the user by its ID, and could overwrite another user. */
  | 'USER_ID_TAKEN'
  | 'USER_ID_DIFFERS'
  /** AWS doesn't document whether `syncUser` keeps MFA and quorum keys. */
  | 'USER_HAS_KEYS'

/** A cluster or, with CMU, one of its HSMs. */
export interface TargetName {
  readonly id: ClusterId | HsmId
  readonly clusterId: ClusterId
  readonly region: RegionName
}

/** The problems of single users, and of `users sync`. */
export type UsersProblem =
  | { code: 'SAME_PASSWORD'; user: UserKey; isDue: boolean }
  | { code: 'USERS_CHANGED' }
  | { code: SyncObstacle; user: UserKey; userId: number | null; targets: readonly TargetName[] }
  /** `holder` is a target that has the user. */
  | { code: 'USER_MISSING'; reason: 'on-origin'; user: UserKey; from: string; holder: string }
  | {
      code: 'BAD_TARGET'
      reason: 'unknown'
      side: 'from' | 'to'
      /** It's null if it may be a misplaced password. */
      value: string | null
      targets: readonly string[]
    }
  /**
   * `value` is an HSM. `corrected` has the values of that side, with the HSM's cluster in its
   * place.
   */
  | {
      code: 'BAD_TARGET'
      reason: 'hsm'
      side: 'from' | 'to'
      value: string
      corrected: readonly string[]
    }
  | { code: 'BAD_TARGET'; reason: 'same'; value: string }
