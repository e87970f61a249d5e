import type { AwsAccess } from '../aws/access.js'
import type { AwsContext } from '../aws/context.js'
import { chooseUtility, type UtilityChoice, type UtilityName } from '../clusters/choose-utility.js'
import { type Cluster, type ClusterRef, namedRegions } from '../clusters/cluster.js'
import { type Discovery, lookForCluster } from '../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../clusters/discovery/ports.js'
import { identitiesIn, scopeForClusters } from '../clusters/discovery/scope.js'
import { tryOrNull } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { Notice } from '../common/problems/problem.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import type { Secret } from '../common/secret.js'
import type { HsmClient } from '../hsm/hsm-client.js'
import type { LockForm } from '../locks/lock-form.js'
import type { Notifying } from '../notifications/notify-form.js'
import type { Summary } from '../rotation/history/summary.js'
import type { NewPassword } from '../rotation/passwords/passwords.js'
import type { Plan } from '../rotation/record/plan.js'
import type { SecretForm } from '../secrets/secret-form.js'
import type { SecretSources } from '../secrets/secret-source.js'
import type { Store } from '../store/store.js'
import type { StoreForm } from '../store/store-form.js'
import type { Finding } from './finding.js'

/** What this host has to do, as far as the settings say. */
export interface Job {
  readonly aws: AwsContext
  readonly sources: SecretSources
  readonly discover: (scope: DiscoveryScope) => Promise<Discovery>
  readonly openClient: (utility: UtilityName) => Promise<HsmClient>
  /** The source first. */
  readonly clusters: readonly ClusterRef[]
  readonly scope: DiscoveryScope
  readonly utility: UtilityChoice
  readonly users: readonly UserKey[]
  readonly alternate: boolean
  readonly secrets: readonly JobSecret[]
  /** Only `store:VERSION` is real. The others are generated placeholders. */
  readonly newPasswords: ReadonlyMap<UserKey, NewPassword>
  /** `open` returns null if a rotation would prompt for the key. */
  readonly store: { readonly form: StoreForm; readonly open: () => Promise<Store | null> } | null
  /** `isFilled` says whether it has the admin's password, or null if that would take a prompt. */
  readonly adminStore: {
    readonly form: StoreForm
    readonly users: readonly UserKey[]
    readonly isFilled: () => Promise<boolean | null>
  } | null
  readonly lock: LockForm | null
  readonly notifying: Notifying
  /** Whether a rotation would have a person to ask. */
  readonly canAsk: boolean
  /** Runs the checks of a plan. What would stop a start is in the summary, or is thrown. */
  readonly plan: () => Promise<{
    readonly summary: Summary
    readonly preview: { readonly plan: Plan; readonly warnings: readonly Notice[] } | null
  }>
}

export interface JobSecret {
  readonly form: SecretForm
  readonly purpose: SecretPurpose
  /** Throws if a rotation would refuse the value. */
  readonly validate?: (secret: Secret) => void
  /** The users whose current password in the store makes this secret unnecessary. */
  readonly unlessStored?: readonly UserKey[]
}

/** What several checks need. One check reports each rejection; the others use `orNull`. */
export interface Shared {
  /** Null if no cluster and no Region is named. */
  readonly discovery: Promise<Discovery | null>
  /** The job's clusters that AWS lists. Never rejects. */
  readonly clusters: Promise<readonly Cluster[]>
  readonly utility: Promise<UtilityName>
  /** Resolves to null if the utility doesn't report its version. */
  readonly version: Promise<string | null>
  readonly store: Promise<Store | null>
}

/** What it throws is a failure of this check only. */
export type Check = (job: Job, shared: Shared) => Promise<readonly Finding[]>

export const orNull = <T>(promise: Promise<T>): Promise<T | null> => promise.catch(() => null)

/** The identities that find the clusters, in the source's Region. */
export const identitiesOf = ({ scope, clusters }: Job): readonly AwsAccess[] =>
  identitiesIn(scopeForClusters(scope, clusters)).map((identity) => ({
    ...identity,
    region: clusters[0]?.region ?? scope.regions[0],
    endpointUrl: scope.endpointUrl,
  }))

export const mainIdentity = (job: Job): AwsAccess => identitiesOf(job)[0] ?? { profile: null }

export const startShared = (job: Job): Shared => {
  const discovery = discover(job)
  const clusters = orNull(discovery).then((found) =>
    job.clusters.flatMap((ref) => (found && tryOrNull(() => lookForCluster(found, ref))) ?? []),
  )
  const utility = clusters.then((listed) => {
    if (listed.length > 0) return chooseUtility(job.utility, listed).utility
    return job.utility === 'auto' ? 'cloudhsm-cli' : job.utility
  })
  const version = utility.then(async (name) => (await job.openClient(name)).version())
  const shared = {
    discovery,
    clusters,
    utility,
    version,
    store: job.store?.open() ?? Promise.resolve(null),
  }
  // A check may await one only after it has been rejected.
  void Promise.allSettled(Object.values(shared))
  return shared
}

/** Searches only the clusters' Regions, if they are all known. */
const discover = async (job: Job): Promise<Discovery | null> => {
  const { clusters, scope } = job
  if (clusters.length === 0 && scope.regions.length === 0) return null
  const own = namedRegions(clusters)
  const regions =
    scope.regions.length === 0 && own.length === clusters.length ? [...new Set(own)] : scope.regions
  return job.discover(scopeForClusters({ ...scope, regions }, clusters))
}
