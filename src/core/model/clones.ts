import { distinctBy } from '../collections.js'
import { LockstepError, Message } from '../errors/errors.js'
import { LockstepCommand } from '../steps/command.js'
import { type Cluster, formatCluster } from './cluster.js'

/**
 * Checks that the clusters can be clones of each other. It compares their certificates and FIPS
 * modes, as far as those are known.
 * @throws {LockstepError} `NOT_A_CLONE`
 */
export function requireClones(clusters: readonly Cluster[]): void {
  requireSame(clusters, 'certificateFingerprint', 'cluster certificates')
  // A backup can be restored only in its own mode.
  requireSame(clusters, 'mode', 'FIPS modes')
}

function requireSame(clusters: readonly Cluster[], field: keyof Cluster, plural: string): void {
  const comparable = clusters.filter((cluster) => cluster[field] !== null)
  const [first, second] = distinctBy(comparable, (cluster) => cluster[field])
  if (first === undefined || second === undefined) return
  throw new LockstepError(
    'NOT_A_CLONE',
    new Message(
      `${formatCluster(first)} and ${formatCluster(second)} aren't clones`,
      `They have different ${plural}.`,
    ),
    {
      instruction: 'See which clusters are clones:',
      command: new LockstepCommand('clusters list'),
    },
  )
}
