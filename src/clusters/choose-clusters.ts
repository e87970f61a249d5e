import { refusal } from '../common/errors.js'
import { ProblemError } from '../rotation/problem.js'
import {
  type Cluster,
  type ClusterRef,
  isDeleted,
  readClusterRef,
  refOf,
  showCluster,
  showClusterRef,
} from './cluster.js'
import { findCluster, gapsIn, lookForCluster } from './discovery/find-cluster.js'
import type { KnownCluster } from './inventory.js'
import { type Discovery, familyOf } from './lineage/family.js'
import { isDisproved, judgePair } from './lineage/verdict.js'

/** The clusters of a rotation that is about to start. */
export interface ChosenClusters {
  /** The named ones in their order, then the skipped clones. They have no accounts yet. */
  readonly clusters: readonly KnownCluster[]
  /** Those that AWS listed and that aren't skipped. */
  readonly listed: readonly Cluster[]
  readonly warnings: readonly string[]
}

/** Whether one of the values of `--skip` names this cluster or its Region. */
export const isSkipped = (cluster: Pick<ClusterRef, 'clusterId' | 'region'>, skip: readonly string[]): boolean =>
  skip.some((value) => value === cluster.region || readClusterRef(value)?.clusterId === cluster.clusterId)

/**
 * Finds the named clusters and their clones. A cluster that isn't usable, or whose Region didn't answer, is included:
 * the rotation refuses it unless it's skipped.
 * @throws {OperatorError} `CLUSTER_NOT_FOUND`, `AMBIGUOUS_CLUSTER`, and those of `checkClones`
 * @throws {ProblemError} `CLONE_NOT_LISTED`
 */
export const chooseClusters = (
  discovery: Discovery,
  named: readonly ClusterRef[],
  skip: readonly string[],
): ChosenClusters => {
  const isSilent = ({ region }: ClusterRef) => gapsIn(discovery, region).length > 0
  const clusters = named.map((ref) => {
    const standIn = isSkipped(ref, skip) || isSilent(ref) ? unseen(ref) : undefined
    return knownOf(lookForCluster(discovery, ref) ?? standIn ?? findCluster(discovery, ref))
  })
  const listed = named.flatMap((ref) => lookForCluster(discovery, ref) ?? []).filter((found) => !isSkipped(found, skip))
  checkClones(discovery, listed, 'refuse')

  const isNamed = ({ clusterId }: Pick<ClusterRef, 'clusterId'>) => named.some((ref) => ref.clusterId === clusterId)
  const clones = otherClones(discovery, named)
  const unlisted = clones.filter((clone) => !isSkipped(clone, skip)).map(knownOf)
  if (unlisted.length > 0) {
    const wheres = unlisted.map(({ clusterId, region, hsmIds }) => ({ clusterId, region, hsmIds }))
    throw new ProblemError({ code: 'CLONE_NOT_LISTED', clones: wheres })
  }
  const unseenClones = skip
    .flatMap((value) => readClusterRef(value) ?? [])
    .filter((ref) => !isNamed(ref) && isSilent(ref) && lookForCluster(discovery, ref) === undefined)
    .flatMap((ref) => unseen(ref) ?? [])
  return {
    clusters: [...clusters, ...[...clones, ...unseenClones].map(knownOf)],
    listed,
    warnings: gapsIn(discovery).map((gap) => `Can't check for more clones: ${gap}`),
  }
}

/**
 * Checks that the clusters are clones of the first one.
 * @param unverified what to do if AWS shows neither that they are, nor that they aren't
 * @returns warnings
 * @throws {OperatorError} exit 3: `NOT_A_CLONE`, `CLONE_NOT_VERIFIED`
 */
export const checkClones = (
  discovery: Discovery,
  [source, ...others]: readonly Cluster[],
  unverified: 'refuse' | 'warn',
): readonly string[] =>
  others.flatMap((other) => {
    if (source === undefined) return []
    const verdict = judgePair(discovery, source, other)
    if (verdict.verdict === 'clone' || verdict.verdict === 'probably-clone') return []
    const pair = `${showCluster(source)} and ${showCluster(other)}`
    const why = `lockstep clusters verify ${[source, other].map(refOf).map(showClusterRef).join(' ')}   see why`
    if (isDisproved(verdict)) throw refusal('NOT_A_CLONE', `${pair} aren't clones`, [why])
    if (unverified === 'refuse') throw refusal('CLONE_NOT_VERIFIED', `can't verify that ${pair} are clones`, [why])
    return [`Can't verify that ${pair} are clones: ${verdict.missing}`]
  })

/** The clones of these clusters that aren't among them. */
export const otherClones = (discovery: Discovery, named: readonly Pick<Cluster, 'clusterId'>[]): readonly Cluster[] => {
  const ids = named.map(({ clusterId }) => clusterId)
  const members = ids.flatMap((id) => familyOf(discovery, id)?.clusterIds ?? []).filter((id) => !ids.includes(id))
  return discovery.clusters.filter((cluster) => members.includes(cluster.clusterId) && !isDeleted(cluster))
}

type Seen = Pick<Cluster, 'clusterId' | 'region' | 'profile' | 'hsms'>

/** Without its Region, a cluster that AWS didn't list couldn't be found again. */
const unseen = ({ clusterId, region, profile }: ClusterRef): Seen | undefined =>
  region && { clusterId, region, profile: profile ?? null, hsms: [] }

const knownOf = ({ clusterId, region, profile, hsms }: Seen): KnownCluster => ({
  clusterId,
  region,
  profile,
  account: null,
  hsmIds: hsms.map(({ hsmId }) => hsmId),
})
