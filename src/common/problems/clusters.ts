import type { ClusterId, RegionName } from '../ids.js'
import type { AwsFailure } from './aws-failure.js'

/** A request to one Region that failed. */
export interface DiscoveryProblem {
  readonly region: string
  readonly profile: string | null
  readonly roleArn?: string
  /** After a failed `DescribeBackups`, the Region's list of clusters is still complete. */
  readonly operation: 'DescribeClusters' | 'DescribeBackups'
  /** Its kind is `not-enabled` if this Region rejects credentials that other Regions accept. */
  readonly failure: AwsFailure
  /** Whether the operator named this Region. */
  readonly named: boolean
}

/** A cluster and its Region. */
export interface ClusterInRegion {
  readonly clusterId: string
  readonly region: string
}

/** A cluster was created from a backup of one that the search couldn't have listed. */
export type UnseenOrigin = Readonly<
  /** `account` owns the backup. It's null if AWS didn't say. */
  | {
      reason: 'other-account' | 'other-region'
      cluster: ClusterInRegion
      origin: { readonly clusterId: ClusterId; readonly region: RegionName }
      account: string | null
    }
  /** AWS didn't list the backup. `problem` is set if the request failed. */
  | { reason: 'unknown'; cluster: ClusterInRegion; problem?: DiscoveryProblem }
>

/** What AWS shows about two clusters. Fingerprints are SHA-256, and `backup` is `region/id`. */
export type CloneFact = Readonly<
  | { reason: 'same-certificate'; fingerprint: string }
  | { reason: 'same-backup'; backupId: string }
  | { reason: 'same-original'; backup: string }
  | { reason: 'same-parent'; parentId: string }
  | { reason: 'parent-and-child'; parentId: string; childId: string }
  | { reason: 'different-certificates'; fingerprints: readonly [string, string] }
  | { reason: 'different-modes'; modes: readonly [string, string] }
>

/** A fact about these two clusters. */
interface PairFact {
  readonly clusterIds: readonly [string, string]
  readonly fact: CloneFact
}

/** Why it isn't certain whether two clusters are clones. */
export type CloneDoubt = Readonly<
  | { reason: 'conflict'; link: PairFact; against: PairFact }
  | { reason: 'no-certificate'; clusterId: string }
  | { reason: 'no-backups' }
  | { reason: 'parent-not-listed'; clusterId: string; parentId: string }
  | { reason: 'backup-not-listed'; clusterId: string; backup: string }
  /** The problems have one cause. */
  | { reason: 'unanswered'; problems: readonly DiscoveryProblem[] }
>

/** The problems of finding and choosing clusters. A `ref` is a cluster as an operator names it. */
export type ClustersProblem =
  | { code: 'NO_CREDENTIALS'; problems: readonly DiscoveryProblem[] }
  | { code: 'DISCOVERY_FAILED'; reason: 'all-regions'; problems: readonly DiscoveryProblem[] }
  | { code: 'DISCOVERY_FAILED'; reason: 'one-region'; failure: AwsFailure }
  | {
      code: 'CLUSTER_NOT_FOUND'
      reason: 'not-discovered'
      ref: string
      /** Null if the `ref` has none. */
      region: string | null
      searched: readonly string[]
      /** The problems of the Regions that may have the cluster. */
      problems: readonly DiscoveryProblem[]
      similarRef: string | null
    }
  | { code: 'AMBIGUOUS_CLUSTER'; ref: string; matches: readonly string[] }
  | {
      code: 'NOT_A_CLONE' | 'CLONE_NOT_VERIFIED'
      clusterIds: readonly [string, string]
      /** What speaks against it. */
      facts: readonly CloneFact[]
      doubts: readonly CloneDoubt[]
    }
  | {
      code: 'DUPLICATE_ADDRESS'
      address: string
      hsms: readonly (ClusterInRegion & { readonly hsmId: string })[]
    }
  | { code: 'HSM_TYPE_NOT_SUPPORTED'; cluster: ClusterInRegion; hsmType: string }

/** The notices of finding and choosing clusters. */
export type ClustersNotice =
  | { code: 'CLUSTER_COLD'; cluster: ClusterInRegion }
  /** The problems have one cause. */
  | { code: 'CLONES_NOT_CHECKED'; problems: readonly DiscoveryProblem[] }
  | ({ code: 'ORIGIN_NOT_SEEN' } & UnseenOrigin)
  | { code: 'ADDRESS_SHARED'; address: string; cluster: ClusterInRegion; other: ClusterInRegion }
  | { code: 'SEARCH_NARROWED'; regions: readonly string[] }
  | {
      code: 'CLONES_UNVERIFIED'
      clusters: readonly ClusterInRegion[]
      doubts: readonly CloneDoubt[]
    }
  | {
      code: 'CANNOT_REPLICATE_TO_HSM1'
      cluster: ClusterInRegion
      hsmType: string
      newerType: string
    }
  /** `until` is UTC, in ISO 8601. */
  | { code: 'MIGRATION_CAN_BE_ROLLED_BACK'; cluster: ClusterInRegion; until: string }
