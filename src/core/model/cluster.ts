import { groupBy } from '../collections.js'
import { LockstepError } from '../errors/errors.js'
import {
  type ClusterId,
  type EniIp,
  type HsmId,
  isClusterId,
  isRegionName,
  type RegionName,
  type Sha256,
} from '../ids.js'
import { Skip } from './skip.js'

/** An HSM as `DescribeClusters` reports it. */
export interface Hsm {
  readonly hsmId: HsmId
  /** The HSM's own type, which differs from the cluster's during a migration. */
  readonly hsmType: string | null
  /** The IPv4 address. Both addresses are null until AWS has attached the network interface. */
  readonly eniIp: EniIp | null
  readonly eniIpV6: EniIp | null
  readonly availabilityZone: string | null
  /**
   * The HSM's state. It's a plain string, because AWS may add states. Only `ACTIVE` HSMs are used.
   */
  readonly state: string
  /** AWS's explanation of a state other than `ACTIVE`. Safe to print. */
  readonly stateMessage?: string
}

/** A cluster as `DescribeClusters` reports it, and the identity that listed it. */
export interface Cluster {
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** The AWS profile that listed the cluster. Null for the default credentials. */
  readonly profile: string | null
  readonly roleArn?: string
  readonly state: string
  /** AWS's explanation of a state other than `ACTIVE`. Safe to print. */
  readonly stateMessage?: string
  /** `hsm1.medium`, `hsm2m.medium`, or a type that AWS adds. */
  readonly hsmType: string
  /** Until when a migration to another HSM type can be rolled back. UTC, ISO 8601. */
  readonly hsmTypeRollbackExpiration: string | null
  /** `FIPS` or `NON_FIPS`; null for clusters from before June 2024. */
  readonly mode: string | null
  readonly sourceBackupId: string | null
  /** When the cluster was created, if AWS says so. UTC, ISO 8601. */
  readonly createdAt?: string
  /** SHA-256 of the cluster certificate in DER; null if it's missing or unreadable. */
  readonly certificateFingerprint: Sha256 | null
  /** The cluster certificate, as PEM. */
  readonly certificate?: string
  /** The Availability Zones in which it can have HSMs: the keys of `SubnetMapping`, sorted. */
  readonly zones?: readonly string[]
  /** The security group that AWS created for the HSMs, such as `sg-0123abcd`. */
  readonly securityGroup?: string
  /**
   * The `Name` tag. Other people may have written it, so it's kept only if it's a single word that
   * begins with a letter.
   */
  readonly nameTag?: string
  /** The HSMs, sorted by ID, without those that AWS has deleted or is deleting. */
  readonly hsms: readonly Hsm[]
  /**
   * The HSMs that AWS is deleting. lockstep doesn't use them, but CloudHSM CLI may still find them.
   */
  readonly leavingHsmIds?: readonly HsmId[]
  /** The addresses of those HSMs, which may answer for a few more minutes. */
  readonly leavingAddresses?: readonly string[]
}

/**
 * A cluster as a flag or a setting names it: `cluster-id`, `region/cluster-id` or
 * `profile:region/cluster-id`.
 */
export interface ClusterRef {
  readonly clusterId: ClusterId
  readonly region?: RegionName
  readonly profile?: string
}

/** Formats a `ClusterRef` as the text from which it was parsed. */
export function formatClusterRef({ clusterId, region, profile }: ClusterRef): string {
  if (region === undefined) return clusterId
  const cluster = formatCluster({ clusterId, region })
  return profile === undefined ? cluster : `${profile}:${cluster}`
}

/**
 * Returns the values of `--cluster` that choose exactly these clusters. A lone cluster is named
 * twice, since a single `--cluster` would include its clones.
 */
export function formatExactRefs(refs: readonly ClusterRef[]): string[] {
  return (refs.length === 1 ? [...refs, ...refs] : refs).map(formatClusterRef)
}

/**
 * Returns those of these Regions in which several values of `--cluster` name no cluster. With fewer
 * values it returns none, since a search then finds the clones.
 */
export function findUnnamedRegions(
  refs: readonly ClusterRef[],
  regions: readonly RegionName[],
): RegionName[] {
  return refs.length > 1
    ? regions.filter((name) => !refs.some(({ region }) => region === name))
    : []
}

const CLUSTER_REF = /^(?:(?:([^:/]+):)?([^:/]+)\/)?([^:/]+)$/

/** Parses a `ClusterRef`, or returns null if the text doesn't name a cluster. */
export function parseClusterRef(text: string): ClusterRef | null {
  const [, profile, region, clusterId] = CLUSTER_REF.exec(text) ?? []
  if (clusterId === undefined || !isClusterId(clusterId)) return null
  if (region === undefined) return { clusterId }
  if (!isRegionName(region)) return null
  return profile === undefined ? { clusterId, region } : { clusterId, region, profile }
}

