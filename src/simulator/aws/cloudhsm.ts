import type { FleetBackup, FleetCluster } from '../fleet/fleet.js'
import { deriveHexId } from '../fleet/ids.js'
import { type AwsCall, partitionOf } from './call.js'
import { applyFilters, paginate } from './filters-and-pages.js'

// Source: the service model of the CloudHSM v2 API, 2017-04-28. Undefined fields aren't sent.

/** A cluster as AWS reports it now. */
export interface ReportedCluster extends Omit<FleetCluster, 'hsms'> {
  /** Seconds since 1970. */
  readonly hsmTypeRollbackExpiration: number | null
  readonly hsms: readonly ReportedHsm[]
}

/** An HSM as AWS reports it now. */
export interface ReportedHsm {
  readonly hsmId: string
  readonly zone: string
  readonly ipv4: string | null
  readonly ipv6: string | null
  readonly hsmType: string
  readonly state: string
}

/** A backup as AWS reports it now. */
export interface ReportedBackup extends FleetBackup {
  readonly state: 'CREATE_IN_PROGRESS' | 'READY' | 'PENDING_DELETION'
}

/** The clusters and backups of all accounts and Regions. */
export interface CloudHsmState {
  clusters(): readonly ReportedCluster[]
  backups(): readonly ReportedBackup[]
}

type Owner = Pick<AwsCall, 'account' | 'region'>

/** The calls of CloudHSM's API that only read. `server/provisioning.ts` has the others. */
export const CLOUDHSM: Readonly<Record<string, typeof describeClusters>> = {
  DescribeClusters: describeClusters,
  DescribeBackups: describeBackups,
}

function describeClusters(state: CloudHsmState, call: AwsCall): object {
  const clusters = applyFilters(ownedBy(call, state.clusters()), call, {
    clusterIds: ({ clusterId }) => clusterId,
    states: (cluster) => cluster.state,
  })
  const { page, NextToken } = paginate(clusters, call, 25)
  return { Clusters: page.map(toClusterRecord), NextToken }
}

/** Lists the caller's own backups or, with `Shared`, those that other accounts share with it. */
function describeBackups(state: CloudHsmState, call: AwsCall): object {
  const shared = call.input['Shared'] === true
  const order = call.input['SortAscending'] === true ? 1 : -1
  const visible = shared ? sharedWithCaller(call, state.backups()) : ownedBy(call, state.backups())
  const backups = applyFilters(visible, call, {
    backupIds: ({ backupId }) => backupId,
    sourceBackupIds: ({ copy }) => copy?.backupId,
    clusterIds: ({ clusterId }) => clusterId,
    states: (backup) => backup.state,
  }).sort((a, b) => (a.createdAt - b.createdAt) * order)
  const { page, NextToken } = paginate(backups, call, 50)
  return { Backups: page.map(toBackupRecord), NextToken }
}

/**
 * Answers `ListRegions` of AWS Account Management. Only the Regions with a cluster of the caller
 * count as enabled.
 */
export function listRegions(state: CloudHsmState, caller: Owner): object {
  const regions = state
    .clusters()
    .flatMap(({ account, region }) => (account === caller.account ? region : []))
  return {
    Regions: [...new Set(regions)].map((RegionName) => ({
      RegionName,
      RegionOptStatus: 'ENABLED',
    })),
  }
}

/** Returns the ID of an account's only subnet in an Availability Zone. */
export function subnetOf(account: string, zone: string): string {
  return deriveHexId('subnet', account, zone)
}

/** Converts an HSM to the API's type `Hsm`. */
export function toHsmRecord(
  { account, clusterId }: Pick<FleetCluster, 'account' | 'clusterId'>,
  { zone, ipv4, ipv6, hsmId, hsmType, state }: ReportedHsm,
) {
  return {
    AvailabilityZone: zone,
    ClusterId: clusterId,
    SubnetId: subnetOf(account, zone),
    EniId: deriveHexId('eni', clusterId, ipv4 ?? ipv6 ?? ''),
    EniIp: ipv4 ?? undefined,
    EniIpV6: ipv6 ?? undefined,
    HsmId: hsmId,
    HsmType: hsmType,
    State: state,
    // The words are assumed. A real answer says to delete the HSM.
    StateMessage: state === 'DEGRADED' ? 'Delete this HSM.' : undefined,
  }
}

/** Converts a cluster to the API's type `Cluster`. */
export function toClusterRecord(cluster: ReportedCluster): object {
  const { account, clusterId, zones } = cluster
  return {
    BackupPolicy: 'DEFAULT',
    BackupRetentionPolicy: { Type: 'DAYS', Value: '90' },
    ClusterId: clusterId,
    CreateTimestamp: cluster.createdAt,
    HsmType: cluster.hsmType,
    HsmTypeRollbackExpiration: cluster.hsmTypeRollbackExpiration ?? undefined,
    ...(cluster.mode !== null && { Mode: cluster.mode, NetworkType: cluster.networkType }),
    Hsms: cluster.hsms.map((hsm) => toHsmRecord(cluster, hsm)),
    SecurityGroup: deriveHexId('sg', clusterId),
    SourceBackupId: cluster.sourceBackupId ?? undefined,
    State: cluster.state,
    SubnetMapping: Object.fromEntries(zones.map((zone) => [zone, subnetOf(account, zone)])),
    VpcId: deriveHexId('vpc', account, cluster.region),
    Certificates: { ClusterCertificate: cluster.certificate ?? undefined },
    TagList: Object.entries(cluster.tags).map(([Key, Value]) => ({ Key, Value })),
  }
}

/** Converts a backup to the API's type `Backup`. */
export function toBackupRecord(backup: ReportedBackup) {
  return {
    BackupId: backup.backupId,
    BackupArn: `arn:${partitionOf(backup.region)}:cloudhsm:${backup.region}:${backup.account}:backup/${backup.backupId}`,
    BackupState: backup.state,
    ClusterId: backup.clusterId,
    CreateTimestamp: backup.createdAt,
    ...(backup.copy && {
      CopyTimestamp: backup.copy.copiedAt,
      SourceRegion: backup.copy.region,
      SourceBackup: backup.copy.backupId,
      SourceCluster: backup.clusterId,
    }),
    NeverExpires: false,
    TagList: [],
    HsmType: backup.hsmType,
    Mode: backup.mode ?? undefined,
  }
}

/** Returns the backups in the caller's Region that other accounts share with the caller's. */
export function sharedWithCaller<T extends ReportedBackup>(
  caller: Owner,
  backups: readonly T[],
): T[] {
  return backups.filter(
    ({ region, sharedWith }) => region === caller.region && sharedWith.includes(caller.account),
  )
}

/** Returns the resources of the caller's account and Region. */
export function ownedBy<T extends Owner>(caller: Owner, resources: readonly T[]): T[] {
  return resources.filter(
    ({ account, region }) => account === caller.account && region === caller.region,
  )
}
