import { setTimeout as sleep } from 'node:timers/promises'
import { type AwsAccess, type AwsResource, accessTo, accountOf } from '../aws/access.js'
import { type Service, usesSimulator } from '../aws/endpoint.js'
import type { AwsLocation, AwsLocations } from '../aws/location.js'
import { signInProfile } from '../aws/profiles.js'
import type { RegionName } from '../common/ids.js'
import { AwsCloudHsmApi } from './cloudhsm-api/aws-cloudhsm-api.js'
import { DEFAULT_LIMITS } from './cloudhsm-api/retry.js'
import type { Cluster, ClusterRef } from './cluster.js'
import type { CloudHsmApi, DiscoveryScope, Place } from './discovery/ports.js'
import { allRegionsFor, identitiesIn, scopeForClusters } from './discovery/scope.js'
import type { KnownCluster } from './inventory.js'

/** AWS as the flags describe it. */
export interface Aws {
  readonly api: CloudHsmApi
  readonly scope: DiscoveryScope
  /** The caller's ARN, or null if STS doesn't answer within a second. Never throws. */
  callerAt(access: AwsAccess): Promise<string | null>
}

/** A rotation doesn't depend on the caller's ARN, and a network may have no route to STS. */
const CALLER_MS = 1_000
const SLOW_MS = 4_000

/** @param onWaiting is called for a Region that is slow to answer */
export const openAws = async (
  scope: DiscoveryScope,
  clusters: readonly ClusterRef[],
  onWaiting: (region: RegionName, giveUpAt: Date) => void = () => {},
): Promise<Aws> => {
  const api = new AwsCloudHsmApi({ regions: await allRegionsFor(scopeForClusters(scope, clusters)) })
  const open: CloudHsmApi['open'] = async (place, endpointUrl) => {
    const opened = await api.open(place, endpointUrl)
    const giveUpAt = new Date(Date.now() + DEFAULT_LIMITS.placeMs)
    const timer = setTimeout(() => onWaiting(place.region, giveUpAt), SLOW_MS).unref()
    const close = opened.close.bind(opened)
    opened.close = () => {
      clearTimeout(timer)
      close()
    }
    return opened
  }

  const callers = new Map<string, Promise<string | null>>()
  const fetchCaller = async (access: AwsAccess) => {
    const { callerOf } = await import('../aws/caller.js')
    return callerOf({ ...access, endpointUrl: scope.endpointUrl }).catch(() => null)
  }
  const callerAt = (access: AwsAccess) => {
    const key = `${access.profile} ${access.roleArn}`
    const caller = callers.get(key) ?? fetchCaller(access)
    callers.set(key, caller)
    return Promise.race([caller, sleep(CALLER_MS, null, { ref: false })])
  }
  return { api: { regions: api.regions, open, enabledRegions: api.enabledRegions }, scope, callerAt }
}

/** The identities that may list a cluster, in its Region. Another host may know the account by another profile. */
export const placesFor = (
  scope: DiscoveryScope,
  { region, profile, account }: Pick<KnownCluster, 'region' | 'profile' | 'account'>,
): readonly Place[] => {
  const places = identitiesIn(scope).map((identity) => ({ region, ...identity, named: true }))
  const inAccount = places.filter(({ roleArn }) => account !== null && accountOf(roleArn) === account)
  if (inAccount.length > 0) return inAccount
  const byProfile = places.filter((place) => place.profile === profile)
  if (byProfile.length > 0) return byProfile
  return [{ region, profile, named: true, ...(scope.roleArn && { roleArn: scope.roleArn }) }, ...places]
}

/** The account of the identity that listed a cluster. */
export const findAccount = async (aws: Aws, cluster: Cluster): Promise<string | null> => {
  const place = placesFor(aws.scope, { ...cluster, account: null }).find(({ roleArn }) => roleArn === cluster.roleArn)
  return accountOf(place && (place.roleArn ?? (await aws.callerAt(place))))
}

/** Where the clusters, the store's secret and the lock table are. */
export const findLocations = async (
  aws: Aws,
  clusters: readonly Omit<KnownCluster, 'hsmIds'>[],
  { secret, lock }: { readonly secret: AwsResource | null; readonly lock: AwsResource | null },
): Promise<AwsLocations> => {
  const locateCluster = async (cluster: (typeof clusters)[number]) => {
    const [place] = placesFor(aws.scope, cluster) as [Place]
    const access = { ...place, endpointUrl: aws.scope.endpointUrl }
    return { clusterId: cluster.clusterId, ...(await locate('cloudhsm_v2', access, cluster.account)) }
  }
  const locateResource = async (service: Service, resource: AwsResource) => {
    const access = await accessTo(resource)
    return locate(service, access, resource.account ?? accountOf(access.roleArn ?? (await aws.callerAt(access))))
  }
  return {
    clusters: await Promise.all(clusters.map(locateCluster)),
    store: secret && (await locateResource('secrets_manager', secret)),
    lock: lock && { ...(await locateResource('dynamodb', lock)), table: `${lock.region}/${lock.id.split('/').at(-1)}` },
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
  isSimulator: await usesSimulator(access, service),
})
