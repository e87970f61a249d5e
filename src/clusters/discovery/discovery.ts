import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { DiscoveryProblem, UnseenOrigin } from '../../common/problems/clusters.js'
import { nearest } from '../../common/text.js'
import {
  type Cluster,
  type ClusterRef,
  matchesRef,
  refOf,
  showCluster,
  showClusterRef,
} from '../cluster.js'
import type { BackupRecord, ClusterBackup } from '../lineage/backup.js'
import { type CloneGroups, groupClones } from '../lineage/group.js'
import { unansweredIn } from './region-problems.js'

/** The clusters that AWS listed, grouped into clones. */
export interface Discovery extends CloneGroups {
  /** Sorted by Region, then ID. */
  readonly clusters: readonly Cluster[]
  readonly problems: readonly DiscoveryProblem[]
  /** The backups that the clusters were created from. */
  readonly backups: readonly BackupRecord[]
  /** It's set once the whole search has ended. */
  readonly unseenOrigins?: readonly UnseenOrigin[]
  /** Set if the scope has `withEveryBackup`. */
  readonly everyBackup?: readonly ClusterBackup[]
  /** Set if the scope or `LOCKSTEP_REGIONS` excluded Regions that have CloudHSM. */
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

/** @throws {LockstepError} `CLUSTER_NOT_FOUND`, `AMBIGUOUS_CLUSTER` */
export const findCluster = (discovery: Discovery, ref: ClusterRef): Cluster => {
  const found = lookForCluster(discovery, ref)
  if (found === undefined) throw notFound(discovery, ref)
  return found
}

/** @throws {LockstepError} `AMBIGUOUS_CLUSTER` */
export const lookForCluster = (discovery: Discovery, ref: ClusterRef): Cluster | undefined => {
  const matches = discovery.clusters.filter((cluster) => matchesRef(cluster, ref))
  if (matches.length <= 1) return matches[0]
  throw new LockstepError({
    code: 'AMBIGUOUS_CLUSTER',
    ref: showClusterRef(ref),
    matches: matches.map(showCluster),
  })
}

const notFound = (discovery: Discovery, ref: ClusterRef): LockstepError => {
  const { clusters, asked } = discovery
  const ids = clusters.map(({ clusterId }) => clusterId)
  const [similarId] = nearest(ref.clusterId, ids, 1)
  const similar = clusters.find(({ clusterId }) => clusterId === similarId)
  return new LockstepError({
    code: 'CLUSTER_NOT_FOUND',
    reason: 'not-discovered',
    ref: showClusterRef(ref),
    region: ref.region ?? null,
    searched: [...new Set(asked.map(({ region }) => region))].sort(),
    problems: unansweredIn(discovery, ref.region),
    similarRef: similar === undefined ? null : showClusterRef(refOf(similar)),
  })
}
