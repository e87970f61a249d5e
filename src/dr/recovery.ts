import type { Finding } from '../check/findings.js'
import type { Hint, LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { ChangeResult } from '../rotation/change.js'

/** The part of a family's result that a failover and a failback have in common. */
export interface Recovery {
  readonly family: string
  /**
   * `partial` if a Region doesn't work or isn't ready, and `failed` if an error occurred before
   * anything was changed.
   */
  readonly outcome: 'done' | 'partial' | 'paused' | 'failed' | 'declined' | 'planned'
  readonly error: LockstepError | null
  /** The result of the change. Null if none was needed, or if `error` kept it from starting. */
  readonly change: ChangeResult | null
  /** The Regions that the run reports on. Empty if it ended before checking them. */
  readonly regions: readonly RecoveredRegion[]
  /** Sorted by severity, worst first. */
  readonly findings: readonly Finding[]
  /** The one next step, in the form of an error's hints. */
  readonly next: readonly Hint[]
}

/** One Region's result in a failover or failback. Times are UTC, ISO 8601. */
export interface RecoveredRegion {
  readonly region: RegionName
  /**
   * Whether every target accepted the passwords that the Region's applications get. Null if the
   * check couldn't tell.
   */
  readonly works: boolean | null
  /** How many HSMs AWS lists: 0 in a cold Region, and null if AWS didn't list the clusters. */
  readonly hsms: number | null
  /** How many keys the users see, or null if the keys weren't compared. */
  readonly keys: number | null
  /**
   * When a failover first saw the Region work, or when a failback's check ended. Null unless
   * `works` is true.
   */
  readonly workedAt: string | null
  /** When the Region's newest backup was made. A cold Region would start from that backup. */
  readonly backupAt: string | null
}
