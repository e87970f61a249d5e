import type { UserKey } from '../hsm-user.js'
import type { ClusterId } from '../ids.js'
import type { AwsCaller } from './aws.js'
import type { AwsError, AwsFailure } from './aws-failure.js'
import type { FileFault } from './host.js'
import type { PasswordFault } from './secrets.js'

// A fact named `store` is a store's description, such as `file:/var/lib/passwords.age`.

/** A secret in Secrets Manager. */
export interface SecretRef {
  /** As the store's setting names it: a name or an ARN. */
  readonly id: string
  /** Shorter than an ARN, once AWS has told it. */
  readonly name: string
  readonly access: AwsCaller & { readonly region: string }
}

/** The place of a secret's replica, which may not exist. */
export interface ReplicaRef {
  /** The primary. */
  readonly secret: SecretRef
  readonly region: string
  /** Null for AWS's own key, or if there is no replica. */
  readonly kmsKeyId: string | null
  /** It's set if the primary lists a failed try to replicate over that secret. It blocks the next. */
  readonly hasFailedTry?: true
  /** AWS's `StatusMessage`, if replication has failed. */
  readonly error?: AwsError | undefined
}

/** The setting of a store in Secrets Manager, in parts. */
export interface StoreName {
  /** An ARN, which may contain `{user}`. */
  readonly arn: string
  /** `?profile=NAME`, or empty. */
  readonly suffix: string
}

/** One label on one version of a secret. */
export interface VersionLabel {
  readonly label: string
  readonly versionId: string
}

/** A read or a write failed. */
type AccessProblem<Code> =
  | { code: Code; reason: 'file'; path: string; fault: FileFault }
  | { code: Code; reason: 'command'; detail: string }
  | { code: Code; reason: 'no-access'; secret: SecretRef; failure: AwsFailure }

type KeySetting = 'store-identity' | 'store-recipient'

/** The keys of a file store can't be used. */
type KeysProblem = { code: 'STORE_KEYS' } & (
  | { reason: 'not-a-recipient' | 'bad-identity' | 'recipients-file' }
  | { reason: 'plugin' | 'ssh'; setting: KeySetting }
  /** `recipient` is null if it may be a secret key in the wrong place. */
  | { reason: 'bad-recipient'; recipient: string | null }
  | { reason: 'other-recipients'; count: number }
  | { reason: 'not-a-file'; kind: 'secretsmanager' | 'command' }
  | { reason: 'no-identity' | 'both-keys' | 'unstable-passphrase' }
  /** `wouldAsk` says that an action which may prompt would get the key. */
  | { reason: 'no-key'; wouldAsk: boolean }
  | { reason: 'weak-passphrase'; fault: PasswordFault }
)

/** The state of a secret allows no rotation. */
type SecretProblem = { secret: SecretRef } & (
  | { code: 'STORE_MISSING'; reason: 'deleted' }
  /** `replicaRegions` are the other Regions of the family's clusters. */
  | { code: 'STORE_MISSING'; reason: 'no-secret'; replicaRegions: readonly string[] }
  | {
      code: 'STORE_MALFORMED'
      reason: 'no-login'
      user: UserKey
      /** It's a `SecretBinary`. */
      isBinary: boolean
      content: 'json' | 'password' | 'pin' | 'other'
      /** The key of the JSON that has the user's PIN. */
      pinKey: string | null
    }
  | { code: 'STORE_NOT_READ_BACK'; reason: 'secret' }
  | { code: 'STORE_STALE' }
  | { code: 'STORE_OTHER_USER'; user: UserKey }
  | { code: 'STORE_OUTDATED'; promoted: string; storeName: StoreName }
  | { code: 'FOREIGN_PENDING'; versionId: string }
  | { code: 'STORE_UNWRITABLE'; reason: 'rotation-enabled' | 'value-too-large' }
  | { code: 'STORE_UNWRITABLE'; reason: 'state-too-large'; versionId: string }
  | { code: 'STORE_UNWRITABLE'; reason: 'too-many-labels'; excess: readonly VersionLabel[] }
  | {
      code: 'STORE_UNWRITABLE'
      reason: 'replica'
      primaryRegion: string
      storeName: StoreName
    }
)

/** Practice on the simulator would mix with production. */
type ProviderProblem =
  | { code: 'STORE_OF_AWS'; store: string }
  | { code: 'STORE_OF_SIMULATOR'; store: string }
  | { code: 'ENDPOINTS_MIXED'; reason: 'profiles' }
  | { code: 'ENDPOINTS_MIXED'; reason: 'secret'; ofClusters: 'aws' | 'simulator' }
  | { code: 'ENDPOINT_UNKNOWN'; service: string }

