import type { RegionName } from '../../common/ids.js'
import type { ClusterRef } from '../cluster.js'
import type { DiscoveryScope, DiscoveryTarget, Place } from './ports.js'

/**
 * Every Region of `scope` through every identity of it, each once. Targets replace the default provider chain, which
 * is asked beside them only where a profile or a role is given, or a target names neither.
 * @param allRegions what "every Region" means
 */
export const placesOf = (scope: DiscoveryScope, allRegions: readonly RegionName[]): Place[] => {
  const targets = [...flagTargets(scope), ...scope.targets]
  const places = targets.flatMap(({ profile, regions, roleArn, externalId }) => {
    const named = [regions, scope.regions].find((list) => list.length > 0)
    const identity = { profile, ...(roleArn && { roleArn }), ...(externalId && { externalId }) }
    return (named ?? allRegions).map((region): Place => ({ region, ...identity, named: named !== undefined }))
  })
  const byKey = new Map<string, Place>()
  for (const place of places) {
    const key = JSON.stringify([place.region, place.profile, place.roleArn ?? null, place.externalId ?? null])
    if (byKey.get(key)?.named !== true) byKey.set(key, place)
  }
  return [...byKey.values()]
}

const flagTargets = ({ profiles, roleArn, targets }: DiscoveryScope): DiscoveryTarget[] => {
  if (profiles.length === 0 && roleArn === undefined && targets.length > 0) return []
  const through = profiles.length === 0 ? [null] : profiles
  return through.map((profile) => ({ profile, regions: [], ...(roleArn && { roleArn }) }))
}

/**
 * `scope`, widened so that every cluster of `refs` is looked for where its reference says: a profile or Region named
 * in a reference is asked although no flag names it.
 */
export const scopeForClusters = (scope: DiscoveryScope, refs: readonly ClusterRef[]): DiscoveryScope => {
  const regions =
    scope.regions.length === 0 ? [] : unique([...scope.regions, ...refs.flatMap(({ region }) => region ?? [])])
  const profiles = unique([...scope.profiles, ...refs.flatMap(({ profile }) => profile ?? [])])
  const implicitDefault = scope.profiles.length === 0 && scope.targets.length === 0 && profiles.length > 0
  const needsDefault = implicitDefault && refs.some(({ profile }) => profile === undefined)
  // an empty list of profiles means the default chain; once one is named, the chain has to be named as well
  const chain = { profile: null, regions: [], ...(scope.roleArn && { roleArn: scope.roleArn }) }
  return { ...scope, regions, profiles, targets: needsDefault ? [...scope.targets, chain] : scope.targets }
}

const unique = <T>(values: readonly T[]): T[] => [...new Set(values)]
