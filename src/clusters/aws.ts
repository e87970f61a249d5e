import { setTimeout as sleep } from 'node:timers/promises'
import { regionCatalogue } from '../aws/regions.js'
import type { RegionName } from '../common/ids.js'
import { AwsCloudHsmApi } from './cloudhsm-api/aws-cloudhsm-api.js'
import { DEFAULT_LIMITS } from './cloudhsm-api/limits.js'
import type { CloudHsmApi, DiscoveryScope, Place } from './discovery/ports.js'
import { placesOf } from './discovery/scope.js'
import type { KnownCluster } from './inventory.js'

/** The way to AWS that the flags describe. */
export interface Aws {
  readonly api: CloudHsmApi
  readonly scope: DiscoveryScope
  /** The ARN that AWS knows the credentials of a place by. Null if STS doesn't say so within a second. Never throws. */
  callerAt(place: Place): Promise<string | null>
}

/** A rotation doesn't depend on the caller's ARN, and a network may have no route to STS. */
const CALLER_MS = 1_000

/** A Region that takes longer is reported. */
const SLOW_MS = 4_000

/** @param onWaiting is called for a Region that is slow to answer */
export const openAws = (scope: DiscoveryScope, onWaiting: (region: RegionName, giveUpAt: Date) => void): Aws => {
  const api = new AwsCloudHsmApi({ regions: regionCatalogue().all })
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
  const ask = async (place: Place) => {
    const { callerOf } = await import('../aws/caller.js')
    return callerOf(place, { ...scope, regions: [place.region] }).catch(() => null)
  }
  return {
    api: { regions: api.regions, open },
    scope,
    callerAt: (place) => {
      const key = `${place.profile} ${place.roleArn}`
      const caller = callers.get(key) ?? ask(place)
      callers.set(key, caller)
      return Promise.race([caller, sleep(CALLER_MS, null, { ref: false })])
    },
  }
}

export const accountOf = (arn: string | null | undefined): string | null => arn?.split(':')[4] || null

/** The identities that may list a cluster, in its Region. Another machine may know the account by another profile. */
export const placesFor = (
  scope: DiscoveryScope,
  { region, profile, account }: Pick<KnownCluster, 'region' | 'profile' | 'account'>,
): readonly Place[] => {
  const targets = scope.targets.map((target) => ({ ...target, regions: [] }))
  const places = placesOf({ ...scope, regions: [region], targets }, [])
  const inAccount = places.filter(({ roleArn }) => account !== null && accountOf(roleArn) === account)
  if (inAccount.length > 0) return inAccount
  const byProfile = places.filter((place) => place.profile === profile)
  if (byProfile.length > 0) return byProfile
  return [{ region, profile, named: true, ...(scope.roleArn && { roleArn: scope.roleArn }) }, ...places]
}
