import { LockstepCommand } from '../advice/command.js'
import { LockstepError, Message } from '../common/errors.js'
import { distinctBy } from '../common/maps.js'
import { type Cluster, formatCluster } from './cluster.js'

/**
 * Checks that no two clusters have different cluster certificates. A missing certificate proves
 * nothing.
 * @throws {LockstepError} `NOT_A_CLONE`
 */
export function requireClones(clusters: readonly Cluster[]): void {
  const certified = clusters.filter((cluster) => cluster.certificateFingerprint !== null)
  const [first, second] = distinctBy(certified, (cluster) => cluster.certificateFingerprint)
  if (first === undefined || second === undefined) return
  throw new LockstepError(
    'NOT_A_CLONE',
    new Message(
      `${formatCluster(first)} and ${formatCluster(second)} aren't clones`,
      'They have different cluster certificates.',
    ),
    {
      instruction: 'See which clusters are clones:',
      command: new LockstepCommand('clusters list'),
    },
  )
}
