import type { CloneDoubt, CloneFact } from '../../common/problems/clusters.js'
import { formatProblems } from './regions.js'

/** Long enough to compare by eye. */
const shorten = (sha256: string): string => sha256.slice(0, 12)

/** Says why two clusters are clones, or why they can't be. */
export const formatCloneFact = (fact: CloneFact): string => {
  switch (fact.reason) {
    case 'same-certificate':
      return `same cluster certificate (SHA-256 ${shorten(fact.fingerprint)})`
    case 'same-backup':
      return `both were created from ${fact.backupId}`
    case 'same-original':
      return `both were created from ${fact.backup} or a copy of it`
    case 'same-parent':
      return `they were created from different backups of ${fact.parentId}`
    case 'parent-and-child':
      return `${fact.childId} was created from a backup of ${fact.parentId}`
    case 'different-certificates':
      return `different cluster certificates (${fact.fingerprints.map(shorten).join(' and ')})`
    case 'different-modes':
      return `different modes (${fact.modes.join(' and ')})`
  }
}

/** Says why a verdict about two clusters isn't certain. */
export const formatDoubt = (doubt: CloneDoubt): string => {
  switch (doubt.reason) {
    case 'conflict': {
      const { link, against } = doubt
      const pair = against.clusterIds.join(' and ')
      return `AWS's records conflict: ${formatCloneFact(link.fact)}, but ${pair} have ${formatCloneFact(against.fact)}`
    }
    case 'no-certificate':
      return `${doubt.clusterId} has no readable cluster certificate`
    case 'no-backups':
      return 'neither cluster was created from a backup'
    case 'parent-not-listed':
      return `${doubt.clusterId} was created from a backup of ${doubt.parentId}, which AWS didn't list`
    case 'backup-not-listed':
      return `${doubt.clusterId} was created from ${doubt.backup}, which AWS didn't list`
    case 'unanswered':
      return formatProblems(doubt.problems).join('; ')
  }
}
