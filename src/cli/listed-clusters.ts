import type { ClusterRef } from '../domain/cluster.js'
import { usageError } from '../domain/errors.js'
import { checkClusterRefs } from '../use-cases/choose-clusters.js'
import { flagsOf } from './options/flags.js'
import { parseClusterRef } from './options/values.js'

/** Of commands that take a configuration which may have no map. */
export const listedClusterFlags = flagsOf('source', 'destination')

/**
 * The clusters that `listedClusterFlags` name, the source first.
 * @throws {OperatorError} exit 2: `BAD_CLUSTER_REFERENCE`, `FLAG_MISSING`, and those of `checkClusterRefs`
 */
export const listedClusterRefs = (flags: {
  readonly source: string | undefined
  readonly destination: readonly string[] | undefined
}): readonly ClusterRef[] => {
  const destinations = (flags.destination ?? []).map(parseClusterRef)
  if (flags.source === undefined) {
    if (destinations.length === 0) return []
    throw usageError('FLAG_MISSING', '--source is missing: --destination names the clusters beside it')
  }
  const source = parseClusterRef(flags.source)
  checkClusterRefs({ source, destinations, leaveOut: [] })
  return [source, ...destinations]
}
