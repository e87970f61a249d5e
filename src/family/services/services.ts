import type { OpenApprovals } from '../../approvals/approvals.js'
import type { AwsContext } from '../../aws/context.js'
import type { AwsLocations } from '../../aws/location.js'
import type { Survey } from '../../check/clusters.js'
import type { UtilityName } from '../../clusters/choose-utility.js'
import type { ClusterRef, Inventory, KnownCluster } from '../../clusters/cluster.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import type { Aws } from '../../clusters/open-aws.js'
import type { HsmUserRef, UserKey } from '../../common/hsm-user.js'
import type { RegionName, RotationId } from '../../common/ids.js'
import type { Notice, Notify } from '../../common/problems/problem.js'
import type { Secret } from '../../common/secret.js'
import type { HsmClient } from '../../hsm/hsm-client.js'
import type { LockFinder } from '../../locks/cluster-lock.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import type { Scope } from '../../rotation/record/scope.js'
import type { SecretSource, SecretSources } from '../../secrets/secret-source.js'
import type { Store } from '../../store/store.js'
import type { Host } from '../host.js'
import type { Settings } from '../settings.js'

/** What every action gets. */
export interface Context<S extends RotationServices = RotationServices> {
  readonly settings: Settings
  readonly host: Host
  readonly services: S
  /** Sends a notice to the host. */
  readonly notify: Notify
  /** It's set for the actions of a failover or a failback, which says itself what is lost. */
  readonly recovery?: RecoveryPorts
}

/** What a failover or a failback adds to its runs. */
export type RecoveryPorts = Pick<RotationPorts, 'beforeQuietWait' | 'afterVerify'>

/**
 * The outside world of a family's rotations, opened when it's needed. The actions decide everything
 * else, so the random stories run them on a world in memory.
 */
export interface RotationServices
  extends Pick<RotationPorts, 'clock' | 'process' | 'uuid' | 'journals' | 'onSilence'> {
  readonly secrets: SecretSource
  /**
   * The Regions that the action does without. AWS isn't asked for their clusters, and a lock table
   * there is used only if it answers at once.
   */
  readonly lost: Set<RegionName>
  /** Whether CloudHSM's API answers in a lost Region within moments. */
  isAnswering(region: RegionName): Promise<boolean>
  /** Makes a new password for a user. */
  generatePassword(): Secret
  /** Opens the store and reads it once, so that a wrong name or key is found at once. */
  openStore(use: StoreUse): Promise<Store>
  /**
   * Returns the store for an action that writes it, or uses its passwords on HSMs.
   * @throws {LockstepError} as `keepApart`
   */
  storeForChange(store: Store, users: readonly UserKey[], of?: StoreUse['of']): Promise<Store>
  /**
   * Asks AWS for the clusters of a new rotation, and chooses their utility.
   * @throws {LockstepError} `CLONE_NOT_LISTED`, and those of the discovery
   */
  findClusters(skip: readonly string[]): Promise<FoundClusters>
  /**
   * Notes the rotation that the action is about. Its clusters then decide the identity and Region
   * of a secret, if the settings leave them open.
   */
  adopt(record: PendingRecord, scope: Scope): Promise<void>
  /** Prepares AWS for the clusters of the adopted rotation. It only starts to ask other Regions. */
  reachClusters(skip: readonly string[]): Promise<ReachedClusters>
  /**
   * Asks AWS about the family's clusters, their clones and their backups.
   * @param only with it, only the Regions of these clusters are asked, and not for every backup
   * @throws {LockstepError} as `surveyOf`, and those of the discovery
   */
  survey(only?: readonly ClusterRef[]): Promise<Survey>

  /** @param timeoutMs the response timeout, if the settings have none */
  openClient(utility: UtilityName, timeoutMs?: number): Promise<HsmClient>
  /**
   * The locks of the clusters, and the counts of failed logins.
   * @throws {LockstepError} `STATE_UNWRITABLE`
   */
  openLocks(utility: UtilityName): Promise<Pick<RotationPorts, 'locks' | 'failedLogins'>>
  /** Whether the action uses a lock table. One in a lost Region counts only if it answers. */
  hasLockTable(): Promise<boolean>
  /** @throws {LockstepError} `STATE_NOT_PREPARED` unless failed logins outlive this process */
  requireLastingState(): void
  /**
   * Whether a process has a rotation's locks. It's null if a lock that would tell can't be read.
   */
  isRunning(rotationId: RotationId): Promise<boolean | null>
  /** Reads who signs what, with their public keys. */
  readSigners(subjects: SigningSubjects): Promise<OpenApprovals>
  /**
   * @param scope a record may skip clusters that it doesn't have, and hooks aren't told of those
   */
  hooks(store: Store, scope?: Scope): RotationPorts['hooks']
}

