import type { ClusterId } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'
import type { BackupRecord } from './backup.js'
import { type CloneEvidence, cloneEvidence, contradiction } from './evidence.js'

/** Clusters that are clones of each other, or one cluster without clones. */
export interface CloneFamily {
  /** A key for scripts. It's made from the cluster certificate, so it stays the same if a clone is added. */
  readonly family: string
  readonly clusterIds: readonly ClusterId[]
  readonly evidence: readonly CloneEvidence[]
}

/** Evidence that links two clusters, although certificates or modes rule that out. */
export interface CloneConflict {
  readonly clusterIds: readonly [ClusterId, ClusterId]
  readonly link: CloneEvidence
  readonly against: CloneEvidence
}

export interface CloneGroups {
  readonly families: readonly CloneFamily[]
  readonly conflicts: readonly CloneConflict[]
}

export const familyOf = ({ families }: CloneGroups, clusterId: ClusterId): CloneFamily | undefined =>
  families.find(({ clusterIds }) => clusterIds.includes(clusterId))

/** Joins clusters by the strongest evidence first. A link that would join two contradicting clusters is a conflict. */
export const groupClones = (clusters: readonly Cluster[], backups: readonly BackupRecord[]): CloneGroups => {
  const groups = new Map(clusters.map((cluster) => [cluster.clusterId, [cluster]]))
  const links: CloneEvidence[] = []
  const conflicts: CloneConflict[] = []
  for (const link of cloneEvidence(clusters, backups)) {
    const [left = [], right = []] = link.clusterIds.map((clusterId) => groups.get(clusterId))
    const [against] = left === right ? [] : left.flatMap((a) => right.flatMap((b) => contradiction(a, b) ?? []))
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

/** Falls back to a cluster ID if the members have no certificate, or share it with a cluster in another mode. */
const keyOf = (members: readonly Cluster[], all: readonly Cluster[]): string | undefined => {
  const [fingerprint] = members.flatMap(({ certificateFingerprint }) => certificateFingerprint ?? [])
  const isShared = all.some((cluster) => cluster.certificateFingerprint === fingerprint && !members.includes(cluster))
  if (fingerprint !== undefined && !isShared) return fingerprint.slice(0, 12)
  return members.map(({ clusterId }) => clusterId.replace('cluster-', '')).sort()[0]
}

export const formatConflict = ({ link, against }: CloneConflict): string =>
  `AWS's records conflict: ${link.detail}, but ${against.clusterIds.join(' and ')} have ${against.detail}`
