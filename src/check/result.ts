import type { ClusterId, RegionName, RotationId } from '../common/ids.js'

// What a check says about a family, apart from its findings.

/** `unknown`: nothing wrong was seen, but something that was asked for couldn't be checked. */
export type Readiness = 'ready' | 'not-ready' | 'unknown'

/** `cold`: nothing is wrong, and all of the Region's clusters are cold. A `lost` one isn't checked. */
export type RegionState = Readiness | 'cold' | 'lost'

/** A cluster that the settings list as cold, and AWS without HSMs. */
export interface ColdCluster {
  readonly clusterId: ClusterId
  readonly region: RegionName
  /** The profile that listed it; null for the default credentials. */
  readonly profile: string | null
  readonly roleArn?: string
  /** The Availability Zones in which it can have HSMs. */
  readonly zones: readonly string[]
  /** What its next HSM starts from. It's null if none was seen. */
  readonly backup: RegionCheck['backup']
  /** Whether the store says that it has missed a change. */
  readonly isBehind: boolean
}

/** What a check saw in one Region. A column is null if it wasn't checked there. */
export interface RegionCheck {
  readonly region: RegionName
  readonly state: RegionState
  readonly clusters: readonly ClusterId[]
  /** Those of them that are cold, whatever the Region's state. */
  readonly cold: readonly ColdCluster[]
  /** How many HSMs AWS lists in those clusters, and how many of them answered. */
  readonly hsms: { readonly listed: number; readonly answered: number } | null
  /** `behind` is what the store says. No login is made there. */
  readonly login: 'accepted' | 'refused' | 'behind' | null
  /** `missing` and `locked` are about a user that applications log in as. */
  readonly users: 'same' | 'missing' | 'locked' | 'different' | null
  readonly keys: 'same' | 'different' | null
  /**
   * This Region's copy of the secrets. It's also null for a store that has no Regions. `outdated`
   * is a copy that serves another password, or no longer follows the primary.
   */
  readonly secret: 'primary' | 'replica' | 'outdated' | 'none' | null
  /** The newest one. `createdAt` is UTC, ISO 8601. */
  readonly backup: {
    readonly backupId: string
    readonly createdAt: string
    /** It's null if the store doesn't show when the passwords were changed. */
    readonly mayHaveOlderPasswords: boolean | null
  } | null
}

/** How old a family's oldest password is. Times are UTC, ISO 8601. */
export interface PasswordAge {
  /** It's null, like `ageMs`, if the store doesn't show the age of every password. */
  readonly changedAt: string | null
  readonly ageMs: number | null
  /** The setting `every`, or null. */
  readonly everyMs: number | null
  /** Whether the schedule should have replaced it by now. */
  readonly isOverdue: boolean
}

/** A rotation that hasn't ended. */
export interface OpenRotation {
  readonly rotationId: RotationId
  /** `stopped`: no process has its locks, and it didn't pause. It was most likely killed. */
  readonly state: 'running' | 'paused' | 'stopped'
  /** When its last run began: UTC, ISO 8601. */
  readonly since: string
}

/** How old the admin's password is. The time is UTC, ISO 8601. */
export interface AdminAge {
  readonly changedAt: string
  readonly ageMs: number
}
