import type { ClustersNotice } from '../common/problems/clusters.js'
import { checkClones, otherClones } from './clone-verdict.js'
import { type Cluster, type ClusterRef, type KnownCluster, readClusterRef } from './cluster.js'
import { discoverClusters } from './discovery/discover-clusters.js'
import { type Discovery, findCluster, lookForCluster } from './discovery/discovery.js'
import type { DiscoveryScope } from './discovery/ports.js'
import { gapNotices, unansweredIn } from './discovery/region-problems.js'
import { scopeForClusters } from './discovery/scope.js'
import { type Aws, findAccount } from './open-aws.js'

/** The clusters of a rotation that is about to start. */
interface ChosenClusters {
  /** The named ones in their order, then their other clones. */
  readonly clusters: readonly KnownCluster[]
  /** The named ones that AWS listed and that aren't skipped. */
  readonly listed: readonly Cluster[]
  /** Clones that are neither named nor skipped. */
  readonly forgotten: readonly KnownCluster[]
  readonly warnings: readonly ClustersNotice[]
}

/** Whether a value of `skip` names this cluster or its Region. */
export const isSkipped = (
  cluster: Pick<ClusterRef, 'clusterId' | 'region'>,
  skip: readonly string[],
): boolean =>
  skip.some(
    (value) => value === cluster.region || readClusterRef(value)?.clusterId === cluster.clusterId,
  )

/**
 * How much longer than the Regions of the named clusters the others may take. They could only show
 * more clones.
 */
const GRACE_MS = 3_000

/** Keeps a search from waiting long for other Regions, if those of these clusters are known. */
export const urgencyFor = (clusters: readonly ClusterRef[]): Pick<DiscoveryScope, 'needed'> => {
  const regions = clusters.flatMap(({ region }) => region ?? [])
  return regions.length === clusters.length ? { needed: { regions, graceMs: GRACE_MS } } : {}
}

/**
 * Asks AWS for the clusters of a new rotation. It doesn't ask a Region whose named clusters are all
 * skipped.
 * @throws {LockstepError} those of `discoverClusters`, `findCluster` and `checkClones`
 */
export const discoverFamily = async (
  aws: Aws,
  named: readonly ClusterRef[],
  skip: readonly string[],
): Promise<ChosenClusters & { readonly discovery: Discovery }> => {
  const wanted = named.filter((ref) => !isSkipped(ref, skip))
  const needed = wanted.flatMap(({ region }) => region ?? [])
  const without = named
    .flatMap(({ region }) => region ?? [])
    .filter((region) => !needed.includes(region))
  const scope = { ...scopeForClusters(aws.scope, named), without, ...urgencyFor(wanted) }

  const discovery = await discoverClusters(aws.api, scope)
  const chosen = chooseClusters(discovery, named, skip)
  const withAccount = async (known: KnownCluster): Promise<KnownCluster> => {
    const listed = discovery.clusters.find(({ clusterId }) => clusterId === known.clusterId)
    return { ...known, account: listed === undefined ? null : await findAccount(aws, listed) }
  }
  return { ...chosen, clusters: await Promise.all(chosen.clusters.map(withAccount)), discovery }
}

/**
 * Finds the named clusters and their clones. A cluster that isn't usable, or whose Region didn't
 * answer, is included: the rotation refuses it unless it's skipped.
 */
const chooseClusters = (
  discovery: Discovery,
  named: readonly ClusterRef[],
  skip: readonly string[],
): ChosenClusters => {
  const isUnanswered = ({ region }: ClusterRef) => unansweredIn(discovery, region).length > 0
  const clusters = named.map((ref) => {
    const placeholder = isSkipped(ref, skip) || isUnanswered(ref) ? placeholderFor(ref) : undefined
    return lookForCluster(discovery, ref) ?? placeholder ?? findCluster(discovery, ref)
  })
  const listed = named
    .flatMap((ref) => lookForCluster(discovery, ref) ?? [])
    .filter((found) => !isSkipped(found, skip))
  checkClones(discovery, listed, 'refuse')

  const clones = otherClones(discovery, named)
  const unansweredClones = skip
    .flatMap((value) => readClusterRef(value) ?? [])
    .filter((ref) => !named.some(({ clusterId }) => clusterId === ref.clusterId))
    .filter((ref) => isUnanswered(ref) && lookForCluster(discovery, ref) === undefined)
    .flatMap((ref) => placeholderFor(ref) ?? [])
  const warnings = gapNotices(discovery)
  if (discovery.searchedOnly !== undefined)
    warnings.push({ code: 'SEARCH_NARROWED', regions: discovery.searchedOnly })
  return {
    clusters: [...clusters, ...clones, ...unansweredClones].map(knownOf),
    listed,
    forgotten: clones.filter((clone) => !isSkipped(clone, skip)).map(knownOf),
    warnings,
  }
}

type Placeholder = Pick<Cluster, 'clusterId' | 'region' | 'profile' | 'hsms'>

/** For a cluster that AWS didn't list. It needs a Region, or it couldn't be found again. */
const placeholderFor = ({ clusterId, region, profile }: ClusterRef): Placeholder | undefined =>
  region && { clusterId, region, profile: profile ?? null, hsms: [] }

const knownOf = ({ clusterId, region, profile, hsms }: Placeholder): KnownCluster => ({
  clusterId,
  region,
  profile,
  account: null,
  hsmIds: hsms.map(({ hsmId }) => hsmId),
})
