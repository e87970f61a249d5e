import { parseResource } from '../../aws/access.js'
import { within } from '../../aws/timeout.js'
import { discoverFamily, GRACE_MS, isSkipped } from '../../clusters/choose-clusters.js'
import { chooseUtility } from '../../clusters/choose-utility.js'
import type { KnownCluster } from '../../clusters/cluster.js'
import { migrationWarnings } from '../../clusters/migration.js'
import {
  type Aws,
  awsInventory,
  findLocations,
  listOtherPlaces,
  placesFor,
} from '../../clusters/open-aws.js'
import { LockstepError } from '../../common/errors.js'
import { clustersOf } from '../members.js'
import { DEFAULTS, type Settings } from '../settings.js'
import type { FoundClusters, ReachedClusters } from './services.js'

/** Implements `RotationServices.findClusters`. */
export const findClusters = async (
  aws: Aws,
  settings: Settings,
  skip: readonly string[],
  now: Date,
): Promise<FoundClusters> => {
  const named = clustersOf(settings)
  const wanted = named.filter((ref) => !isSkipped(ref, skip))
  if (wanted.length === 0) throw new LockstepError({ code: 'EVERYTHING_SKIPPED' })
  const located = wanted.flatMap(({ region, profile = null }) =>
    region === undefined ? [] : [{ region, profile, account: null }],
  )
  // This runs beside the discovery, and `aws` keeps its answers.
  void findIdentities(aws, located)

  const { clusters, listed, discovery, searched } = await discoverFamily(aws, named, skip)

  // Without a listed cluster the HSM type isn't known, and the preflight refuses anyway.
  const choice = listed.length === 0 ? 'cloudhsm-cli' : (settings.utility ?? DEFAULTS.utility)
  const used = clusters.filter((known) =>
    listed.some((other) => other.clusterId === known.clusterId),
  )
  const isEmptyRegion = (value: string) =>
    discovery.problems.some(({ region }) => region === value) &&
    !clusters.some(({ region }) => region === value)
  return {
    clusters,
    utility: chooseUtility(choice, listed).utility,
    skip: skip.filter((value) => !isEmptyRegion(value)),
    finishSearch: async () => [...(await searched), ...migrationWarnings(listed, now)],
    inventory: awsInventory(aws, discovery),
    identities: await findIdentities(aws, used),
    locations: await locate(aws, settings, clusters),
  }
}

/** Implements `RotationServices.reachClusters`. */
export const reachClusters = async (
  aws: Aws,
  settings: Settings,
  clusters: readonly KnownCluster[],
  skip: readonly string[],
): Promise<ReachedClusters> => {
  const inventory = awsInventory(aws)
  // The engine reads the record again, which has the profiles that it was written with.
  const withOwnProfile = (known: KnownCluster): KnownCluster => {
    const adopted = clusters.find(({ clusterId }) => clusterId === known.clusterId) ?? clusters[0]
    return { ...known, profile: adopted?.profile ?? null }
  }
  const used = clusters.filter((cluster) => !isSkipped(cluster, skip))
  const identities = await findIdentities(aws, used)

  const skippedRegions = clusters
    .map(({ region }) => region)
    .filter((region) => !used.some((cluster) => cluster.region === region))
  const search = listOtherPlaces(aws, used, [...skippedRegions, ...aws.context.lost])
  let onlyWait: Promise<void> | undefined
  const list = async (known: readonly KnownCluster[]) => {
    const listings = await inventory.list(known.map(withOwnProfile))
    // A session needs this listing, so none opens before a shared address is known.
    onlyWait ??= within(GRACE_MS, () => search).catch(() => undefined)
    await onlyWait
    return listings
  }
  const locations = await locate(aws, settings, clusters)
  return { clusters, inventory: { list }, identities, locations }
}

const findIdentities = async (
  aws: Aws,
  clusters: readonly Omit<KnownCluster, 'clusterId' | 'hsmIds'>[],
): Promise<string[]> => {
  const places = clusters.flatMap((cluster) => placesFor(aws.scope, cluster).slice(0, 1))
  const callers = await Promise.all(places.map(aws.callerAt))
  return [...new Set(callers.filter((arn) => arn !== null))]
}

const locate = (aws: Aws, { store, lock = null }: Settings, clusters: readonly KnownCluster[]) => {
  const secret = store?.kind === 'secretsmanager' ? parseResource(store.id) : null
  return findLocations(aws, clusters, { secret, lock })
}
