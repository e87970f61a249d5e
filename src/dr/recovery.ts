// What the results of a failover and a failback have in common.

import type { RegionName } from '../core/ids.js'
import type { CommandResult } from '../family/results/command-result.js'
import type { Findings } from '../family/results/findings.js'
import type { FamilySettings } from '../family/settings/settings.js'
import type { UnfinishedChangeKind } from '../family/state/document.js'

/**
 * The result of a failover or a failback. It's `partial` if a Region doesn't work or isn't ready.
 */
export interface RecoveryResult extends CommandResult {
  /** The Regions that the family has failed over from. Empty if it has lost none. */
  readonly lost: readonly RegionName[]
  /** The kind of change that the command has found unfinished, if any. */
  readonly interrupted: UnfinishedChangeKind | null
  /** The Regions that the run reports on. Empty if it ended before checking them. */
  readonly regions: readonly RecoveredRegion[]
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
  /** How many keys the users see, or null if the keys weren't listed. */
  readonly keys: number | null
  /**
   * When a failover first saw the Region work, or when a failback ended. Null unless
   * `works` is true.
   */
  readonly workedAt: string | null
  /** When the Region's newest backup was made. A cold Region starts from that backup. */
  readonly backupAt: string | null
}

/**
 * Adds a note that the applications' password wasn't tried, if the family has no `secret`. A login
 * then shows only that lockstep's own copy of the password works.
 */
export function noteUncheckedAppPassword({ secret }: FamilySettings, notes: Findings): void {
  const message = "lockstep tried its own copy of the password, and not your applications' copy"
  if (secret === undefined) notes.note('NOT_CHECKED', message)
}
