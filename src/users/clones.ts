import { inactiveError, inactiveHsms } from '../clusters/active.js'
import { chooseUtility } from '../clusters/choose-utility.js'
import type { Cluster } from '../clusters/cluster.js'
import type { LockstepError } from '../common/errors.js'
import type { Operator } from '../common/operator.js'
import { chooseClusters, type NamedClusters } from '../family/choose-clusters.js'
import type { OpenFamily } from '../family/family.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import { openClient } from '../hsm/open-client.js'
import { activeTargets, type Target } from '../hsm/target.js'
import type { Transcript } from '../hsm/transcript.js'

/** The clusters that a `users` command works on, with the utility that reaches them. */
export interface Clones {
  /** It's null if flags have named the clusters. */
  readonly family: OpenFamily | null
  readonly aws: OpenFamily['aws']
  readonly operator: Operator
  readonly client: HsmClient
  /** These have HSMs, and the source comes first. */
  readonly clusters: readonly [Cluster, ...Cluster[]]
  readonly targets: readonly Target[]
  /** There is an error for each HSM that is neither ACTIVE nor skipped. No target has it. */
  readonly inactive: readonly LockstepError[]
}

/**
 * Finds a family's clusters, or the named ones, and opens their utility. It connects to no HSM.
 * @throws {LockstepError} as `chooseClusters` does
 */
export async function openClones(
  from: OpenFamily | NamedClusters,
  {
    skip = [],
    transcript,
  }: { skip?: readonly string[] | undefined; transcript?: Transcript | undefined } = {},
): Promise<Clones> {
  const { aws, operator } = from
  const family = 'settings' in from ? from : null
  const { clusters, listed } = await chooseClusters(from, skip)
  const client = family
    ? await family.openClient(clusters)
    : await openClient({
        utility: chooseUtility(undefined, clusters),
        operator,
        listed: () => listed,
        transcript,
      })
  const targets = clusters.flatMap((cluster) => activeTargets(client.utility, cluster, skip))
  const inactive = clusters.flatMap((cluster) =>
    inactiveHsms(cluster, skip).map((hsm) => inactiveError(cluster, hsm)),
  )
  return { family, aws, operator, client, clusters, targets, inactive }
}
