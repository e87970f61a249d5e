import { chooseUtility, type UtilityName } from '../clusters/choose-utility.js'
import { activeHsms, type Cluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { Operator } from '../common/operator.js'
import { chooseClusters, type NamedClusters } from '../family/choose-clusters.js'
import type { OpenFamily } from '../family/family.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import { openClient } from '../hsm/open-client.js'
import { type Target, targetsOf } from '../hsm/target.js'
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
  /** They are in the order of the merged config, so with CMU an index is a server ID. */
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
  const inactive = clusters.flatMap(({ region, hsms }) =>
    hsms
      .filter(({ hsmId, state }) => state !== 'ACTIVE' && !skip.includes(hsmId))
      .map(
        ({ hsmId, state }) =>
          new LockstepError('CLUSTER_UNUSABLE', `${hsmId} (${region}) is ${state}`),
      ),
  )
  return { family, aws, operator, client, clusters, targets, inactive }
}

/** Returns the targets for the HSMs of a cluster that are ACTIVE and not skipped. */
export function activeTargets(
  utility: UtilityName,
  cluster: Cluster,
  skip: readonly string[] = [],
): readonly Target[] {
  const { clusterId, region, leavingHsmIds = [] } = cluster
  const hsms = activeHsms(cluster).filter(({ hsmId }) => !skip.includes(hsmId))
  const others = cluster.hsms
    .map(({ hsmId }) => hsmId)
    .filter((id) => !hsms.some(({ hsmId }) => hsmId === id))
  return targetsOf(utility, { clusterId, region, hsms, ignored: [...others, ...leavingHsmIds] })
}
