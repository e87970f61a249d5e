import type { ClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import type { SomeFlagValues } from '../options/flags.js'
import { requireFlags } from '../options/required.js'
import { parseClusterRef } from '../options/values.js'

/** @throws {OperatorError} exit 2: `BAD_CLUSTER_REFERENCE`, `DUPLICATE_CLUSTER` */
export const parseClusterRefs = (texts: readonly string[]): readonly ClusterRef[] => {
  const refs = texts.map(parseClusterRef)
  const repeated = refs.find((ref, index) => refs.findIndex(({ clusterId }) => clusterId === ref.clusterId) < index)
  if (repeated === undefined) return refs
  throw usageError('DUPLICATE_CLUSTER', `${repeated.clusterId} is named twice`, ['Name each cluster once.'])
}

/**
 * The source, then the destinations.
 * @throws {OperatorError} exit 2: `FLAG_MISSING`, and those of `parseClusterRefs`
 */
export const namedClusters = (flags: SomeFlagValues<'source' | 'destination'>): readonly ClusterRef[] => {
  requireFlags(flags, 'source')
  return parseClusterRefs([flags.source, ...(flags.destination ?? [])])
}
