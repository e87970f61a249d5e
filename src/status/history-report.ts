// The `history` command: lists a family's past changes from its states.

import { type LockstepError, throwIfInterrupted } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Skip } from '../core/model/skip.js'
import type { FamilyContext } from '../family/context/family.js'
import { readAdminDocuments } from '../family/logins/admin-state.js'
import { type HistoryEntry, withAdminRotations } from '../family/regions/history-entries.js'
import { readStatus } from './status-report.js'

/** The result of the `history` command. */
export interface HistoryReport {
  readonly family: string
  /** The entries, newest first. */
  readonly history: readonly HistoryEntry[]
  /** The Regions whose states it doesn't cover. One that is `unknown` has an `error`. */
  readonly leftOut: readonly {
    readonly region: RegionName
    readonly state: 'lost' | 'skipped' | 'unknown'
    readonly error: LockstepError | null
  }[]
  /** Why `admin-state` can't be read, so that the admins' rotations may be missing, or null. */
  readonly adminError: LockstepError | null
}

/**
 * Reads a family's history from its Regions' states. It connects to no HSM.
 * @throws {LockstepError} `USAGE` for a wrong `skip`, `INTERRUPTED`, or a Region's error if none
 *   can be read
 */
export async function readHistory(family: FamilyContext, skip?: Skip): Promise<HistoryReport> {
  const { history, regions } = await readStatus(family, skip)
  throwIfInterrupted(family.io.signal)
  const leftOut = regions.flatMap(({ region, state, error }) =>
    state === 'lost' || state === 'skipped' || state === 'unknown' ? { region, state, error } : [],
  )
  const error = leftOut.find((region) => region.error)?.error
  if (error && leftOut.length === regions.length) throw error
  const covered = family.settings.regions.filter(
    (name) => !leftOut.some(({ region }) => region === name),
  )
  const admins = await readAdminDocuments(family, covered)
  return {
    family: family.settings.name,
    history: withAdminRotations(history, admins.documents),
    leftOut,
    adminError: admins.error,
  }
}
