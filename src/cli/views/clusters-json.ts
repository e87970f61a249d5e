import type { CloneVerdict } from '../../clusters/clone-verdict.js'
import type { CloneEvidence, CloneGroups } from '../../clusters/lineage/group.js'
import type { ListedBackup } from '../../clusters/old-backups.js'
import type { CloneFact, DiscoveryProblem } from '../../common/problems/clusters.js'
import { wordsOfFailure } from '../catalog/aws-failures.js'
import { formatFlags } from '../catalog/command-words.js'
import { formatCloneFact, formatDoubt } from '../catalog/lineage.js'

// The JSON of the `clusters` commands has sentences where the results have facts.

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

/** Returns the verdict of `clusters verify`. */
export const verdictJson = (verdict: CloneVerdict) => ({
  ...verdict,
  evidence: verdict.evidence.map(evidenceJson),
  doubts: verdict.doubts.map(formatDoubt),
})

/** Returns the `problems` of a discovery. */
export const problemsJson = (problems: readonly DiscoveryProblem[]) =>
  problems.map(({ failure, ...request }) => {
    const [error, ...advice] = wordsOfFailure(failure)
    return { ...request, kind: failure.kind, error, ...(advice.length > 0 && { advice }) }
  })

/** Returns one entry of `clusters backups`. */
export const backupJson = (backup: ListedBackup) => {
  const { profile, roleArn, isSpare, ...shown } = backup
  return { ...shown, deleteCommand: isSpare ? formatDeleteCommand(backup) : null }
}

/** Returns the command of the AWS CLI that deletes a backup. */
export const formatDeleteCommand = ({
  backupId,
  region,
  account,
  profile,
  roleArn,
}: ListedBackup): string => {
  const command = `aws cloudhsmv2 delete-backup ${formatFlags({ region, 'backup-id': backupId, profile })}`
  // The AWS CLI has no flag that assumes a role.
  return roleArn === null ? command : `${command}   # in account ${account}`
}
