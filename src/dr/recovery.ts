import type { Finding } from '../check/findings.js'
import type { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'

/** What a failover and a failback both say about a family in the end. */
export interface Recovery {
  readonly family: string
  /** It's `partial` if a Region doesn't work or isn't ready, and `failed` if an error came before any change. */
  readonly outcome: 'done' | 'partial' | 'paused' | 'failed' | 'declined'
  readonly error: LockstepError | null
  /** The Regions that were looked at. */
  readonly regions: readonly RecoveredRegion[]
  /** The worst findings come first. */
  readonly findings: readonly Finding[]
}

/** One Region of a recovery. Times are UTC, ISO 8601. */
export interface RecoveredRegion {
  readonly region: RegionName
  /** Whether every target accepted a login with what the Region serves. It's null without a verdict. */
  readonly works: boolean | null
  /** How many HSMs AWS lists: 0 in a cold Region, and null if it didn't answer. */
  readonly hsms: number | null
  /** How many keys the users see, if they were compared. */
  readonly keys: number | null
  /** When a failover first saw the Region work, or a failback's check ended. It's null unless it `works`. */
  readonly workedAt: string | null
  /** When the Region's newest backup was made. A cold Region would start from that one. */
  readonly backupAt: string | null
}
