import { type Cluster, type ClusterRef, showCluster } from '../../clusters/cluster.js'
import { findCluster } from '../../clusters/discovery/find-cluster.js'
import { gapsIn } from '../../clusters/discovery/region-problems.js'
import { checkClones, otherClones } from '../../clusters/lineage/verdict.js'
import { chooseUtility } from '../../clusters/utility.js'
import { usageError } from '../../common/errors.js'
import type { FlagValues, SomeFlagValues } from '../options/flags.js'
import { requireFlag } from '../options/required.js'
import { parseClusterRef } from '../options/values.js'
import { discover } from './discovery-scope.js'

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
  const source = requireFlag(flags.source, '--source', '--source us-east-1/cluster-aaaaaaaaaaa')
  return parseClusterRefs([source, ...(flags.destination ?? [])])
}

/**
 * The named clusters as AWS lists them, in any state, for commands that don't rotate.
 * @throws {OperatorError} those of `namedClusters`, `findCluster`, `checkClones` and `chooseUtility`
 */
export const findClones = async (
  flags: FlagValues<'CLUSTERS' | 'AWS'>,
  { unverified }: { readonly unverified: 'refuse' | 'warn' },
) => {
  const named = namedClusters(flags)
  const discovery = await discover(flags, named)
  const clusters = named.map((ref) => findCluster(discovery, ref)) as [Cluster, ...Cluster[]]
  const warnings = [
    ...checkClones(discovery, clusters, unverified),
    ...gapsIn(discovery).map((gap) => `Can't check for more clones: ${gap}`),
    ...otherClones(discovery, clusters).map((clone) => `${showCluster(clone)} is also a clone, and isn't included.`),
  ]
  return { clusters, utility: chooseUtility(flags.utility, clusters).utility, warnings }
}
