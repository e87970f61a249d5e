import { type OperatorError, refusal } from '../../common/errors.js'
import { cutShort, nearest } from '../../common/text.js'
import { type Cluster, type ClusterRef, matchesRef, refOf, showCluster, showClusterRef } from '../cluster.js'
import type { Discovery } from './discovery.js'
import { formatProblems, problemAdvice, unansweredIn } from './region-problems.js'

/** @throws {OperatorError} `CLUSTER_NOT_FOUND`, `AMBIGUOUS_CLUSTER` */
export const findCluster = (discovery: Discovery, ref: ClusterRef): Cluster => {
  const found = lookForCluster(discovery, ref)
  if (found === undefined) throw notFound(discovery, ref)
  return found
}

/** @throws {OperatorError} `AMBIGUOUS_CLUSTER` */
export const lookForCluster = (discovery: Discovery, ref: ClusterRef): Cluster | undefined => {
  const matches = discovery.clusters.filter((cluster) => matchesRef(cluster, ref))
  if (matches.length <= 1) return matches[0]
  throw refusal('AMBIGUOUS_CLUSTER', `${showClusterRef(ref)} exists in several Regions`, [
    `Name it with its Region: ${matches.map(showCluster).join(' or ')}.`,
  ])
}

const notFound = (discovery: Discovery, ref: ClusterRef): OperatorError => {
  const { clusters, asked } = discovery
  const ids = clusters.map(({ clusterId }) => clusterId)
  const [similarId] = nearest(ref.clusterId, ids, 1)
  const similar = clusters.find(({ clusterId }) => clusterId === similarId)
  const regions = [...new Set(asked.map(({ region }) => region))].sort()
  const problems = unansweredIn(discovery, ref.region)
  const isAsked = ref.region === undefined || regions.includes(ref.region)
  const message =
    problems.length === 0 && isAsked
      ? `AWS doesn't list ${showClusterRef(ref)} for these credentials`
      : `can't check whether ${showClusterRef(ref)} exists`
  return refusal('CLUSTER_NOT_FOUND', message, [
    ...(ref.region !== undefined && isAsked ? [] : [`Searched ${cutShort(regions)}.`]),
    ...formatProblems(problems),
    ...problemAdvice(problems),
    ...(similar === undefined ? [] : [`Did you mean ${showClusterRef(refOf(similar))}?`]),
    { text: 'See your clusters', command: 'lockstep clusters list' },
  ])
}
