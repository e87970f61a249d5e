import type { ClusterId, HsmId, RegionName } from '../common/ids.js'
import type { Hsm } from './cluster.js'

/** A cluster of a rotation, and how to find it again on any host. */
export interface KnownCluster {
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** The profile that lists it; null for the default credentials. */
  readonly profile: string | null
  /** Twelve digits; null if AWS didn't say. */
  readonly account: string | null
  /** The HSMs that AWS listed last; empty if it didn't answer. */
  readonly hsmIds: readonly HsmId[]
}

/** What AWS says about one cluster now. */
export type Listing =
  /** A deleted cluster has the state `DELETED` and no HSMs. */
  | { readonly kind: 'listed'; readonly state: string; readonly hsms: readonly Hsm[] }
  /** The Region answered without it, but the credentials may belong to another account. */
  | { readonly kind: 'not-found' }
  /** The Region didn't answer, or answered with an error. */
  | { readonly kind: 'no-answer'; readonly detail: string }

/** Reads AWS's list of HSMs. */
export interface Inventory {
  /**
   * Asks only the Regions of these clusters, all at once.
   * @throws {OperatorError} `DUPLICATE_ADDRESS` if two HSMs have the same address
   */
  list(clusters: readonly KnownCluster[]): Promise<ReadonlyMap<ClusterId, Listing>>
}
