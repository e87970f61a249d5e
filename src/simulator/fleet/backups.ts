import type { FleetBackup, FleetCluster } from './fleet.js'
import { deriveId } from './ids.js'

const MINUTE_SECONDS = 60

/**
 * Returns the ID of the backup that a cluster's clones in a Region were created from. All clones of
 * a cluster come from one backup, or from its copy in their Region.
 */
export function backupIdIn(
  region: string,
  source: Pick<FleetCluster, 'clusterId' | 'region'>,
): string {
  return region === source.region
    ? deriveId('backup', source.clusterId)
    : deriveId('backup', source.clusterId, region)
}

/**
 * Returns a cluster's backup, and a copy in each other Region that has a clone. Each is shared with
 * its clones' accounts.
 * @param clones `backupGone` means that the clone's backup was purged
 */
export function backupsOf(
  cluster: FleetCluster,
  clones: readonly (FleetCluster & { readonly backupGone: boolean })[],
): FleetBackup[] {
  const hasHadHsms = cluster.hsms.length > 0 || cluster.state === 'ACTIVE'
  if (!hasHadHsms && clones.length === 0) return []
  const { account, clusterId, hsmType, mode, region: home } = cluster
  const createdAt = cluster.createdAt + MINUTE_SECONDS
  const source = {
    region: home,
    backupId: backupIdIn(home, cluster),
    copiedAt: createdAt + MINUTE_SECONDS,
  }
  return [...new Set([home, ...clones.map(({ region }) => region)])].flatMap((region) => {
    const local = clones.filter((clone) => clone.region === region)
    if (local.some(({ backupGone }) => backupGone)) return []
    const sharedWith = [...new Set(local.map((clone) => clone.account))].filter(
      (id) => id !== account,
    )
    const backupId = backupIdIn(region, cluster)
    const copy = region === home ? null : source
    return [{ backupId, region, account, sharedWith, clusterId, hsmType, mode, createdAt, copy }]
  })
}
