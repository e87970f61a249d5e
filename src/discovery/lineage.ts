import type { Backup } from '../aws/cloudhsm.js'
import { groupBy } from '../core/collections.js'
import type { Cluster } from '../core/model/cluster.js'

/**
 * How many digits of a certificate's fingerprint are used to group clusters. That is enough to tell
 * an account's certificates apart. `requireClones` compares the whole fingerprint.
 */
const FINGERPRINT_DIGITS = 12

/** Clusters that are clones of each other, or one cluster without clones. */
export interface CloneGroup {
  /** The clones. The original cluster, which wasn't created from a backup, comes first. */
  readonly clusters: readonly Cluster[]
  /**
   * The reasons why they are clones, for example `same cluster certificate (SHA-256 0123456789ab)`.
   */
  readonly evidence: readonly string[]
}

/**
 * Groups clusters into clones, which are those with the same cluster certificate. A cluster that
 * shows no certificate goes with the cluster from whose backup it was created. If that backup can't
 * be traced either, we don't recognize the cluster as a clone.
 * Sources: AWS CloudHSM User Guide on cloned clusters; KMS API,
 * `CloudHsmClusterNotRelatedException`.
 */
export function groupClones(
  clusters: readonly Cluster[],
  backups: readonly Backup[],
): CloneGroup[] {
  const byOrigin = groupBy(clusters, (cluster) => describeLineage(cluster, clusters, backups))
  const groups = [...byOrigin].map(([origin, clones]) => ({
    clusters: clones.toSorted(originalFirst),
    evidence: clones.length > 1 ? [`same ${origin}`] : [],
  }))
  return groups.sort((a, b) => b.clusters.length - a.clusters.length)
}

/** Returns the clones of a family's clusters that aren't among its `members` themselves. */
export function unlistedClones(
  groups: readonly CloneGroup[],
  members: readonly Pick<Cluster, 'clusterId'>[],
): Cluster[] {
  const memberIds = new Set(members.map(({ clusterId }) => clusterId))
  return groups
    .filter(({ clusters }) => clusters.some(({ clusterId }) => memberIds.has(clusterId)))
    .flatMap(({ clusters }) => clusters.filter(({ clusterId }) => !memberIds.has(clusterId)))
}

/** Returns the backup that a cluster was created from, if AWS still lists it. */
export function findSourceBackup(cluster: Cluster, backups: readonly Backup[]): Backup | undefined {
  return backups.find(
    ({ region, backupId }) => region === cluster.region && backupId === cluster.sourceBackupId,
  )
}

function originalFirst(a: Cluster, b: Cluster): number {
  return Number(a.sourceBackupId !== null) - Number(b.sourceBackupId !== null)
}

/**
 * Describes what a cluster has in common with its clones: a certificate, or else its oldest known
 * ancestor.
 */
function describeLineage(
  cluster: Cluster,
  clusters: readonly Cluster[],
  backups: readonly Backup[],
): string {
  const { certificateFingerprint: fingerprint, sourceBackupId, clusterId } = cluster
  if (fingerprint !== null)
    return `cluster certificate (SHA-256 ${fingerprint.slice(0, FINGERPRINT_DIGITS)})`
  // Leaving this cluster out ends the search even if the backups lead in a circle.
  const otherClusters = clusters.filter((candidate) => candidate !== cluster)
  const parentId = findSourceBackup(cluster, backups)?.clusterId
  const parent = otherClusters.find((candidate) => candidate.clusterId === parentId)
  if (parent !== undefined) return describeLineage(parent, otherClusters, backups)
  return `origin (${parentId ?? sourceBackupId ?? clusterId})`
}
