import type { Finding, Findings } from '../advice/findings.js'
import type { Step } from '../advice/step.js'
import type { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { FamilySettings } from '../family/settings.js'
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
  /** False only if the run has left the family as it was. */
  readonly changed: boolean
  /** The result of the change. Null if none was needed, or if `error` kept it from starting. */
  readonly change: ChangeResult | null
  /** The Regions that the run reports on. Empty if it ended before checking them. */
  readonly regions: readonly RecoveredRegion[]
  /** Sorted by severity, worst first. */
  readonly findings: readonly Finding[]
  /** What a person must know beyond the logins, such as that keys weren't compared. */
  readonly caveats: readonly Finding[]
  /** The one next step, or null if nothing is left to do. */
  readonly next: Step | null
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
  /** Whether the Region was cold, and this run has begun to start it. */
  readonly started?: boolean
  /** How many keys the users see, or null if the keys weren't compared. */
  readonly keys: number | null
  /**
   * When a failover first saw the Region work, or when a failback's check ended. Null unless
   * `works` is true.
   */
  readonly workedAt: string | null
  /** When the Region's newest backup was made. A cold Region starts from that backup. */
  readonly backupAt: string | null
}

/** Without a secret, a login shows only that lockstep's own copy of the password works. */
export function noteUnseenCopy({ secret }: FamilySettings, caveats: Findings): void {
  const message =
    "lockstep tried its own copy of the password, and can't see your applications' copy"
  if (secret === undefined) caveats.note('NOT_CHECKED', message)
}
