import type { ClusterId, RotationId } from '../ids.js'
import type { JournalEntry, JournalEvent, RotationFacts, RotationSummary } from './journal-entry.js'
import type { Rotation } from './rotation.js'

/** The journal of one rotation, open for writing. */
export interface Journal {
  /**
   * Writes one line and returns once it is on the disk. Calls made at the same time may share one write, and keep
   * the order in which they were made.
   * @throws {OperatorError} `JOURNAL_UNWRITABLE`; then nothing more may be done to an HSM
   */
  append(event: JournalEvent): Promise<JournalEntry>
  close(): Promise<void>
}

/** What a journal is known by: whoever changes one of its lines changes the hash of the last one. */
export interface JournalHead {
  readonly lines: number
  /** Of the last line, without its line end. Each line names that of the line before it. */
  readonly sha256: string
}

/** Where journals live: one file per rotation. */
export interface JournalShelf {
  /** The folder, for messages; absent where it is none. */
  readonly folder?: string
  /**
   * Begins the journal of a rotation with its facts. A broken or empty one of the same rotation is kept under another
   * name; any other is left alone.
   * @param planFile the plan file that is carried out, of which a copy is kept beside the journal
   * @returns `setAside`: where the earlier one is kept, if there was one
   * @throws {OperatorError} `JOURNAL_UNWRITABLE`
   */
  create(
    facts: RotationFacts,
    planFile?: Uint8Array,
  ): Promise<{ journal: Journal; first: JournalEntry; setAside?: string | null }>
  /**
   * Hands over the entries one by one and keeps none: the journal of a large rotation has hundreds of thousands.
   * @returns `torn`: the last line was cut off in the middle of being written, and was left out
   * @throws {OperatorError} `ROTATION_NOT_FOUND`; `JOURNAL_BROKEN` when a line does not follow from the one before;
   *   `JOURNAL_EMPTY` without a whole line; `JOURNAL_UNREADABLE` when the system does not let it be read
   */
  follow(rotationId: RotationId, entry: (entry: JournalEntry) => void): Promise<{ readonly torn: boolean }>
  /**
   * As `follow`, of a journal that others may be writing: each call hands over what stands in it since the one before, and
   * leaves a line that is not whole yet to the next one.
   */
  readOn(rotationId: RotationId, entry: (entry: JournalEntry) => void): () => Promise<void>
  /**
   * As `follow`, and opens the journal to go on with it. A torn last line is cut off first: what it announced was never begun.
   * @throws {OperatorError} as `follow`; `JOURNAL_UNWRITABLE`
   */
  reopen(
    rotationId: RotationId,
    entry: (entry: JournalEntry) => void,
  ): Promise<{ readonly torn: boolean; readonly journal: Journal }>
  /** How a rotation ended, where the end of its journal says so for certain; null where all of it has to be read. Never throws. */
  summary(rotationId: RotationId): Promise<RotationSummary | null>
  /** Read from its end alone; null where that is not whole. Never throws. */
  head(rotationId: RotationId): Promise<JournalHead | null>
  /** IDs of all rotations known here, oldest first. */
  list(): Promise<readonly RotationId[]>
  /**
   * Rotations on one of these clusters, or that owe one something, oldest first, whether or not they have anything left to do.
   * @throws {OperatorError} as `openRotations`
   */
  rotationsOn(clusterIds: readonly ClusterId[]): Promise<readonly Rotation[]>
  /**
   * Those of them that have something left to do, be it a debt.
   * @throws {OperatorError} `JOURNAL_BROKEN`, `JOURNAL_UNREADABLE` (exit 5): what cannot be read to its end may be open, if
   *   its beginning names one of the clusters or cannot be read either
   */
  openRotations(clusterIds: readonly ClusterId[]): Promise<readonly Rotation[]>
}

/** What can be done about a journal that is not there. */
export const RECOVER_ADVICE =
  'where its journal was lost and the store still holds its credential: lockstep rotate recover'

/** What can be done about a journal that somebody has changed. */
export const withoutJournal = (rotationId: RotationId): readonly string[] => [
  'the file was edited or damaged: restore it from a copy',
  `without a copy, where the store keeps PENDING credentials of ${rotationId}: lockstep rotate recover   sets the file aside and begins it anew`,
  'where the store keeps none, it had not begun, is over, or is a repair, which can be begun again: move the file to another folder; lockstep users prove FAMILY --user CU:NAME --password prompt   says which HSMs hold a password',
]
