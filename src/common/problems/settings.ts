import type { UserKey } from '../hsm-user.js'

/**
 * The text of one setting can't be read. `setting` is its key in `lockstep.yaml`. These problems
 * don't keep the text, which may be a misplaced password.
 */
export type ValueProblem = { setting: string } & (
  | {
      code:
        | 'LITERAL_SECRET'
        | 'USER_MALFORMED'
        | 'ADMIN_MALFORMED'
        | 'SIGNER_MALFORMED'
        | 'KEY_MALFORMED'
        | 'BAD_PLACEHOLDER'
        | 'BAD_PROFILE'
        | 'BAD_ROLE_ARN'
        | 'BAD_ROLE_NAME'
        | 'ROTATION_MALFORMED'
    }
  /** `id` is what follows `cluster-`, if the text has that. */
  | { code: 'BAD_CLUSTER_REFERENCE'; id: string | null }
  | { code: 'BAD_TIME'; reason: 'form' | 'response-timeout' }
  | { code: 'LOCK_MALFORMED'; reason: 'form' }
  /** `region` is that of the source, if it's known. */
  | { code: 'LOCK_MALFORMED'; reason: 'no-region'; table: string; region: string | null }
  | { code: 'NOTIFY_MALFORMED'; reason: 'form' | 'topic' | 'bare-url' | 'url' }
  | { code: 'NOTIFY_MALFORMED'; reason: 'credentials'; origin: string }
  | { code: 'NOTIFY_WITHOUT_TLS'; origin: string }
)

/** The problems of settings. A `setting` is named by its key in `lockstep.yaml`. */
export type SettingsProblem =
  | ValueProblem
  | { code: 'BAD_SETTING'; reason: 'key' | 'value'; setting: string }
  | { code: 'FLAG_MISSING'; reason: 'settings'; settings: readonly string[] }
  /** The setting has values for other clusters or users than `scope`. */
  | { code: 'FLAG_MISSING'; reason: 'for-one'; setting: string; scope: string }
  | { code: 'FLAG_MISSING'; reason: 'one-user'; users: readonly UserKey[] }
  | { code: 'FLAG_MISSING'; reason: 'every'; family: string | null }
  | { code: 'FLAG_MISSING'; reason: 'bundle-file' }
  /** `scope` is a cluster or a user, or null for all of them. */
  | { code: 'FLAG_TWICE' | 'SIGNER_TWICE' | 'KEY_TWICE'; setting: string; scope: string | null }
  | { code: 'DUPLICATE_CLUSTER'; clusterId: string }
  /** The setting names a cluster or a user that isn't among the `known` ones. */
  | {
      code: 'ADMIN_FOR_OTHER_CLUSTER' | 'PASSWORD_FOR_OTHER_USER' | 'SIGNER_UNUSED'
      setting: string
      named: string
      known: readonly string[]
    }
  | { code: 'KEY_MISSING'; signer: string }
  | { code: 'KEY_SHARED'; signers: readonly [string, string] }
  | { code: 'CANNOT_ALTERNATE'; reason: 'users'; users: readonly UserKey[] }
  | { code: 'CANNOT_ALTERNATE'; reason: 'order'; users: readonly [UserKey, UserKey] }
  | { code: 'CANNOT_ALTERNATE'; reason: 'cmu' }
