import { setTimeout as sleep } from 'node:timers/promises'
import pLimit from 'p-limit'
import { type AwsAccess, type AwsResource, accountOf } from '../aws/access.js'
import { callerOf } from '../aws/caller.js'
import type { AwsContext } from '../aws/context.js'
import type { Service } from '../aws/endpoint.js'
import { ApiFailure } from '../aws/failure.js'
import type { AwsLocation, AwsLocations } from '../aws/location.js'
import { signInProfile } from '../aws/profiles.js'
import { usesSimulator } from '../aws/provider.js'
import type { RegionName } from '../common/ids.js'
import type { AwsFailure } from '../common/problems/aws-failure.js'
import { rememberAnswers } from '../common/shared-answers.js'
import type { SilenceWatch } from '../common/silence.js'
import { AwsCloudHsmApi } from './cloudhsm-api/aws-cloudhsm-api.js'
import {
  type Cluster,
  type ClusterRef,
  type Inventory,
  isDeleted,
  type KnownCluster,
  type Listing,
  refOf,
  requireDistinctAddresses,
  toListing,
} from './cluster.js'
import { PLACES_AT_ONCE } from './discovery/discover-clusters.js'
import type { Discovery } from './discovery/discovery.js'
import type { CloudHsmApi, DiscoveryScope, Place } from './discovery/ports.js'
import { unansweredIn } from './discovery/region-problems.js'
import {
  allRegionsFor,
  identitiesIn,
  identityKey,
  placesOf,
  scopeForClusters,
} from './discovery/scope.js'

/** This is AWS as the settings describe it. */
export interface Aws {
  readonly context: AwsContext
  readonly api: CloudHsmApi
  readonly scope: DiscoveryScope
  /** An inventory calls it with the clusters that AWS lists, also the unrelated ones. */
  readonly onListed?: (clusters: readonly Cluster[]) => void
  /** The caller's ARN, or null if STS doesn't answer within a second. Never throws. */
  callerAt(access: AwsAccess): Promise<string | null>
}

/** A rotation doesn't depend on the caller's ARN, and a network may have no route to STS. */
const CALLER_MS = 1_000

export const openAws = async (
  context: AwsContext,
  scope: DiscoveryScope,
  clusters: readonly ClusterRef[],
  watch?: SilenceWatch,
): Promise<Aws> => {
  const api = new AwsCloudHsmApi({
    signIn: context.signIn,
    regions: await allRegionsFor(scopeForClusters(scope, clusters)),
    watch,
  })

  const askOnce = rememberAnswers()
  const fetchCaller = (access: AwsAccess) =>
    callerOf(context.signIn, { ...access, endpointUrl: scope.endpointUrl }).catch(() => null)
  const callerAt = (access: AwsAccess) => {
    const caller = askOnce([access.profile, access.roleArn], () => fetchCaller(access))
    return Promise.race([caller, sleep(CALLER_MS, null, { ref: false })])
  }
  return { context, api, scope, callerAt }
}

/**
 * The identities that may list a cluster, in its Region. Another host may know the account by
 * another profile.
 */
export const placesFor = (
  scope: DiscoveryScope,
  { region, profile, account }: Pick<KnownCluster, 'region' | 'profile' | 'account'>,
): readonly Place[] => {
  const places = identitiesIn(scope).map((identity) => ({ region, ...identity, named: true }))
  const inAccount = places.filter(
    ({ roleArn }) => account !== null && accountOf(roleArn) === account,
  )
  if (inAccount.length > 0) return inAccount
  const byProfile = places.filter((place) => place.profile === profile)
  if (byProfile.length > 0) return byProfile
  return [
    { region, profile, named: true, ...(scope.roleArn && { roleArn: scope.roleArn }) },
    ...places,
  ]
}

/** The account of the identity that listed a cluster. */
export const findAccount = async (aws: Aws, cluster: Cluster): Promise<string | null> => {
  const place = placesFor(aws.scope, { ...cluster, account: null }).find(
    ({ roleArn }) => roleArn === cluster.roleArn,
  )
  return accountOf(place && (place.roleArn ?? (await aws.callerAt(place))))
}

/** Where the clusters, the store's secret and the lock table are. */
export const findLocations = async (
  aws: Aws,
  clusters: readonly Omit<KnownCluster, 'hsmIds'>[],
  { secret, lock }: { readonly secret: AwsResource | null; readonly lock: AwsResource | null },
): Promise<AwsLocations> => {
  // A Region that wasn't asked names no account. With one identity, it can only be that of the
  // others.
  const onlyAccount =
    identitiesIn(aws.scope).length === 1 ? clusters.find(({ account }) => account)?.account : null
  const locateCluster = async (cluster: (typeof clusters)[number]) => {
    const [place] = placesFor(aws.scope, cluster) as [Place]
    const access = { ...place, endpointUrl: aws.scope.endpointUrl }
    return {
      clusterId: cluster.clusterId,
      ...(await locate('cloudhsm_v2', access, cluster.account ?? onlyAccount ?? null)),
    }
  }
  const locateResource = async (service: Service, resource: AwsResource) => {
    const access = await aws.context.accessTo(resource)
    return locate(
      service,
      access,
      resource.account ?? accountOf(access.roleArn ?? (await aws.callerAt(access))),
    )
  }
  return {
    clusters: await Promise.all(clusters.map(locateCluster)),
    store: secret && (await locateResource('secrets_manager', secret)),
    lock: lock && {
      ...(await locateResource('dynamodb', lock)),
      table: `${lock.region}/${lock.id.split('/').at(-1)}`,
    },
  }
}

