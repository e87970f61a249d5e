import type { RegionName } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'

/** What `DescribeBackups` reports about the origin of a backup. */
export interface BackupRecord {
  readonly backupId: string
  readonly region: RegionName
  /** From the backup's ARN; null if AWS doesn't send one. */
  readonly account: string | null
  /** It's set if AWS lists it only among those that other accounts share. */
  readonly isShared?: true
  readonly clusterId: string | null
  /** The three `source` fields are set only on a copy from another Region. */
  readonly sourceRegion: string | null
  readonly sourceBackup: string | null
  readonly sourceCluster: string | null
}

/** A backup that AWS lists now. */
export interface ClusterBackup extends BackupRecord {
  /** Such as `READY` or `PENDING_DELETION`. */
  readonly state: string
  /** UTC, ISO 8601, by AWS's clock. A copy has the time of its original. */
  readonly createdAt: string | null
}

/** The cluster that was backed up. A copy may name it in either field. */
export const backedUpIn = ({
  sourceCluster,
  clusterId,
}: Pick<BackupRecord, 'sourceCluster' | 'clusterId'>): string | null => sourceCluster ?? clusterId

export const backupKey = ({ region, backupId }: { region: string; backupId: string }): string =>
  `${region}/${backupId}`

type BackupLookup = (region: string, backupId: string) => BackupRecord | undefined

export const backupLookup = (records: readonly BackupRecord[]): BackupLookup => {
  const byKey = new Map(records.map((record) => [backupKey(record), record]))
  return (region, backupId) => byKey.get(backupKey({ region, backupId }))
}

/** The backup that a cluster was created from. */
export interface Origin {
  /** The `backupKey` of the earliest known backup in its chain of copies. */
  readonly original: string
  /** The cluster that was backed up. */
  readonly parentId: string | null
  /** That cluster's Region and account. A backup can't be copied to another account. */
  readonly region: string
  readonly account: string | null
  readonly isShared: boolean
}

/** Limits a circular chain in a malformed answer. */
const MAX_CHAIN_LENGTH = 8

/** Null if the cluster wasn't created from a backup, or if that backup isn't known. */
export const originOf = (
  { sourceBackupId, region }: Cluster,
  lookup: BackupLookup,
): Origin | null => {
  let record = sourceBackupId === null ? undefined : lookup(region, sourceBackupId)
  let origin: Origin | null = null
  for (let length = 0; record !== undefined && length < MAX_CHAIN_LENGTH; length++) {
    const { sourceRegion, sourceBackup } = record
    const source =
      sourceRegion && sourceBackup ? { region: sourceRegion, backupId: sourceBackup } : undefined
    origin = {
      original: backupKey(source ?? record),
      parentId: backedUpIn(record),
      region: sourceRegion ?? record.region,
      account: record.account,
      isShared: record.isShared === true,
    }
    record = source && lookup(source.region, source.backupId)
  }
  return origin
}
