import { LockstepError } from '../common/errors.js'
import type { ClusterId } from '../common/ids.js'
import type { CloneDoubt, ClustersNotice } from '../common/problems/clusters.js'
import { type Cluster, inRegion, isDeleted } from './cluster.js'
import type { Discovery } from './discovery/discovery.js'
import { groupByCause, isGap } from './discovery/region-problems.js'
import { backupLookup, originOf } from './lineage/backup.js'
import { type Certainty, type CloneEvidence, contradiction, familyOf } from './lineage/group.js'

/** Whether two clusters are clones, and why. */
export interface CloneVerdict {
  readonly verdict: 'not-a-clone' | 'unknown' | 'probably-clone' | 'clone'
  readonly certainty: Certainty
  readonly evidence: readonly CloneEvidence[]
  /** Why the verdict isn't certain. */
  readonly doubts: readonly CloneDoubt[]
}

/**
 * `not-a-clone` needs different certificates or modes, or two clusters that weren't created from a
 * backup.
 */
export const judgePair = (discovery: Discovery, a: Cluster, b: Cluster): CloneVerdict => {
  const isPair = ({ clusterIds }: Pick<CloneEvidence, 'clusterIds'>) =>
    clusterIds.includes(a.clusterId) && clusterIds.includes(b.clusterId)
  const conflicts = discovery.conflicts
    .filter(isPair)
    .map(({ link, against }): CloneDoubt => ({ reason: 'conflict', link, against }))
  const against = contradiction(a, b)
  if (against !== null)
    return { verdict: 'not-a-clone', certainty: 4, evidence: [against], doubts: conflicts }

  const noCertificate = [a, b]
    .filter(({ certificateFingerprint }) => certificateFingerprint === null)
    .map(({ clusterId }): CloneDoubt => ({ reason: 'no-certificate', clusterId }))
  const family = familyOf(discovery, a.clusterId)
  if (family?.clusterIds.includes(b.clusterId)) {
    const direct = family.evidence.filter(isPair)
    const certainty = direct[0]?.certainty ?? 2
    if (certainty > 2) return { verdict: 'clone', certainty, evidence: direct, doubts: [] }
    // Without direct evidence, other clones link the two.
    const evidence = direct.length > 0 ? direct : family.evidence
    return { verdict: 'probably-clone', certainty, evidence, doubts: noCertificate }
  }

  const gaps = groupByCause(discovery.problems.filter(isGap)).map(
    (problems): CloneDoubt => ({ reason: 'unanswered', problems }),
  )
  const doubts = [
    ...conflicts,
    ...noCertificate,
    ...[a, b].flatMap((cluster) => originDoubts(discovery, cluster)),
  ]
  if (a.sourceBackupId === null && b.sourceBackupId === null && gaps.length === 0) {
    const reason: CloneDoubt = { reason: 'no-backups' }
    return { verdict: 'not-a-clone', certainty: 3, evidence: [], doubts: [reason, ...doubts] }
  }
  return { verdict: 'unknown', certainty: 0, evidence: [], doubts: [...doubts, ...gaps] }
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
    const { verdict, certainty, evidence, doubts } = judgePair(discovery, source, other)
    if (verdict === 'clone' || verdict === 'probably-clone') return []
    const pair = [source, other]
    const clusterIds = [source.clusterId, other.clusterId] as const
    const facts = evidence.map(({ fact }) => fact)
    if (certainty === 4) throw new LockstepError({ code: 'NOT_A_CLONE', clusterIds, facts, doubts })
    if (unverified === 'refuse')
      throw new LockstepError({ code: 'CLONE_NOT_VERIFIED', clusterIds, facts, doubts })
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
