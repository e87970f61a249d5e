import type { ListedCluster } from './clusters.js'
import { type Finding, warning } from './findings.js'

/** The runbook asks for a look at a cold cluster's backup every quarter. */
export const OLD_BACKUP_DAYS = 90

const DAY_MS = 86_400_000

/**
 * Warns if a cold cluster's newest backup is old, or about to be deleted. Retention spares a
 * cluster's last backup, but not another cluster's that it was created from. Either way, AWS lists
 * it as pending deletion for seven days. Source: AWS CloudHSM User Guide, `manage-backup-retention`,
 * `delete-restore-backup`.
 */
export const coldBackupFindings = (listed: ListedCluster, now: Date): readonly Finding[] => {
  const { clusterId, region, profile = null, roleArn } = listed
  const { backups = [], deletedBackups = [] } = listed
  const [newest] = [...backups, ...deletedBackups].sort((first, second) =>
    (second.createdAt ?? '').localeCompare(first.createdAt ?? ''),
  )
  if (!newest?.createdAt) return []
  const cluster = { clusterId, region, profile, ...(roleArn && { roleArn }) }
  if (deletedBackups.includes(newest))
    return [warning(region, { code: 'COLD_BACKUP_DELETED', cluster, backupId: newest.backupId })]
  const days = Math.floor((now.getTime() - Date.parse(newest.createdAt)) / DAY_MS)
  return days > OLD_BACKUP_DAYS
    ? [warning(region, { code: 'COLD_BACKUP_OLD', clusterId, days })]
    : []
}