/** All of a family's outside world. */
export interface Services extends RotationServices {
  readonly aws: AwsContext
  readonly secretSources: SecretSources
  /** Where the settings say to look for clusters. */
  readScope(): Promise<DiscoveryScope>
  /** The CloudHSM API for these clusters. */
  openAws(clusters: readonly ClusterRef[]): Promise<Aws>
  /** Searches that scope, and the Regions of these clusters. */
  discover(clusters: readonly ClusterRef[]): Promise<Discovery>
  /** Searches exactly this scope. */
  discoverIn(scope: DiscoveryScope): Promise<Discovery>
  /** Finds this host's locks, and those in the lock table. */
  readonly lockFinder: LockFinder
  /** Finds only this host's locks. */
  readonly hostLocks: LockFinder
  /** The counts of failed logins, for an action that only reads them. */
  openFailedLogins(): Promise<RotationPorts['failedLogins']>
  /** Whether the settings lead to the simulator. It never throws. */
  usesSimulator(): Promise<boolean>
}

/** What a store is opened for. */
export interface StoreUse {
  /** With `admins`, it's `adminStore` instead of `store`. */
  readonly of?: 'admins'
  /** Empty if they aren't known yet. */
  readonly users: readonly UserKey[]
  /** Whether the users share a secret. By default, the settings say. */
  readonly alternate?: boolean
  /** Whether a missing file is a new store instead of an error. */
  readonly mayCreate: boolean
  /** If it's false, a key that only a person has is the error `STORE_KEYS`. */
  readonly mayPrompt?: boolean
  /**
   * If it's true, the action writes nothing and decides no write. So a secret may be read from a
   * replica, which may be outdated.
   */
  readonly onlyReads?: boolean
  /** If it's true, secrets aren't read yet, since their primary may be lost. */
  readonly readsLater?: boolean
  /** For the plan of a recovery: by a secret's name, the Region whose copy is read. */
  readonly readsIn?: ReadonlyMap<string, RegionName>
  /** If it's true, the action can do without the store: it doesn't wait long for a key. */
  readonly isOptional?: boolean
  /** If it's true, the action reports a claim itself, so the store doesn't warn of one. */
  readonly reportsClaims?: boolean
  /** If it's true, the store reuses reads for `REUSE_MS`, and derives a passphrase's keys ahead. */
  readonly runsEngine?: boolean
}

/** The clusters of a rotation, with the way to AWS's list of their HSMs. */
export interface ReachedClusters {
  /** The source first, and skipped ones too. */
  readonly clusters: readonly KnownCluster[]
  readonly inventory: Inventory
  /** The ARNs of the identities that list them. */
  readonly identities: readonly string[]
  readonly locations: AwsLocations
}

/** The clusters of a rotation that is about to start. */
export interface FoundClusters extends ReachedClusters {
  readonly utility: UtilityName
  /** What was to be skipped, without silent Regions that have no cluster. */
  readonly skip: readonly string[]
  /**
   * Waits for the Regions that have none of the named clusters, and returns all warnings.
   * @throws {LockstepError} as `findClusters`
   */
  finishSearch(): Promise<readonly Notice[]>
}

/** What may need a signature. */
export interface SigningSubjects {
  readonly clusters: readonly ClusterRef[]
  readonly admins: readonly { readonly cluster: ClusterRef; readonly user: HsmUserRef }[]
  /** The users that log in. Null if none does. */
  readonly users: readonly HsmUserRef[] | null
}
