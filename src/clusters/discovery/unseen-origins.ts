import { isClusterId, isRegionName } from '../../common/ids.js'
import type {
  ClustersNotice,
  DiscoveryProblem,
  UnseenOrigin,
} from '../../common/problems/clusters.js'
import { type Cluster, inRegion, isDeleted } from '../cluster.js'
import { type BackupRecord, backupLookup, type Origin, originOf } from '../lineage/backup.js'
import { type CloneGroups, familyOf } from '../lineage/group.js'
import type { Place } from './ports.js'

interface Found extends CloneGroups {
  readonly clusters: readonly Cluster[]
  readonly backups: readonly BackupRecord[]
  readonly problems?: readonly DiscoveryProblem[]
}

interface Search {
  /** The places that listed their clusters. */
  readonly answered: readonly Place[]
  /** The Regions that are lost or skipped. */
  readonly without: readonly string[]
  readonly accountAt: (place: Place) => Promise<string | null>
}

/**
 * Finds the clusters that were created from a cluster which the search couldn't have listed. If its
 * own account and Region answered without it, it was deleted, and isn't reported.
 */
export const findUnseenOrigins = async (found: Found, search: Search): Promise<UnseenOrigin[]> => {
  const clusters = found.clusters.filter((cluster) => !isDeleted(cluster))
  const origins = await Promise.all(clusters.map((cluster) => trace(cluster, found, search)))
  return origins.filter((origin) => origin !== null)
}

const trace = async (
  child: Cluster,
  found: Found,
  search: Search,
): Promise<UnseenOrigin | null> => {
  const cluster = inRegion(child)
  const origin = originOf(child, backupLookup(found.backups))
  if (!origin?.parentId || !isClusterId(origin.parentId) || !isRegionName(origin.region)) {
    const problem = found.problems?.find(
      ({ region, operation }) => region === child.region && operation === 'DescribeBackups',
    )
    return hasOriginal(child, found)
      ? null
      : { reason: 'unknown', cluster, ...(problem && { problem }) }
  }

  const { parentId, region, account } = origin
  if (found.clusters.some(({ clusterId }) => clusterId === parentId)) return null
  if (search.without.includes(region)) return null
  const owners = await placesOfOwner(origin, search)
  if (owners.some((place) => place.region === region)) return null
  const reason = owners.length === 0 ? 'other-account' : 'other-region'
  return { reason, cluster, origin: { clusterId: parentId, region }, account }
}

/** Backups expire, which hides nothing as long as the first of the clones is listed. */
const hasOriginal = ({ clusterId }: Cluster, found: Found): boolean => {
  const clones = familyOf(found, clusterId)?.clusterIds ?? []
  return found.clusters.some((one) => clones.includes(one.clusterId) && one.sourceBackupId === null)
}

/** Without an answer from STS, only the way in which AWS listed the backup says whose it is. */
const placesOfOwner = async ({ account, isShared }: Origin, search: Search): Promise<Place[]> => {
  const accounts = await Promise.all(search.answered.map(search.accountAt))
  return search.answered.filter((_, index) =>
    account === null || accounts[index] === null ? !isShared : accounts[index] === account,
  )
}

/** Warns about the unseen origins of these clusters, unless they are among them. */
export const originNotices = (
  { unseenOrigins = [] }: { readonly unseenOrigins?: readonly UnseenOrigin[] },
  named: readonly { readonly clusterId: string }[],
): (ClustersNotice & UnseenOrigin)[] => {
  const ids = named.map(({ clusterId }) => clusterId)
  return unseenOrigins
    .filter(({ cluster }) => ids.includes(cluster.clusterId))
    .filter((unseen) => unseen.reason === 'unknown' || !ids.includes(unseen.origin.clusterId))
    .map((unseen) => ({ code: 'ORIGIN_NOT_SEEN', ...unseen }))
}
