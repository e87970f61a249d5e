import { type Aws, findAccount } from '../aws.js'
import { type ChosenClusters, chooseClusters, isSkipped } from '../choose-clusters.js'
import type { ClusterRef } from '../cluster.js'
import type { KnownCluster } from '../inventory.js'
import { discoverClusters } from './discover-clusters.js'
import type { Discovery } from './discovery.js'
import type { BackupRecordCache } from './ports.js'
import { scopeForClusters } from './scope.js'

/** How much longer than the Regions of the named clusters the others may take. They could only show more clones. */
const GRACE_MS = 3_000

/**
 * Asks AWS for the clusters of a new rotation. It doesn't ask a Region whose named clusters are all skipped.
 * @throws {OperatorError} those of `discoverClusters` and `chooseClusters`
 */
export const discoverFamily = async (
  aws: Aws,
  cache: BackupRecordCache,
  named: readonly ClusterRef[],
  skip: readonly string[],
): Promise<ChosenClusters & { readonly discovery: Discovery }> => {
  const wanted = named.filter((ref) => !isSkipped(ref, skip))
  const needed = wanted.flatMap(({ region }) => region ?? [])
  const without = named.flatMap(({ region }) => region ?? []).filter((region) => !needed.includes(region))
  const urgency = needed.length === wanted.length && { needed: { regions: needed, graceMs: GRACE_MS } }
  const scope = { ...scopeForClusters(aws.scope, named), without, ...urgency }

  const discovery = await discoverClusters({ api: aws.api, cache }, scope)
  const chosen = chooseClusters(discovery, named, skip)
  const withAccount = async (known: KnownCluster): Promise<KnownCluster> => {
    const listed = discovery.clusters.find(({ clusterId }) => clusterId === known.clusterId)
    return { ...known, account: listed === undefined ? null : await findAccount(aws, listed) }
  }
  return { ...chosen, clusters: await Promise.all(chosen.clusters.map(withAccount)), discovery }
}
