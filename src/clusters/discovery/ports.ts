import type { Identity } from '../../aws/access.js'
import type { RegionName } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'

/** Where to look for clusters. */
export interface DiscoveryScope {
  /** Empty means all. */
  readonly regions: readonly RegionName[]
  /** The Regions of the named clusters. They are always searched, and decide the partition. */
  readonly clusterRegions?: readonly RegionName[]
  /** Empty means the default credentials, unless there are targets. */
  readonly profiles: readonly string[]
  /** It's assumed from each profile. */
  readonly roleArn?: string
  readonly endpointUrl?: string
  /** The entries of the accounts file. */
  readonly targets: readonly DiscoveryTarget[]
  /**
   * Lists all backups in Regions that have clusters, not only those that clusters were created
   * from.
   */
  readonly withEveryBackup?: boolean
  /** Regions that aren't searched. */
  readonly without?: readonly RegionName[]
  /** Once these Regions have answered or failed, the others get only `graceMs` more. */
  readonly needed?: { readonly regions: readonly RegionName[]; readonly graceMs: number }
}

export interface DiscoveryTarget extends Identity {
  readonly regions: readonly RegionName[]
}

/** One Region, as one identity sees it. */
export interface Place extends Identity {
  readonly region: RegionName
  /** Whether the operator named the Region, or a cluster in it. */
  readonly named: boolean
}

/**
 * The CloudHSM API of one place. Its methods throw only `ApiFailure`. Backups include those shared
 * with the account.
 */
export interface PlaceApi {
  describeClusters(): Promise<readonly Cluster[]>
  /** Omits backups that AWS doesn't know. */
  describeBackups(backupIds: readonly string[]): Promise<readonly BackupRecord[]>
  everyBackup(): Promise<readonly ClusterBackup[]>
  close(): void
}

export interface CloudHsmApi {
  /** The Regions to search if the scope names none. */
  readonly regions: readonly RegionName[]
  /**
   * Signs in, and then starts the place's deadline.
   * @throws {ApiFailure}
   */
  open(place: Place, endpointUrl?: string): Promise<PlaceApi>
  /**
   * The Regions that the place's account has enabled. Empty if AWS doesn't say: the permission is
   * optional.
   */
  enabledRegions(place: Place, endpointUrl?: string): Promise<readonly RegionName[]>
  /** The account of the place's identity. It's null if STS doesn't say so at once. */
  accountAt(place: Place, endpointUrl?: string): Promise<string | null>
}
