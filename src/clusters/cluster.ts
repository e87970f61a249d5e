import { refusal } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import {
  type ClusterId,
  type EniIp,
  type HsmId,
  isClusterId,
  isRegionName,
  type RegionName,
  type Sha256,
} from '../common/ids.js'
import { counted } from '../common/text.js'

/**
 * An address in the one spelling in which addresses are compared: those of IPv6 have many.
 * @param text what is no address comes back as it is
 */
export const shortAddress = (text: string): string => {
  const url = `http://[${text}]`
  return text.includes(':') && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : text
}

/** One HSM of a cluster as `DescribeClusters` reports it. */
export interface Hsm {
  readonly hsmId: HsmId
  /** Its own type, which differs from that of its cluster during a migration; null where AWS does not say. */
  readonly hsmType: string | null
  /** IPv4. Both addresses are absent until the service has attached the interface; `addressOf` says which one is dialled. */
  readonly eniIp: EniIp | null
  readonly eniIpV6: EniIp | null
  readonly availabilityZone: string | null
  /** `ACTIVE` is the only state in which an HSM is used; unknown words pass through. */
  readonly state: string
}

/** One cluster as `DescribeClusters` reports it, with where and through whom it was seen. */
export interface Cluster {
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** Profile whose credentials listed it; null for the default provider chain. */
  readonly profile: string | null
  /** Other profiles that listed the same cluster, where several were asked. */
  readonly otherProfiles?: readonly (string | null)[]
  /** Role assumed to see it, where one was. */
  readonly roleArn?: string
  readonly state: string
  /** `hsm1.medium` (management utility) or `hsm2m.medium` (CloudHSM CLI); open set. */
  readonly hsmType: string
  /**
   * Until when a migration to another HSM type can be rolled back, which brings back the users and passwords of before
   * it. UTC, ISO 8601; null where there was none. Source: AWS CloudHSM User Guide, `hsm1-to-hsm2-migration`.
   */
  readonly hsmTypeRollbackExpiration: string | null
  /** `FIPS` or `NON_FIPS`; null on records from before June 2024. */
  readonly mode: string | null
  /** Bare backup ID; null for a cluster created fresh. */
  readonly sourceBackupId: string | null
  /** SHA-256 of the parsed cluster certificate (DER), null when absent or unreadable. */
  readonly certificateFingerprint: Sha256 | null
  /** That certificate itself, as PEM; absent where the fingerprint is null. */
  readonly certificate?: string
  /** Ordered by HSM ID. */
  readonly hsms: readonly Hsm[]
}

/** How an operator names a cluster: `cluster-id`, `region/cluster-id` or `profile:region/cluster-id`. */
export interface ClusterRef {
  readonly clusterId: ClusterId
  readonly region?: RegionName
  readonly profile?: string
}

/** The reference as it is typed. */
export const showClusterRef = (ref: ClusterRef): string =>
  `${ref.profile === undefined ? '' : `${ref.profile}:`}${ref.region === undefined ? '' : `${ref.region}/`}${ref.clusterId}`

/** A cluster that is known, as an operator names it: by the profile that lists it, where that is not the default. */
export const refOf = ({
  clusterId,
  region,
  profile,
}: {
  readonly clusterId: ClusterId
  readonly region: RegionName | null
  readonly profile: string | null
}): ClusterRef => ({
  clusterId,
  ...(region === null ? {} : { region }),
  ...(profile === null ? {} : { profile }),
})

/** A cluster that is known, by where it is found again. */
export type KnownCluster = Parameters<typeof refOf>[0]

/** Clusters as flags, the source first, for a command that can be pasted. */
export const clusterFlags = (clusters: readonly KnownCluster[]): string =>
  clusters
    .map((cluster, index) => `${index === 0 ? '--source' : '--destination'} ${showClusterRef(refOf(cluster))}`)
    .join(' ')

const CLUSTER_REF = /^(?:(?:([^:/]+):)?([^:/]+)\/)?([^:/]+)$/

/** Reads `cluster-id`, `region/cluster-id` or `profile:region/cluster-id`; null when `text` is none of them. */
export const readClusterRef = (text: string): ClusterRef | null => {
  const [, profile, region, clusterId] = CLUSTER_REF.exec(text) ?? []
  if (clusterId === undefined || !isClusterId(clusterId)) return null
  if (region === undefined) return { clusterId }
  if (!isRegionName(region)) return null
  return profile === undefined ? { clusterId, region } : { clusterId, region, profile }
}

/** Whether `cluster` is the one `ref` names. */
export const matchesRef = (cluster: Cluster, ref: ClusterRef): boolean =>
  cluster.clusterId === ref.clusterId &&
  (ref.region === undefined || cluster.region === ref.region) &&
  (ref.profile === undefined || cluster.profile === ref.profile || (cluster.otherProfiles ?? []).includes(ref.profile))

/** `region/cluster-id`: how a cluster is written for people. */
export const showCluster = (cluster: Pick<Cluster, 'clusterId' | 'region'>): string =>
  `${cluster.region}/${cluster.clusterId}`

/** Whether it is deleted, or is about to be: it has no HSM by then, and does not come back. */
export const isDeleted = ({ state }: Pick<Cluster, 'state'>): boolean =>
  state === 'DELETED' || state === 'DELETE_IN_PROGRESS'

/** What a utility connects to: the IPv4 address, or that of IPv6 where the HSM has no other; null where it has none yet. */
export const addressOf = ({ eniIp, eniIpV6 }: Pick<Hsm, 'eniIp' | 'eniIpV6'>): EniIp | null => eniIp ?? eniIpV6

/** The address of IPv6 beside the one that a utility connects to, where there are two. */
export const secondAddress = ({ eniIp, eniIpV6 }: Pick<Hsm, 'eniIp' | 'eniIpV6'>): { readonly eniIpV6?: EniIp } =>
  eniIp === null || eniIpV6 === null ? {} : { eniIpV6 }

/** An HSM that can be used. */
export interface ActiveHsm extends Hsm {
  /** What a utility connects to. */
  readonly address: EniIp
}

/** The HSMs that can be used now: ACTIVE and with an address. */
export const activeHsms = (cluster: Cluster): readonly ActiveHsm[] =>
  cluster.hsms.flatMap((hsm) => {
    const address = addressOf(hsm)
    return hsm.state === 'ACTIVE' && address !== null ? [{ ...hsm, address }] : []
  })

/** @throws {OperatorError} exit 3: `DUPLICATE_ADDRESS`, which happens if the clusters' networks overlap */
export const requireDistinctAddresses = (clusters: readonly Cluster[]): void => {
  const hsms = clusters.flatMap((cluster) => activeHsms(cluster).map((hsm) => ({ ...hsm, cluster })))
  for (const [address, sharing] of groupBy(hsms, (hsm) => hsm.address)) {
    if (sharing.length === 1) continue
    throw refusal('DUPLICATE_ADDRESS', `${counted(sharing.length, 'HSM')} have the same address, ${address}`, [
      ...sharing.map(({ hsmId, cluster }) => `${hsmId} is in ${showCluster(cluster)}.`),
      'This host can reach only one of them. Work on each cluster from a host in its own network.',
    ])
  }
}
