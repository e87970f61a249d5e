import type { Identity } from '../../aws/access.js'
import { regionsToSearch } from '../../aws/regions.js'
import type { RegionName } from '../../common/ids.js'
import { type ClusterRef, namedRegions } from '../cluster.js'
import type { DiscoveryScope, DiscoveryTarget, Place } from './ports.js'

/**
 * Each Region of the scope with each of its identities, once.
 * @param allRegions the Regions to search if the scope names none
 */
export const placesOf = (scope: DiscoveryScope, allRegions: readonly RegionName[]): Place[] => {
  const places = new Map<string, Place>()
  for (const { regions, ...identity } of targetsOf(scope)) {
    const listed = [regions, scope.regions].find((list) => list.length > 0)
    for (const region of listed ?? allRegions) {
      const named = listed !== undefined || scope.clusterRegions?.includes(region) === true
      const key = `${region} ${identityKey(identity)}`
      if (places.get(key)?.named !== true) places.set(key, { region, ...identity, named })
    }
  }
  return [...places.values()]
}

/** The profiles and roles of the scope, each once. */
export const identitiesIn = (scope: DiscoveryScope): Identity[] => {
  const identities = targetsOf(scope).map(
    ({ regions: _, ...identity }) => [identityKey(identity), identity] as const,
  )
  return [...new Map(identities).values()]
}

/** The Regions to search if the scope names none. */
export const allRegionsFor = (scope: DiscoveryScope): Promise<RegionName[]> =>
  regionsToSearch(scope.clusterRegions ?? [], identitiesIn(scope))

/** Adds the Regions and profiles that these clusters name. */
export const scopeForClusters = (
  scope: DiscoveryScope,
  refs: readonly ClusterRef[],
): DiscoveryScope => {
  const clusterRegions = unique(namedRegions(refs))
  const regions = scope.regions.length === 0 ? [] : unique([...scope.regions, ...clusterRegions])
  const profiles = unique([...scope.profiles, ...refs.flatMap(({ profile }) => profile ?? [])])
  // Only an empty list of profiles implies the default credentials.
  const losesDefault =
    scope.profiles.length === 0 && scope.targets.length === 0 && profiles.length > 0
  const needsDefault = losesDefault && refs.some(({ profile }) => profile === undefined)
  const targets = needsDefault ? [targetOf(scope, null)] : scope.targets
  return { ...scope, regions, clusterRegions, profiles, targets }
}

/** Targets replace the default credentials, unless the scope's role needs them. */
const targetsOf = (scope: DiscoveryScope): readonly DiscoveryTarget[] => {
  const { profiles, roleArn, targets } = scope
  const usesDefault = profiles.length === 0 && (roleArn !== undefined || targets.length === 0)
  return [
    ...(usesDefault ? [null] : profiles).map((profile) => targetOf(scope, profile)),
    ...targets,
  ]
}

const targetOf = ({ roleArn }: DiscoveryScope, profile: string | null): DiscoveryTarget => ({
  profile,
  regions: [],
  ...(roleArn && { roleArn }),
})

export const identityKey = ({ profile, roleArn, externalId }: Identity): string =>
  JSON.stringify([profile, roleArn, externalId])

const unique = <T>(values: readonly T[]): T[] => [...new Set(values)]
