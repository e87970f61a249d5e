import type { UserKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import type { Labels } from '../../store/store.js'
import type { CLAIM_VERDICTS } from '../record/plan.js'

/** What a start knows about the passwords in one secret. */
export interface UserPasswords {
  /** Whose secret it is. */
  readonly user: UserKey
  /** Whose password `old` is. It differs from `user` only if two users alternate. */
  readonly inUse: UserKey
  /** As the store had them before preflight. */
  readonly labels: Labels
  readonly old: Secret | null
  /** Whether `old` comes from `currentPasswords`, and isn't what the store has. */
  readonly typed: boolean
  /** What the targets said to `labels.claim`, if it was tested. If all accept it, it's `old`. */
  readonly claim?: (typeof CLAIM_VERDICTS)[number]
  readonly next: Secret
  /** The version that `next` comes from. */
  readonly restores: string | null
}
