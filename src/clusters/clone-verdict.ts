import { LockstepError } from '../common/errors.js'
import type { ClusterId } from '../common/ids.js'
import type { CloneDoubt, ClustersNotice } from '../common/problems/clusters.js'
import { type Cluster, inRegion, isDeleted } from './cluster.js'
import type { Discovery } from './discovery/discovery.js'
import { groupByCause, isGap } from './discovery/region-problems.js'
import { backupLookup, originOf } from './lineage/backup.js'
import { contradiction, familyOf } from './lineage/group.js'

const conflictsOf = ({ conflicts }: Discovery, pair: readonly Cluster[]): CloneDoubt[] =>
  conflicts
    .filter(({ clusterIds }) => pair.every(({ clusterId }) => clusterIds.includes(clusterId)))
    .map(({ link, against }) => ({ reason: 'conflict', link, against }))

/** Says why AWS shows neither that two clusters are clones nor that they aren't. */
const doubtsAbout = (discovery: Discovery, pair: readonly Cluster[]): CloneDoubt[] => {
  const doubts = [
    ...conflictsOf(discovery, pair),
    ...pair
      .filter(({ certificateFingerprint }) => certificateFingerprint === null)
      .map(({ clusterId }): CloneDoubt => ({ reason: 'no-certificate', clusterId })),
    ...pair.flatMap((cluster) => originDoubts(discovery, cluster)),
  ]
  const gaps = groupByCause(discovery.problems.filter(isGap)).map(
    (problems): CloneDoubt => ({ reason: 'unanswered', problems }),
  )
  if (gaps.length === 0 && pair.every(({ sourceBackupId }) => sourceBackupId === null))
    return [{ reason: 'no-backups' }, ...doubts]
  return [...doubts, ...gaps]
}

const originDoubts = ({ clusters, backups }: Discovery, cluster: Cluster): CloneDoubt[] => {
  const { clusterId, sourceBackupId } = cluster
  const origin = originOf(cluster, backupLookup(backups))
  if (sourceBackupId === null || clusters.some((listed) => listed.clusterId === origin?.parentId))
    return []
  if (origin?.parentId)
    return [{ reason: 'parent-not-listed', clusterId, parentId: origin.parentId }]
  return [{ reason: 'backup-not-listed', clusterId, backup: origin?.original ?? sourceBackupId }]
}

/**
 * Checks that the clusters are clones of the first one.
 * @param unverified what to do if AWS shows neither that they are nor that they aren't
 * @returns warnings
 * @throws {LockstepError} `NOT_A_CLONE`, `CLONE_NOT_VERIFIED`
 */
export const checkClones = (
  discovery: Discovery,
  [source, ...others]: readonly Cluster[],
  unverified: 'refuse' | 'warn',
): readonly ClustersNotice[] =>
  others.flatMap((other): ClustersNotice[] => {
    if (source === undefined) return []
    const pair = [source, other]
    const clusterIds = [source.clusterId, other.clusterId] as const
    const against = contradiction(source, other)
    if (against !== null) {
      const doubts = conflictsOf(discovery, pair)
      throw new LockstepError({ code: 'NOT_A_CLONE', clusterIds, facts: [against.fact], doubts })
    }
    if (familyOf(discovery, source.clusterId)?.clusterIds.includes(other.clusterId)) return []
    const doubts = doubtsAbout(discovery, pair)
    if (unverified === 'refuse')
      throw new LockstepError({ code: 'CLONE_NOT_VERIFIED', clusterIds, facts: [], doubts })
    return [{ code: 'CLONES_UNVERIFIED', clusters: pair.map(inRegion), doubts }]
  })

/** The clones of these clusters that aren't among them. */
export const otherClones = (
  discovery: Discovery,
  named: readonly { clusterId: ClusterId }[],
): readonly Cluster[] => {
  const namedIds = named.map(({ clusterId }) => clusterId)
  const cloneIds = namedIds.flatMap((clusterId) => familyOf(discovery, clusterId)?.clusterIds ?? [])
  return discovery.clusters
    .filter(({ clusterId }) => cloneIds.includes(clusterId) && !namedIds.includes(clusterId))
    .filter((cluster) => !isDeleted(cluster))
}