const locate = async (
  service: Service,
  access: AwsAccess & { readonly region: string },
  account: string | null,
): Promise<AwsLocation> => ({
  account,
  profile: signInProfile(access.profile),
  roleArn: access.roleArn ?? null,
  region: access.region,
  // The simulator has no DynamoDB.
  isSimulator: service !== 'dynamodb' && (await usesSimulator(access, service)),
})

const DELETED: Listing = { kind: 'listed', state: 'DELETED', hsms: [] }

/**
 * @param discovery answers the first call, so that a Region that didn't answer isn't waited for
 *   twice
 */
export const awsInventory = (aws: Aws, discovery: Discovery | null = null): Inventory => {
  let unused = discovery
  aws.onListed?.(discovery?.clusters ?? [])
  return {
    async list(clusters) {
      const [fresh, describe] = [unused, cachedDescribe(aws)]
      unused = null
      const answers = await Promise.all(
        clusters.map(async (known) => ({
          known,
          found: (fresh && discovered(fresh, known)) ?? (await lookUp(aws, describe, known)),
        })),
      )
      requireDistinctAddresses(answers.flatMap(({ found }) => ('kind' in found ? [] : [found])))
      return new Map(
        answers.map(({ known, found }) => [
          known.clusterId,
          'kind' in found ? found : listingOf(found),
        ]),
      )
    },
  }
}

/**
 * Tells `onListed` of the clusters in the places that an inventory of `used` doesn't ask, since one
 * may have the same addresses. It uses no further profile, which might ask for an MFA code. It
 * ignores a place that fails.
 */
export const listOtherPlaces = async (
  aws: Aws,
  used: readonly KnownCluster[],
  without: readonly RegionName[],
): Promise<void> => {
  const asked = used.flatMap((cluster) => placesFor(aws.scope, cluster))
  const isAsked = (place: Place) =>
    asked.some((one) => one.region === place.region && identityKey(one) === identityKey(place))
  const others = placesOf(scopeForClusters(aws.scope, used.map(refOf)), aws.api.regions)
    .filter(({ profile }) => asked.some((place) => place.profile === profile))
    .filter((place) => !isAsked(place) && !without.includes(place.region))
  const [describe, limit] = [cachedDescribe(aws), pLimit(PLACES_AT_ONCE)]
  const list = async (place: Place) => {
    const answer = await describe(place)
    if (!(answer instanceof ApiFailure)) aws.onListed?.(answer)
  }
  await Promise.allSettled(others.map((place) => limit(list, place)))
}

const listingOf = (cluster: Cluster): Listing => (isDeleted(cluster) ? DELETED : toListing(cluster))

const noAnswer = ({ failure }: { readonly failure: AwsFailure }): Listing => ({
  kind: 'no-answer',
  failure,
})

const discovered = (
  discovery: Discovery,
  { clusterId, region }: KnownCluster,
): Cluster | Listing | undefined => {
  const found = discovery.clusters.find(
    (cluster) => cluster.clusterId === clusterId && cluster.region === region,
  )
  const [problem] = unansweredIn(discovery, region)
  return found ?? (problem && noAnswer(problem))
}

type Describe = (place: Place) => Promise<readonly Cluster[] | ApiFailure>

/** Clusters in one place share a request. */
const cachedDescribe = ({ api, scope }: Aws): Describe => {
  const askOnce = rememberAnswers()
  const describe: Describe = async (place) => {
    try {
      const region = await api.open(place, scope.endpointUrl)
      return await region.describeClusters().finally(() => region.close())
    } catch (error) {
      if (error instanceof ApiFailure) return error
      throw error
    }
  }
  return (place) => askOnce([place], () => describe(place))
}

const lookUp = async (
  aws: Aws,
  describe: Describe,
  known: KnownCluster,
): Promise<Cluster | Listing> => {
  const places = placesFor(aws.scope, known)
  const answers = await Promise.all(places.map(describe))
  const listed = answers.flatMap((answer) => (answer instanceof ApiFailure ? [] : answer))
  aws.onListed?.(listed)
  const found = listed.find(({ clusterId }) => clusterId === known.clusterId)
  if (found !== undefined) return found

  // A missing cluster is deleted only if its own account answered.
  const answering = places.filter((_, index) => !(answers[index] instanceof ApiFailure))
  const callers = await Promise.all(answering.map((place) => place.roleArn ?? aws.callerAt(place)))
  if (known.account !== null && callers.map(accountOf).includes(known.account)) return DELETED
  const failure = answers.find((answer) => answer instanceof ApiFailure)
  return failure === undefined ? { kind: 'not-found' } : noAnswer(failure)
}
