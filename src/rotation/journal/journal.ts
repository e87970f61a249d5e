import type { RotationId } from '../../common/ids.js'
import type { Checkpoint } from '../record/pending-record.js'
import type { Entry } from './events.js'

/** The journal of one rotation on this host, open for writing. */
export interface Journal {
  /**
   * Returns when the entry is on disk. Overlapping calls keep their order.
   * @throws {LockstepError} `JOURNAL_UNWRITABLE`, for this and every later call
   */
  append(entry: Entry): Promise<Checkpoint>
  /** Never throws. */
  close(): Promise<void>
}

export type OnEntry = (entry: Entry, checkpoint: Checkpoint) => void

/** The journal directory: one file for each rotation. */
export interface Journals {
  /** Oldest first. */
  list(): Promise<readonly RotationId[]>
  /**
   * Reads a journal, except for a torn last line. Calls `onEntry` for no entry if there is no
   * journal.
   * @param after skips the entries up to this checkpoint, to follow a journal that is being written
   * @throws {LockstepError} `JOURNAL_BROKEN` at a line that doesn't follow from the one before, or
   *   doesn't pass `entryParser`; `JOURNAL_UNREADABLE`
   */
  read(rotationId: RotationId, onEntry: OnEntry, after?: Checkpoint): Promise<void>
  /**
   * Opens a journal for appending, or creates it. Removes a torn last line. A broken journal is
   * renamed, so that it's kept, and a new one begins.
   * @throws {LockstepError} `JOURNAL_UNWRITABLE`
   */
  open(rotationId: RotationId): Promise<Journal>
}
