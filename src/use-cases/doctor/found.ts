import type { Discovery } from '../../domain/clone-family.js'
import type { Cluster, ClusterRef } from '../../domain/cluster.js'
import { mergedRoster } from '../../domain/merged-roster.js'
import type { Roster } from '../../domain/roster.js'
import { chooseUtility, type UtilityName } from '../../domain/utility/utility.js'
import { lookForCluster } from '../find-cluster.js'
import { scopeForClusters } from '../scope-for-clusters.js'
import type { Host, Job } from './host.js'

/** What AWS says of the clusters of a job; several checks need it, and it is asked for once. */
export interface Found {
  /** Those that the job names. */
  readonly refs: readonly ClusterRef[]
  /** Null where no cluster and no Region is named, and where AWS did not answer. */
  readonly discovery: Discovery | null
  /** Why AWS did not answer; null where it did, or was not asked. */
  readonly trouble: unknown
  /** Those of `refs` that AWS lists. */
  readonly clusters: readonly Cluster[]
  /** Null where the one that is asked for does not work with these clusters: `utilityTrouble` says why. */
  readonly utility: UtilityName | null
  readonly utilityTrouble: unknown
  /** HSMs as AWS reports them. */
  readonly roster: Roster
  /** Why there is no roster of what AWS reports. */
  readonly rosterTrouble: unknown
}

/** Asks AWS in the Regions of the clusters alone. Never fails: what went wrong is part of the answer. */
export const findClusters = async (job: Job, { source }: Host): Promise<Found> => {
  const refs = job.clusters
  const [discovery, trouble] = await ask(job, refs, source)
  const clusters = refs.flatMap((ref) => attempt(() => (discovery && lookForCluster(discovery, ref)) ?? [], []).value)
  const utility = attempt(() => utilityFor(job, clusters), null)
  const [first, ...others] = clusters
  const reported = attempt(
    () => (first === undefined ? null : mergedRoster({ source: first, destinations: others }).roster),
    null,
  )
  return {
    ...{ refs, discovery, trouble, clusters },
    ...{ utility: utility.value, utilityTrouble: utility.error },
    roster: reported.value ?? [],
    rosterTrouble: reported.error,
  }
}

const ask = async (
  { scope }: Job,
  refs: readonly ClusterRef[],
  source: Host['source'],
): Promise<[discovery: Discovery | null, trouble: unknown]> => {
  if (refs.length === 0 && scope.regions.length === 0) return [null, null]
  const own = refs.flatMap(({ region }) => region ?? [])
  const areKnown = scope.regions.length === 0 && own.length === refs.length
  const regions = areKnown ? [...new Set(own)] : scope.regions
  return source.discover(scopeForClusters({ ...scope, regions }, refs)).then(
    (discovery) => [discovery, null],
    (error: unknown) => [null, error],
  )
}

/** What the clusters need; cloudhsm-cli if none is known. */
const utilityFor = (job: Job, clusters: readonly Cluster[]): UtilityName => {
  if (clusters.length > 0) return chooseUtility(job.utility, clusters).utility
  return job.utility === 'auto' ? 'cloudhsm-cli' : job.utility
}

const attempt = <T>(work: () => T, otherwise: T): { readonly value: T; readonly error: unknown } => {
  try {
    return { value: work(), error: null }
  } catch (error) {
    return { value: otherwise, error }
  }
}
