import type { AwsScope } from '../aws/aws.js'
import { type Backup, describeBackups } from '../aws/cloudhsm.js'
import { settleAll } from '../core/errors/errors.js'
import { type Cluster, formatCluster } from '../core/model/cluster.js'
import { formatDay } from '../core/text/format.js'
import type { RegionHealth } from './region-health.js'

/** The newest backup that a cluster could start from. */
export interface RestorePoint {
  readonly scope: AwsScope
  /**
   * The cluster that would start. Undefined in a Region that has only copied backups, and no
   * cluster.
   */
  readonly cluster: Cluster | undefined
  readonly backup: Backup
}

/**
 * The age at which a backup counts as old: 90 days, since the runbook asks for quarterly checks.
 */
const OLD_BACKUP_AGE_MS = 90 * 24 * 60 * 60 * 1000

/**
 * Finds the newest backup of each cluster in a Region. If the cluster is cold (has no HSMs), or the
 * Region has no cluster, a missing or old backup also adds a finding.
 */
export async function checkBackups(health: RegionHealth): Promise<RestorePoint[]> {
  const { clusters } = health
  if (clusters === null) return []
  const points = (clusters.length > 0 ? clusters : [undefined]).map((cluster) =>
    findRestorePoint(health, cluster),
  )
  return (await settleAll(points)).filter((point) => point !== null)
}

async function findRestorePoint(
  health: RegionHealth,
  cluster: Cluster | undefined,
): Promise<RestorePoint | null> {
  const { family, name, findings } = health
  const { members } = family.settings
  const isCold = !cluster?.hsms.length
  const scope =
    members.find(({ clusterId }) => clusterId === cluster?.clusterId) ?? family.scopeOf(name)
  const backups = await findings.catchAsFinding(
    () => describeBackups(family.aws, scope),
    isCold ? 'unknown' : 'note',
  )
  if (backups === null) return null

  const backup = newestBackup(backups, cluster ? [cluster] : members)
  const where = cluster ? formatCluster(cluster) : name
  if (isCold && backup === undefined) {
    findings.add(
      'error',
      'NO_BACKUP',
      `${where} has no backup to start from`,
      "If the backup was deleted less than seven days ago, AWS's restore-backup brings it back. Otherwise use copy-backup-to-region, and create a new cluster from the copy.",
    )
  }
  if (
    isCold &&
    backup?.createdAt &&
    family.clock.now() - Date.parse(backup.createdAt) > OLD_BACKUP_AGE_MS
  ) {
    findings.note(
      'OLD_BACKUP',
      `${where} would lack the keys that were made since ${formatDay(backup.createdAt)}`,
      'See "Keep a cold Region up to date" in docs/drills.md.',
    )
  }
  return backup ? { scope, cluster, backup } : null
}

/**
 * Returns the newest READY backup that one of `owners` could start from. A cluster starts from its
 * own last backup, or else from the backup that it was created from.
 * Source: AWS CloudHSM User Guide, `manage-backups`.
 */
function newestBackup(
  backups: readonly Backup[],
  owners: readonly Partial<Pick<Cluster, 'clusterId' | 'sourceBackupId'>>[],
): Backup | undefined {
  return backups
    .filter(({ state }) => state === 'READY')
    .filter(({ clusterId, backupId }) =>
      owners.some((owner) => owner.clusterId === clusterId || owner.sourceBackupId === backupId),
    )
    .sort((a, b) => (a.createdAt ?? '').localeCompare(b.createdAt ?? ''))
    .at(-1)
}
