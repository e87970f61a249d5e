import { catchExpected, LockstepError, settleAll } from '../core/errors/errors.js'
import { type Cluster, formatCluster } from '../core/model/cluster.js'
import { formatDay } from '../core/text/format.js'
import { fetchRestorePoint, type RestorePoint } from '../family/regions/backups.js'
import type { RegionHealth } from './region-health.js'

/**
 * The age at which a backup counts as old: 90 days, since the runbook asks for quarterly checks.
 */
const OLD_BACKUP_AGE_MS = 90 * 24 * 60 * 60 * 1000

/** The remedy for a cold Region whose backup is out of date. */
export const UPDATE_COLD_REMEDY = 'See "Keep a cold Region up to date" in docs/drills.md.'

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
  const isCold = !cluster?.hsms.length
  const point = await catchExpected(fetchRestorePoint(family, name, cluster))
  if (point instanceof LockstepError) {
    findings.addError(point, isCold ? 'unknown' : 'note')
    return null
  }

  const backup = point?.backup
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
      UPDATE_COLD_REMEDY,
    )
  }
  return point
}
