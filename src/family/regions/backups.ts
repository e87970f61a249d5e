// Which backup a cluster would start from, and which cold Regions have none.

import type { AwsScope } from '../../aws/aws.js'
import { type Backup, describeBackups } from '../../aws/cloudhsm.js'
import { catchExpected, settleAll } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { FamilyContext } from '../context/family.js'
import type { Region } from './region.js'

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
 * Asks AWS for the newest READY backup that a cluster could start from, and returns null if there is
 * none. A cluster starts from its own last backup, or else from the backup that it was created from.
 * Source: AWS CloudHSM User Guide, `manage-backups`.
 * @param cluster undefined in a Region that has no cluster, where any member's backup counts
 * @throws {LockstepError} one of the `AWS_` codes
 */
export async function fetchRestorePoint(
  family: FamilyContext,
  name: RegionName,
  cluster: Cluster | undefined,
): Promise<RestorePoint | null> {
  const { members } = family.settings
  const scope =
    members.find(({ clusterId }) => clusterId === cluster?.clusterId) ?? family.scopeOf(name)
  const owners: readonly Partial<Pick<Cluster, 'clusterId' | 'sourceBackupId'>>[] = cluster
    ? [cluster]
    : members
  const backup = (await describeBackups(family.aws, scope))
    .filter(({ state }) => state === 'READY')
    .filter(({ clusterId, backupId }) =>
      owners.some((owner) => owner.clusterId === clusterId || owner.sourceBackupId === backupId),
    )
    .sort((a, b) => (a.createdAt ?? '').localeCompare(b.createdAt ?? ''))
    .at(-1)
  return backup ? { scope, cluster, backup } : null
}

/**
 * Returns those of these Regions that have no HSMs, and for which AWS lists no backup to start from. It
 * asks only if several are cold, since there is no choice otherwise.
 */
export async function findRegionsWithoutBackup(
  family: FamilyContext,
  regions: readonly Pick<Region, 'name' | 'clusters'>[],
): Promise<RegionName[]> {
  const cold = regions.filter(({ clusters }) => clusters.every(({ hsms }) => hsms.length === 0))
  if (cold.length < 2) return []
  const names = cold.map(async ({ name, clusters: [cluster] }) =>
    (await catchExpected(fetchRestorePoint(family, name, cluster))) === null ? [name] : [],
  )
  return (await settleAll(names)).flat()
}
