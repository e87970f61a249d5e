import type { RegionName } from '../../common/ids.js'
import { type Cluster, showCluster } from '../cluster.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { type CloneGroups, groupClones } from '../lineage/group.js'
import type { DiscoveryProblem } from './region-problems.js'

/** The clusters that AWS listed, grouped into clones. */
export interface Discovery extends CloneGroups {
  /** Sorted by Region, then ID. */
  readonly clusters: readonly Cluster[]
  readonly problems: readonly DiscoveryProblem[]
  /** The backups that the clusters were created from. */
  readonly backups: readonly BackupRecord[]
  /** Set if the scope has `withEveryBackup`. */
  readonly everyBackup?: readonly ClusterBackup[]
  /** Set if `--region`, `--accounts` or `LOCKSTEP_REGIONS` excluded Regions that have CloudHSM. */
  readonly searchedOnly?: readonly RegionName[]
  /** Includes Regions that didn't answer. A null profile means the default credentials. */
  readonly asked: readonly { readonly region: RegionName; readonly profile: string | null }[]
}

/** The result doesn't depend on the order in which the Regions answered. */
export const groupDiscovery = (found: Omit<Discovery, keyof CloneGroups>): Discovery => {
  const clusters = sortedBy(found.clusters, showCluster)
  const problems = sortedBy(found.problems, ({ region, profile, roleArn, operation }) =>
    [region, profile, roleArn, operation].join(' '),
  )
  return { ...found, ...groupClones(clusters, found.backups), clusters, problems }
}

const sortedBy = <Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] =>
  items.toSorted((a, b) => keyOf(a).localeCompare(keyOf(b), 'en'))
