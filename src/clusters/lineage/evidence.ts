import type { ClusterId } from '../../common/ids.js'
import type { Cluster } from '../cluster.js'
import { type BackupRecord, backupLookup, type Origin, originOf } from './backup.js'

/** 4: AWS shows it now. 3: it rests on a deleted cluster or an expired backup. 2: inferred. 0: unknown. */
export type Certainty = 0 | 2 | 3 | 4

/** Why two clusters are clones, or, if the kind starts with `different`, why they can't be. */
export interface CloneEvidence {
  /** Sorted. */
  readonly clusterIds: readonly [ClusterId, ClusterId]
  readonly certainty: Certainty
  readonly kind:
    | 'equal-cluster-certificate'
    | 'same-source-backup'
    | 'backup-lineage'
    | 'different-cluster-certificates'
    | 'different-modes'
  readonly detail: string
}

type Fact = Omit<CloneEvidence, 'clusterIds'>

export const pairsOf = <Item>(items: readonly Item[]): [Item, Item][] =>
  items.flatMap((a, index) => items.slice(index + 1).map((b): [Item, Item] => [a, b]))

/**
 * Everything that links two of the clusters directly, strongest first. Equal cluster certificates mean a shared backup
 * history. Sources: AWS CloudHSM User Guide on cloned clusters; KMS API, `CloudHsmClusterNotRelatedException`.
 */
export const cloneEvidence = (clusters: readonly Cluster[], records: readonly BackupRecord[]): CloneEvidence[] => {
  const lookup = backupLookup(records)
  const traced = clusters.map((cluster) => ({ ...cluster, origin: originOf(cluster, lookup) }))
  const isListed = (id: string | null) => clusters.some(({ clusterId }) => clusterId === id)
  return pairsOf(traced)
    .flatMap(([a, b]) =>
      [sameCertificate(a, b), sameBackup(a, b, isListed), parentAndChild(a, b), parentAndChild(b, a)].flatMap((fact) =>
        fact === null ? [] : [about(a, b, fact)],
      ),
    )
    .sort((a, b) => b.certainty - a.certainty)
}

/** What rules out that two clusters are clones. A missing certificate or mode rules out nothing. */
export const contradiction = (a: Cluster, b: Cluster): CloneEvidence | null => {
  const [first, second] = [a.certificateFingerprint, b.certificateFingerprint]
  if (first !== null && second !== null && first !== second) {
    const detail = `different cluster certificates (${shorten(first)} and ${shorten(second)})`
    return about(a, b, { certainty: 4, kind: 'different-cluster-certificates', detail })
  }
  if (a.mode === null || b.mode === null || a.mode === b.mode) return null
  // A backup can only be restored in its own mode.
  return about(a, b, { certainty: 4, kind: 'different-modes', detail: `different modes (${a.mode} and ${b.mode})` })
}

const about = ({ clusterId: a }: Cluster, { clusterId: b }: Cluster, fact: Fact): CloneEvidence => ({
  clusterIds: a < b ? [a, b] : [b, a],
  ...fact,
})

/** Long enough to compare by eye. */
const shorten = (sha256: string): string => sha256.slice(0, 12)

type Traced = Cluster & { readonly origin: Origin | null }

const sameCertificate = ({ certificateFingerprint: fingerprint }: Cluster, other: Cluster): Fact | null => {
  if (fingerprint === null || fingerprint !== other.certificateFingerprint) return null
  const detail = `same cluster certificate (SHA-256 ${shorten(fingerprint)})`
  return { certainty: 4, kind: 'equal-cluster-certificate', detail }
}

const sameBackup = (a: Traced, b: Traced, isListed: (clusterId: string | null) => boolean): Fact | null => {
  if (a.sourceBackupId !== null && a.sourceBackupId === b.sourceBackupId && a.region === b.region) {
    return { certainty: 4, kind: 'same-source-backup', detail: `both were created from ${a.sourceBackupId}` }
  }
  if (a.origin === null || b.origin === null) return null
  const { original, parentId } = a.origin
  if (original === b.origin.original) {
    const detail = `both were created from ${original} or a copy of it`
    return lineage(detail, isListed(parentId) ? 4 : 3, a.origin.cached || b.origin.cached)
  }
  if (parentId === null || parentId !== b.origin.parentId) return null
  return lineage(`they were created from different backups of ${parentId}`, 2, false)
}

const parentAndChild = (parent: Cluster, { clusterId, origin }: Traced): Fact | null =>
  origin?.parentId === parent.clusterId
    ? lineage(`${clusterId} was created from a backup of ${parent.clusterId}`, 4, origin.cached)
    : null

const lineage = (detail: string, certainty: Certainty, isCached: boolean): Fact =>
  isCached
    ? { certainty: 3, kind: 'backup-lineage', detail: `${detail} (seen by an earlier run)` }
    : { certainty, kind: 'backup-lineage', detail }