/** Formats a cluster as `us-east-1/cluster-aaaaaaaaaaa`. */
export function formatCluster(cluster: Pick<Cluster, 'clusterId' | 'region'>): string {
  return `${cluster.region}/${cluster.clusterId}`
}

/**
 * Returns the `--cluster` and `--profile` flags with which a suggested command finds the first of
 * these clusters, and its clones.
 */
export function flagsForClones(clones: readonly Cluster[]): {
  cluster: string[]
  profile: string[]
} {
  return {
    cluster: clones.slice(0, 1).map(formatCluster),
    profile: [...new Set(clones.flatMap(({ profile }) => profile ?? []))],
  }
}

/**
 * Tells whether a cluster is cold, which means that it's ACTIVE but has no HSMs. AWS restores the
 * next HSM of such a cluster from a backup.
 */
export function isCold({ state, hsms }: Pick<Cluster, 'state' | 'hsms'>): boolean {
  return state === 'ACTIVE' && hsms.length === 0
}

/**
 * Returns an IPv6 address in its shortest spelling, so that addresses can be compared as text. Any
 * other text is returned unchanged.
 */
export function normalizeAddress(text: string): string {
  const url = text.startsWith('[') ? `http://${text}` : `http://[${text}]`
  return text.includes(':') && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : text
}

/** An HSM that a utility can connect to. */
export interface HsmEndpoint {
  readonly hsmId: HsmId
  /** The address by which lockstep identifies the HSM. IPv4, unless the HSM has only IPv6. */
  readonly eniIp: EniIp
  /** The IPv6 address of an HSM that has both kinds. */
  readonly eniIpV6?: EniIp
  /** The address that `chooseAddresses` has chosen for a client config. The default is `eniIp`. */
  readonly address?: EniIp
}

/** Tells whether `hostname` is one of the HSM's addresses. A client config may list either. */
export function hasAddress({ eniIp, eniIpV6 }: HsmEndpoint | Hsm, hostname: string): boolean {
  return [eniIp, eniIpV6].includes(normalizeAddress(hostname) as EniIp)
}

/** Returns the HSMs that are ACTIVE, have an address, and aren't skipped. */
export function activeHsms(cluster: Cluster, skip = Skip.NOTHING): readonly HsmEndpoint[] {
  return cluster.hsms.flatMap(({ hsmId, state, eniIp, eniIpV6 }): HsmEndpoint[] => {
    if (state !== 'ACTIVE' || skip.hsms.includes(hsmId)) return []
    if (eniIp && eniIpV6) return [{ hsmId, eniIp, eniIpV6 }]
    const onlyAddress = eniIp ?? eniIpV6
    return onlyAddress ? [{ hsmId, eniIp: onlyAddress }] : []
  })
}

/**
 * Checks that no two HSMs share an address, as they can if the clusters' networks overlap.
 * @throws {LockstepError} `CLUSTER_UNUSABLE`
 */
export function requireDistinctAddresses(clusters: readonly Cluster[]): void {
  const hsms = clusters.flatMap((cluster) =>
    activeHsms(cluster).map((hsm) => ({ ...hsm, cluster })),
  )
  for (const [address, hsmsAtAddress] of groupBy(hsms, (hsm) => hsm.eniIp)) {
    if (hsmsAtAddress.length === 1) continue
    const names = hsmsAtAddress.map(({ hsmId, cluster }) => `${hsmId} (${cluster.region})`)
    throw new LockstepError(
      'CLUSTER_UNUSABLE',
      `${names.join(' and ')} share the address ${address}`,
      'This host can reach only one HSM at that address. Replace one of the HSMs, so that it gets another address.',
    )
  }
}

/** Returns the clusters other than this one that have an HSM at the address. */
export function otherClustersAt(
  address: string,
  clusterId: ClusterId,
  clusters: readonly Cluster[],
): Cluster[] {
  return clusters.filter(
    (cluster) =>
      cluster.clusterId !== clusterId && cluster.hsms.some((hsm) => hasAddress(hsm, address)),
  )
}

/** Returns the IDs of all HSMs of these clusters or targets. */
export function hsmIdsOf(
  holders: readonly { readonly hsms: readonly Pick<Hsm, 'hsmId'>[] }[],
): HsmId[] {
  return holders.flatMap(({ hsms }) => hsms).map(({ hsmId }) => hsmId)
}

/** Tells whether a cluster is an hsm1.medium, the first type, which AWS no longer supports. */
export function isHsm1({ hsmType }: Pick<Cluster, 'hsmType'>): boolean {
  return hsmType.startsWith('hsm1')
}
