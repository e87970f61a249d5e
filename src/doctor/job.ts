import type { Cluster, ClusterRef } from '../clusters/cluster.js'
import { clusterSource } from '../clusters/discovery/cluster-source.js'
import type { Discovery } from '../clusters/discovery/discovery.js'
import { lookForCluster } from '../clusters/discovery/find-cluster.js'
import type { DiscoveryScope } from '../clusters/discovery/ports.js'
import { scopeForClusters } from '../clusters/discovery/scope.js'
import { chooseUtility, type UtilityChoice, type UtilityName } from '../clusters/utility.js'
import type { UserKey } from '../common/hsm-user.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import { openClient } from '../hsm/open-client.js'
import type { LockForm } from '../locks/lock-form.js'
import type { Notifying } from '../notifications/notify-form.js'
import type { SecretForm, SecretUse } from '../secrets/secret-form.js'
import type { Store } from '../store/store.js'
import type { StoreForm } from '../store/store-form.js'
import type { Finding } from './finding.js'

/** What the host has to do. What the flags don't name isn't checked. */
export interface Job {
  /** The source first. */
  readonly clusters: readonly ClusterRef[]
  readonly scope: DiscoveryScope
  readonly utility: UtilityChoice
  readonly users: readonly UserKey[]
  readonly secrets: readonly { readonly form: SecretForm; readonly use: SecretUse }[]
  /** `open` returns null if it would have to prompt for a key. */
  readonly store: { readonly form: StoreForm; readonly open: () => Promise<Store | null> } | null
  readonly lock: LockForm | null
  readonly notifying: Notifying
  /** A command for this rotation that can be pasted, with the family and flags that doctor got. */
  readonly commandFor: (command: 'rotate status' | 'rotate resume', rotationId: string) => string
}

/** What several checks need. One check reports each rejection; the others use `orNull`. */
export interface Shared {
  /** Null if no cluster and no Region is named. */
  readonly discovery: Promise<Discovery | null>
  /** The job's clusters that AWS lists. Never rejects. */
  readonly clusters: Promise<readonly Cluster[]>
  readonly utility: Promise<UtilityName>
  readonly client: Promise<{ readonly client: HsmClient; readonly version: string | null }>
  readonly store: Promise<Store | null>
}

/** What it throws is a failure of this check only. */
export type Check = (job: Job, shared: Shared) => Promise<readonly Finding[]>

/** Shorter than the limit of a check, so that the HSM is named. */
const RESPONSE_TIMEOUT_MS = 20_000

export const orNull = <T>(promise: Promise<T>): Promise<T | null> => promise.catch(() => null)

export const startShared = (job: Job): Shared => {
  const discovery = discover(job)
  const clusters = orNull(discovery).then(async (found) => {
    const listed = job.clusters.map(async (ref) => found && lookForCluster(found, ref))
    return (await Promise.all(listed.map(orNull))).flatMap((cluster) => cluster ?? [])
  })
  const utility = clusters.then((listed) => {
    if (listed.length > 0) return chooseUtility(job.utility, listed).utility
    return job.utility === 'auto' ? 'cloudhsm-cli' : job.utility
  })
  const client = utility.then(async (name) => {
    const opened = await openClient({ utility: name, responseTimeoutMs: RESPONSE_TIMEOUT_MS })
    return { client: opened, version: await opened.version() }
  })
  const shared = { discovery, clusters, utility, client, store: job.store?.open() ?? Promise.resolve(null) }
  // A check may await one only after it has been rejected.
  void Promise.allSettled(Object.values(shared))
  return shared
}

/** Asks only in the clusters' Regions, if they are all known. */
const discover = async ({ clusters, scope }: Job): Promise<Discovery | null> => {
  if (clusters.length === 0 && scope.regions.length === 0) return null
  const own = clusters.flatMap(({ region }) => region ?? [])
  const regions = scope.regions.length === 0 && own.length === clusters.length ? [...new Set(own)] : scope.regions
  return clusterSource.discover(scopeForClusters({ ...scope, regions }, clusters))
}