/** A password can't be copied out of the store. */
type CopyProblem =
  | {
      code: 'NOT_IN_STORE'
      reason: 'no-label'
      store: string
      user: UserKey
      label: string
      labels: readonly string[]
    }
  | {
      code: 'NOT_IN_STORE'
      reason: 'other-clusters'
      store: string
      user: UserKey
      clusters: readonly ClusterId[]
    }
  | { code: 'NOT_IN_STORE'; reason: 'other-user'; user: UserKey; label: string; owner: UserKey }
  | {
      code: 'NOT_IN_STORE'
      reason: 'list-unreadable' | 'never-rotated' | 'never-stored'
      user: UserKey
      clusterId: ClusterId
    }
  | { code: 'NOT_IN_STORE'; reason: 'no-candidate'; clusterId: ClusterId; count: number }
  | { code: 'TO_MALFORMED' }
  | { code: 'TO_COMMAND'; detail: string }
  | { code: 'TO_UNWRITABLE'; path: string; fault: FileFault }
  | { code: 'FILE_EXISTS'; path: string }

/** Says whether a problem is about `adminStore` instead of `store`. */
export interface WhichStore {
  ofAdmins?: true
}

/** The problems of either store. */
export type StoreProblem = WhichStore & StoreFault

type StoreFault =
  | AccessProblem<'STORE_UNREADABLE'>
  | AccessProblem<'STORE_UNWRITABLE'>
  | { code: 'STORE_UNWRITABLE'; reason: 'memory' }
  | KeysProblem
  | SecretProblem
  | ProviderProblem
  | CopyProblem
  | { code: 'STORE_LOCKED'; store: string; key: 'passphrase' | 'identity' }
  | {
      code: 'STORE_MALFORMED'
      reason: 'empty' | 'not-age' | 'work-factor' | 'memory' | 'undecryptable' | 'not-a-store'
      store: string
    }
  /** `field` is empty if the document as a whole is wrong. */
  | { code: 'STORE_MALFORMED'; reason: 'bad-field'; store: string; field: string }
  | { code: 'STORE_MISSING'; reason: 'file'; path: string }
  | { code: 'STORE_MALFORMED_NAME'; reason: 'form' | 'no-family' }
  | { code: 'STORE_MALFORMED_NAME'; reason: 'key'; id: string }
  | { code: 'STORE_MALFORMED_NAME'; reason: 'no-user'; id: string; userCount: number }
  | { code: 'STORE_NOT_READ_BACK'; reason: 'file' | 'command'; store: string }
  /** `failed`: AWS has given up. `late`: it still lacks the pending password after the wait. */
  | { code: 'REPLICA_BEHIND'; reason: 'failed' | 'late'; replica: ReplicaRef }
  | {
      code: 'REPLICA_BEHIND'
      reason: 'unreadable'
      replica: ReplicaRef
      cause: AccessProblem<'STORE_UNREADABLE'>
    }
  | { code: 'STORE_CHANGED'; store: string }
  | { code: 'STORE_BUSY'; store: string }
  | { code: 'STORE_TOO_SLOW'; store: string; limitMs: number }

/** The notices of the store. */
export type StoreNotice =
  | { code: 'RECIPIENTS_DROPPED'; count: number }
  | { code: 'COPY_READABLE'; path: string }
  /** The Regions have clusters of the family. */
  | { code: 'NO_REPLICA'; replicas: readonly ReplicaRef[] }
  | { code: 'REPLICA_FAILED'; replica: ReplicaRef }
  /** A Region has a secret of this name that gets no new password, as after a promotion. */
  | { code: 'COPY_SEPARATE'; replica: ReplicaRef }
  /** A move of a label waits for this replica. */
  | { code: 'REPLICA_SLOW'; secret: SecretRef; region: string }
  | { code: 'SECRET_CHANGED'; secret: SecretRef; hasPassword: boolean; hasPending: boolean }
  /** The keys are those of other tools, and may be any text. */
  | { code: 'SECRET_KEYS_KEEP_PASSWORD'; secret: SecretRef; keys: readonly string[] }
  | { code: 'SECRET_KEYS_DISAGREE'; secret: SecretRef; keys: readonly string[] }
  | { code: 'SECRET_KEYS_ALIGNED'; secret: SecretRef; keys: readonly string[] }
  | { code: 'SECRET_RESTORED'; secret: SecretRef }
  | { code: 'CHANGES_USER_IN_USE'; user: string; standby: string }
  | { code: 'RECENT_SWITCH'; standby: string }
