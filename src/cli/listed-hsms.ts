import { type Cluster, clusterFlags } from '../domain/cluster.js'
import type { UtilityConfig } from '../domain/config-files.js'
import { usageError } from '../domain/errors.js'
import type { Roster } from '../domain/roster.js'
import { scopeForClusters } from '../use-cases/scope-for-clusters.js'
import type { Wiring } from '../wiring.js'
import { discoveryScope } from './discovery-scope.js'
import { FAMILY_NAMES } from './families/family-arg.js'
import type { FlagValues } from './options/flags.js'
import { parseClusterRef } from './options/values.js'
import { findTarget, type RotationTarget } from './rotation-target.js'

type ListedFlagValues = FlagValues<'CLUSTERS' | 'AWS'>

/** HSMs to look at, and the configuration that reaches them. */
export type ListedHsms = UtilityConfig & {
  readonly roster: Roster
  readonly clusters: readonly Cluster[]
  /** The family that names them, where one does. */
  readonly family: string | null
  /** Words of a command that name them once more: the family, or the clusters. */
  readonly named: string
}

/**
 * The HSMs that the flags name.
 * @param family as it was given in the place of flags
 * @throws {OperatorError} `FLAG_MISSING` (exit 2), those of loading a configuration, and those of finding clusters
 */
export const listedHsms = async (
  flags: ListedFlagValues,
  family: string | undefined,
  wiring: Wiring,
  warn: (text: string) => void,
): Promise<ListedHsms> => {
  const { source } = flags
  if (source === undefined) {
    throw usageError('FLAG_MISSING', 'which HSMs is not said', [FAMILY_NAMES, '--source CLUSTER --destination CLUSTER'])
  }
  const found = await findTarget(await clustersNamed(source, flags, wiring), wiring)
  for (const warning of found.warnings) warn(warning)
  const { chosen, config } = found
  const clusters = [chosen.source, ...chosen.destinations]
  return { ...config, roster: chosen.roster, clusters, family: family ?? null, named: family ?? clusterFlags(clusters) }
}

/** Nothing is written there, so that nobody has to prove that they are clones. */
const clustersNamed = async (source: string, flags: ListedFlagValues, wiring: Wiring): Promise<RotationTarget> => {
  const request = {
    source: parseClusterRef(source),
    destinations: (flags.destination ?? []).map(parseClusterRef),
    leaveOut: [],
    waiveCloneProof: true,
    requireFamilyNamed: false,
  }
  return {
    request,
    leavingOut: { reason: null, isForHsms: false, planned: [] },
    users: [],
    scope: scopeForClusters(await discoveryScope(flags, wiring), [request.source, ...request.destinations]),
    utility: flags.utility,
  }
}
