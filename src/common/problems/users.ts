import type { UserKey } from '../hsm-user.js'
/** The problems of single users, and of `users sync`. */
export type UsersProblem =
  | { code: 'SAME_PASSWORD'; user: UserKey; isDue: boolean }
  | { code: 'USERS_CHANGED' }
  /** `holder` is a target that has the user. */
  | { code: 'USER_MISSING'; reason: 'on-origin'; user: UserKey; from: string; holder: string }
  | {
      code: 'BAD_TARGET'
      reason: 'unknown'
      side: 'from' | 'to'
      value: string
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
