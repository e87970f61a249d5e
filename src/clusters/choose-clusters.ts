import { LockstepError, tryOrNull } from '../common/errors.js'
import type { ClustersNotice } from '../common/problems/clusters.js'
import { checkClones, otherClones } from './clone-verdict.js'
import {
  type Cluster,
  type ClusterRef,
  type KnownCluster,
  namedRegions,
  readClusterRef,
} from './cluster.js'
import { discoverNeededFirst } from './discovery/discover-clusters.js'
import { type Discovery, findCluster, lookForCluster } from './discovery/discovery.js'
import type { DiscoveryScope } from './discovery/ports.js'
import { gapNotices, unansweredIn } from './discovery/region-problems.js'
import { scopeForClusters } from './discovery/scope.js'
import { originNotices } from './discovery/unseen-origins.js'
import { type Aws, findAccount } from './open-aws.js'

/** The clusters of a rotation that is about to start. */
interface ChosenClusters {
  /** The named ones in their order, then their other clones. */
  readonly clusters: readonly KnownCluster[]
  /** The named ones that AWS listed and that aren't skipped. */
  readonly listed: readonly Cluster[]
  readonly discovery: Discovery
}

/** Whether a value of `skip` names this cluster or its Region. */
export const isSkipped = (
  cluster: Pick<ClusterRef, 'clusterId' | 'region'>,
  skip: readonly string[],
): boolean =>
  skip.some(
    (value) =>
      value === cluster.region || (readClusterRef(value)?.clusterId ?? value) === cluster.clusterId,
  )

/**
 * How much longer than the Regions of the named clusters the others may take. They could only show
 * more clones, or a cluster with the same addresses.
 */
export const GRACE_MS = 3_000

/** Keeps a search from waiting long for other Regions, if those of these clusters are known. */
export const urgencyFor = (clusters: readonly ClusterRef[]): Pick<DiscoveryScope, 'needed'> => {
  const regions = namedRegions(clusters)
  return regions.length === clusters.length ? { needed: { regions, graceMs: GRACE_MS } } : {}
}

/**
 * Asks AWS for the clusters of a new rotation. It doesn't ask a Region whose named clusters are all
 * skipped. If the named Regions leave no doubt, it returns while the others are still searched.
 * `searched` then has the warnings of the whole search, or rejects with what that has found.
 * @throws {LockstepError} `CLONE_NOT_LISTED`, and those of `discoverClusters`, `findCluster` and
 *   `checkClones`
 */
export const discoverFamily = async (
  aws: Aws,
  named: readonly ClusterRef[],
  skip: readonly string[],
): Promise<ChosenClusters & { readonly searched: Promise<readonly ClustersNotice[]> }> => {
  const wanted = named.filter((ref) => !isSkipped(ref, skip))
  const needed = namedRegions(wanted)
  const without = namedRegions(named).filter((region) => !needed.includes(region))
  const scope = { ...scopeForClusters(aws.scope, named), without, ...urgencyFor(wanted) }

  const { first, whole } = await discoverNeededFirst(aws.api, scope)
  const final = whole.then((discovery) => {
    // An unrelated cluster elsewhere may have the same addresses. The needed Regions are listed again.
    aws.onListed?.(discovery.clusters.filter(({ region }) => !needed.includes(region)))
    return chooseClusters(discovery, named, skip)
  })
  const searched = final.then(warningsOf)
  // The caller waits for it later.
  searched.catch(() => undefined)
  // A clone that is skipped belongs to the rotation, and may be in any Region.
  const isEnough = skip.length === 0 && first.problems.length === 0
  const early = isEnough ? tryOrNull(() => chooseClusters(first, named, skip)) : null
  const chosen = early ?? (await final)

  const withAccount = async (known: KnownCluster): Promise<KnownCluster> => {
    const listed = chosen.discovery.clusters.find(({ clusterId }) => clusterId === known.clusterId)
    return { ...known, account: listed === undefined ? null : await findAccount(aws, listed) }
  }
  return { ...chosen, clusters: await Promise.all(chosen.clusters.map(withAccount)), searched }
}

const warningsOf = ({ discovery, clusters }: ChosenClusters): readonly ClustersNotice[] => {
  const { searchedOnly: regions } = discovery
  const gaps = [...originNotices(discovery, clusters), ...gapNotices(discovery)]
  return regions === undefined ? gaps : [...gaps, { code: 'SEARCH_NARROWED', regions }]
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
    .map((ref) => lookForCluster(discovery, ref))
    .filter((found) => found !== undefined)
    .filter((found) => !isSkipped(found, skip))
  checkClones(discovery, listed, 'refuse')

  const clones = otherClones(discovery, named)
  const forgotten = clones
    .filter((clone) => !isSkipped(clone, skip))
    .map(knownOf)
    .map(({ clusterId, region, hsmIds }) => ({ clusterId, region, hsmIds }))
  if (forgotten.length > 0) throw new LockstepError({ code: 'CLONE_NOT_LISTED', clones: forgotten })

  const unansweredClones = skip
    .map(readClusterRef)
    .filter((ref) => ref !== null)
    .filter((ref) => !named.some(({ clusterId }) => clusterId === ref.clusterId))
    .filter((ref) => isUnanswered(ref) && lookForCluster(discovery, ref) === undefined)
    .map(placeholderFor)
    .filter((clone) => clone !== undefined)
  return {
    clusters: [...clusters, ...clones, ...unansweredClones].map(knownOf),
    listed,
    discovery,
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
