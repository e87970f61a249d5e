import type { CloneEvidence, CloneGroups } from '../../clusters/lineage/group.js'
import type { CloneFact, DiscoveryProblem } from '../../common/problems/clusters.js'
import { wordsOfFailure } from '../catalog/aws-failures.js'
import { formatCloneFact } from '../catalog/lineage.js'

// The JSON of `clusters list` has sentences where the results have facts.

const EVIDENCE_KINDS: Readonly<Record<CloneFact['reason'], string>> = {
  'same-certificate': 'equal-cluster-certificate',
  'same-backup': 'same-source-backup',
  'same-original': 'backup-lineage',
  'same-parent': 'backup-lineage',
  'parent-and-child': 'backup-lineage',
  'different-certificates': 'different-cluster-certificates',
  'different-modes': 'different-modes',
}

const evidenceJson = ({ clusterIds, certainty, fact }: CloneEvidence) => ({
  clusterIds,
  certainty,
  kind: EVIDENCE_KINDS[fact.reason],
  detail: formatCloneFact(fact),
})

/** Returns `families` and `conflicts`. */
export const groupsJson = ({ families, conflicts }: CloneGroups) => ({
  families: families.map((family) => ({ ...family, evidence: family.evidence.map(evidenceJson) })),
  conflicts: conflicts.map(({ clusterIds, link, against }) => ({
    clusterIds,
    link: evidenceJson(link),
    against: evidenceJson(against),
  })),
})

/** Returns the `problems` of a discovery. */
export const problemsJson = (problems: readonly DiscoveryProblem[]) =>
  problems.map(({ failure, ...request }) => {
    const [error, ...advice] = wordsOfFailure(failure)
    return { ...request, kind: failure.kind, error, ...(advice.length > 0 && { advice }) }
  })
