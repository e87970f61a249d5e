import { type OperatorError, refusal } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { cutShort, nearest } from '../../common/text.js'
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
import {
  type DiscoveryProblem,
  formatProblems,
  problemAdvice,
  unansweredIn,
} from './region-problems.js'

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

/** @throws {OperatorError} `CLUSTER_NOT_FOUND`, `AMBIGUOUS_CLUSTER` */
export const findCluster = (discovery: Discovery, ref: ClusterRef): Cluster => {
  const found = lookForCluster(discovery, ref)
  if (found === undefined) throw notFound(discovery, ref)
  return found
}

/** @throws {OperatorError} `AMBIGUOUS_CLUSTER` */
export const lookForCluster = (discovery: Discovery, ref: ClusterRef): Cluster | undefined => {
  const matches = discovery.clusters.filter((cluster) => matchesRef(cluster, ref))
  if (matches.length <= 1) return matches[0]
  throw refusal('AMBIGUOUS_CLUSTER', `${showClusterRef(ref)} exists in several Regions`, [
    `Name it with its Region: ${matches.map(showCluster).join(' or ')}.`,
  ])
}

const notFound = (discovery: Discovery, ref: ClusterRef): OperatorError => {
  const { clusters, asked } = discovery
  const ids = clusters.map(({ clusterId }) => clusterId)
  const [similarId] = nearest(ref.clusterId, ids, 1)
  const similar = clusters.find(({ clusterId }) => clusterId === similarId)
  const regions = [...new Set(asked.map(({ region }) => region))].sort()
  const problems = unansweredIn(discovery, ref.region)
  const isAsked = ref.region === undefined || regions.includes(ref.region)
  const message =
    problems.length === 0 && isAsked
      ? `AWS doesn't list ${showClusterRef(ref)} for these credentials`
      : `can't check whether ${showClusterRef(ref)} exists`
  return refusal('CLUSTER_NOT_FOUND', message, [
    ...(ref.region !== undefined && isAsked ? [] : [`Searched ${cutShort(regions)}.`]),
    ...formatProblems(problems),
    ...problemAdvice(problems),
    ...(similar === undefined ? [] : [`Did you mean ${showClusterRef(refOf(similar))}?`]),
    { text: 'See your clusters', command: 'lockstep clusters list' },
  ])
}
