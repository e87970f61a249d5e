import type { ClusterId } from '../../common/ids.js'
import type { CloneFact } from '../../common/problems/clusters.js'
import type { Cluster } from '../cluster.js'
import { type BackupRecord, backupLookup, type Origin, originOf } from './backup.js'

/** Why two clusters are clones, or why they can't be. */
export interface CloneEvidence {
  /** Sorted. */
  readonly clusterIds: readonly [ClusterId, ClusterId]
  /** With 4, AWS shows it now. With 3, it depends on a deleted cluster. With 2, it's inferred. */
  readonly certainty: 2 | 3 | 4
  readonly fact: CloneFact
}

type Link = Omit<CloneEvidence, 'clusterIds'>

const pairsOf = <Item>(items: readonly Item[]): [Item, Item][] =>
  items.flatMap((a, index) => items.slice(index + 1).map((b): [Item, Item] => [a, b]))

/**
 * Everything that links two of the clusters directly, strongest first. Equal cluster certificates
 * mean a shared backup history. Sources: AWS CloudHSM User Guide on cloned clusters; KMS API,
 * `CloudHsmClusterNotRelatedException`.
 */
const cloneEvidence = (
  clusters: readonly Cluster[],
  records: readonly BackupRecord[],
): CloneEvidence[] => {
  const lookup = backupLookup(records)
  const traced = clusters.map((cluster) => ({ ...cluster, origin: originOf(cluster, lookup) }))
  const isListed = (id: string | null) => clusters.some(({ clusterId }) => clusterId === id)
  return pairsOf(traced)
    .flatMap(([a, b]) =>
      [
        sameCertificate(a, b),
        sameBackup(a, b, isListed),
        parentAndChild(a, b),
        parentAndChild(b, a),
      ].flatMap((link) => (link === null ? [] : [about(a, b, link)])),
    )
    .sort((a, b) => b.certainty - a.certainty)
}

/** What rules out that two clusters are clones. A missing certificate or mode rules out nothing. */
export const contradiction = (a: Cluster, b: Cluster): CloneEvidence | null => {
  const [first, second] = [a.certificateFingerprint, b.certificateFingerprint]
  if (first !== null && second !== null && first !== second) {
    const fingerprints = [first, second] as const
    return about(a, b, { certainty: 4, fact: { reason: 'different-certificates', fingerprints } })
  }
  if (a.mode === null || b.mode === null || a.mode === b.mode) return null
  // A backup can only be restored in its own mode.
  return about(a, b, { certainty: 4, fact: { reason: 'different-modes', modes: [a.mode, b.mode] } })
}

const about = (
  { clusterId: a }: Cluster,
  { clusterId: b }: Cluster,
  link: Link,
): CloneEvidence => ({
  clusterIds: a < b ? [a, b] : [b, a],
  ...link,
})

type Traced = Cluster & { readonly origin: Origin | null }

const sameCertificate = (
  { certificateFingerprint: fingerprint }: Cluster,
  other: Cluster,
): Link | null => {
  if (fingerprint === null || fingerprint !== other.certificateFingerprint) return null
  return { certainty: 4, fact: { reason: 'same-certificate', fingerprint } }
}

const sameBackup = (
  a: Traced,
  b: Traced,
  isListed: (clusterId: string | null) => boolean,
): Link | null => {
  if (a.sourceBackupId !== null && a.sourceBackupId === b.sourceBackupId && a.region === b.region) {
    return { certainty: 4, fact: { reason: 'same-backup', backupId: a.sourceBackupId } }
  }
  if (a.origin === null || b.origin === null) return null
  const { original, parentId } = a.origin
  if (original === b.origin.original) {
    const certainty = isListed(parentId) ? 4 : 3
    return { certainty, fact: { reason: 'same-original', backup: original } }
  }
  if (parentId === null || parentId !== b.origin.parentId) return null
  return { certainty: 2, fact: { reason: 'same-parent', parentId } }
}

const parentAndChild = ({ clusterId: parentId }: Cluster, child: Traced): Link | null => {
  if (child.origin?.parentId !== parentId) return null
  return { certainty: 4, fact: { reason: 'parent-and-child', parentId, childId: child.clusterId } }
}

/** Clusters that are clones of each other, or one cluster without clones. */
interface CloneFamily {
  /**
   * A key for scripts. It's made from the cluster certificate, so it stays the same if a clone is
   * added.
   */
  readonly family: string
  readonly clusterIds: readonly ClusterId[]
  readonly evidence: readonly CloneEvidence[]
}

/** Evidence that links two clusters, although certificates or modes rule that out. */
interface CloneConflict {
  readonly clusterIds: readonly [ClusterId, ClusterId]
  readonly link: CloneEvidence
  readonly against: CloneEvidence
}

export interface CloneGroups {
  readonly families: readonly CloneFamily[]
  readonly conflicts: readonly CloneConflict[]
}

export const familyOf = (
  { families }: CloneGroups,
  clusterId: ClusterId,
): CloneFamily | undefined => families.find(({ clusterIds }) => clusterIds.includes(clusterId))

/**
 * Joins clusters by the strongest evidence first. A link that would join two contradicting clusters
 * is a conflict.
 */
export const groupClones = (
  clusters: readonly Cluster[],
  backups: readonly BackupRecord[],
): CloneGroups => {
  const groups = new Map(clusters.map((cluster) => [cluster.clusterId, [cluster]]))
  const links: CloneEvidence[] = []
  const conflicts: CloneConflict[] = []
  for (const link of cloneEvidence(clusters, backups)) {
    const [left = [], right = []] = link.clusterIds.map((clusterId) => groups.get(clusterId))
    const [against] =
      left === right ? [] : left.flatMap((a) => right.flatMap((b) => contradiction(a, b) ?? []))
    if (against !== undefined) {
      conflicts.push({ clusterIds: link.clusterIds, link, against })
      continue
    }
    links.push(link)
    const joined = left === right ? left : [...left, ...right]
    for (const { clusterId } of joined) groups.set(clusterId, joined)
  }
  const families = [...new Set(groups.values())].map((members) => {
    const clusterIds = members.map(({ clusterId }) => clusterId).sort()
    const evidence = links.filter((link) => clusterIds.includes(link.clusterIds[0]))
    return { family: `family-${keyOf(members, clusters)}`, clusterIds, evidence }
  })
  return { families: families.sort((a, b) => a.family.localeCompare(b.family, 'en')), conflicts }
}

/**
 * Falls back to a cluster ID if the members have no certificate, or share it with a cluster in
 * another mode.
 */
const keyOf = (members: readonly Cluster[], all: readonly Cluster[]): string | undefined => {
  const [fingerprint] = members.flatMap(
    ({ certificateFingerprint }) => certificateFingerprint ?? [],
  )
  const isShared = all.some(
    (cluster) => cluster.certificateFingerprint === fingerprint && !members.includes(cluster),
  )
  if (fingerprint !== undefined && !isShared) return fingerprint.slice(0, 12)
  return members.map(({ clusterId }) => clusterId.replace('cluster-', '')).sort()[0]
}
