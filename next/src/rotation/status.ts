import type { ErrorCode, LockstepError } from '../common/errors.js'
import type { ClusterId, HsmId, RegionName } from '../common/ids.js'
import type { Member } from '../family/family.js'

/** What the states and secrets say about a family. It has no password. Times are UTC, ISO 8601. */
export interface Status {
  readonly family: string
  /** It's that of the worst Region that wasn't skipped. */
  readonly state: Exclude<RegionStatus['state'], 'skipped'>
  readonly wanted: GenerationStatus | null
  /** When `every` has passed for the wanted generation. */
  readonly dueAt: string | null
  readonly regions: readonly RegionStatus[]
  /** The oldest comes first. */
  readonly history: readonly DecisionStatus[]
  /** What to do next, in the form of an error's hints. */
  readonly next: readonly string[]
}

/** A generation without its passwords. */
export interface GenerationStatus {
  readonly id: string
  readonly createdAt: string
  /** For example `CU:app_crypto`. */
  readonly users: readonly string[]
}

/** Who has made which generation the wanted one. */
export interface DecisionStatus {
  /** It's null for a first adoption whose generation is no longer kept. */
  readonly at: string | null
  readonly kind: 'adopt' | 'rotate' | 'rollback'
  readonly generation: string
  readonly by: string
  readonly reason: string | null
}

/** One Region of a status. */
export interface RegionStatus {
  readonly region: RegionName
  /** It's `empty` while no generation is wanted, and `unknown` if the Region couldn't be read. */
  readonly state: 'current' | 'empty' | 'behind' | 'changing' | 'unknown' | 'skipped'
  /** Why it's `unknown`. */
  readonly error: LockstepError | null
  /** It's `other` for passwords that no generation has, and null if the Region serves none. */
  readonly serves: GenerationStatus | 'other' | null
  /** Whether `after-change` is owed. */
  readonly stopped: boolean
  readonly pausedBy: ErrorCode | null
  /** The lease, if it's running. */
  readonly inUse: { readonly holder: string; readonly until: string } | null
  readonly clusters: readonly ClusterStatus[]
}

/** What was last seen on a cluster. */
export interface ClusterStatus {
  readonly clusterId: ClusterId
  readonly role: Member['role']
  /** The HSMs that AWS lists now. A cold cluster has none. */
  readonly hsms: readonly HsmId[]
  /** It's null while the password isn't known. */
  readonly verified: {
    readonly generation: GenerationStatus
    readonly at: string
    readonly hsms: readonly HsmId[]
  } | null
  /** The users, also the admin, for whom it has refused a password. */
  readonly refused: readonly string[]
}
