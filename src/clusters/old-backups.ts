import type { ClusterId } from '../common/ids.js'
import type { Discovery } from './discovery/discovery.js'
import { backedUpIn, backupLookup, type ClusterBackup, originOf } from './lineage/backup.js'
import { familyOf } from './lineage/group.js'

/** A backup, and which password it has. */
export interface ListedBackup
  extends Pick<
    ClusterBackup,
    'backupId' | 'region' | 'account' | 'state' | 'createdAt' | 'profile' | 'roleArn'
  > {
  /** The cluster that was backed up. */
  readonly clusterId: string
  /** `old` is any password from before the rotation. */
  readonly password: 'old' | 'unknown' | 'new'
  /**
   * Whether it has the old password, and its Region has a backup of the same cluster with the new
   * one.
   */
  readonly isSpare: boolean
}

/**
 * AWS's clock isn't the journal's, and AWS doesn't say at which moment of a backup it reads the
 * users.
 */
const MARGIN_MS = 15 * 60_000

/** A completed rotation. Times are milliseconds since 1970. */
interface PasswordChange {
  readonly startedAt: number
  /** By cluster: when all of its HSMs are known to have had the new password. */
  readonly periods: ReadonlyMap<ClusterId, { readonly from: number; readonly until: number } | null>
}

/**
 * The backups of the changed clusters and their relatives, by Region and oldest first.
 * @param discovery with every backup
 */
export const listBackups = (
  discovery: Discovery,
  { startedAt, periods }: PasswordChange,
): readonly ListedBackup[] => {
  const relatives = relativesOf(discovery, [...periods.keys()])
  const passwordOf = (clusterId: string, createdAt: string | null): ListedBackup['password'] => {
    if (createdAt === null) return 'unknown'
    const [earliest, latest] = [
      Date.parse(createdAt) - MARGIN_MS,
      Date.parse(createdAt) + MARGIN_MS,
    ]
    if (latest < startedAt) return 'old'
    const period = periods.get(clusterId as ClusterId)
    return period && period.from < earliest && latest < period.until ? 'new' : 'unknown'
  }

  const backups = (discovery.everyBackup ?? []).flatMap((backup) => {
    const clusterId = backedUpIn(backup)
    if (clusterId === null || !relatives.has(clusterId) || backup.state === 'DELETED') return []
    return [{ ...backup, clusterId, password: passwordOf(clusterId, backup.createdAt) }]
  })
  const ready = backups.filter(({ state }) => state === 'READY')
  const locationOf = ({ region, account, clusterId }: ClusterBackup) =>
    `${region} ${account} ${clusterId}`
  const replaced = new Set(ready.filter(({ password }) => password === 'new').map(locationOf))
  return backups
    .sort((first, second) =>
      `${first.region} ${first.createdAt}`.localeCompare(`${second.region} ${second.createdAt}`),
    )
    .map((backup) => {
      const { backupId, region, account, clusterId, state, createdAt, password } = backup
      const isSpare = password === 'old' && state === 'READY' && replaced.has(locationOf(backup))
      const { profile, roleArn } = backup
      return {
        backupId,
        region,
        account,
        clusterId,
        state,
        createdAt,
        password,
        profile,
        roleArn,
        isSpare,
      }
    })
}

/**
 * The clones of these clusters, and the clusters that they were created from, which may be deleted.
 */
const relativesOf = (
  discovery: Discovery,
  clusterIds: readonly ClusterId[],
): ReadonlySet<string> => {
  const clones = new Set(
    clusterIds.flatMap((id) => [id, ...(familyOf(discovery, id)?.clusterIds ?? [])]),
  )
  const lookup = backupLookup(discovery.backups)
  const parents = discovery.clusters
    .filter(({ clusterId }) => clones.has(clusterId))
    .flatMap((cluster) => originOf(cluster, lookup)?.parentId ?? [])
  return new Set([...clones, ...parents])
}
