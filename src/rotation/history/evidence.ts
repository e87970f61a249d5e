import { isDeepStrictEqual } from 'node:util'
import { LockstepError } from '../../common/errors.js'
import type { RotationId } from '../../common/ids.js'
import { plainName } from '../../common/text.js'
import type { Entry, RotationEvent } from '../journal/events.js'
import type { Journals } from '../journal/journal.js'
import {
  type Ending,
  haveSameSubjects,
  type PendingRecord,
  problemsToHold,
  type RunCheckpoint,
} from '../record/pending-record.js'

// The chain of hashes needs no key, so it verifies nothing by itself. Only the checkpoint in the
// store does.

/** A journal as it is on disk. */
export interface JournalLines {
  readonly entries: readonly Entry[]
  /** One for each entry. */
  readonly hashes: readonly string[]
  /** That of the first line; null if there is none. */
  readonly record: PendingRecord | null
  /** `JOURNAL_BROKEN`. The entries are those before the line that it names. */
  readonly damage: LockstepError | null
}

/** @throws {LockstepError} `JOURNAL_UNREADABLE` */
export const readJournalLines = async (
  journals: Journals,
  rotationId: RotationId,
): Promise<JournalLines> => {
  const entries: Entry[] = []
  const hashes: string[] = []
  let damage: LockstepError | null = null
  try {
    await journals.read(rotationId, (entry, { sha256 }) => {
      entries.push(entry)
      hashes.push(sha256)
    })
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'JOURNAL_BROKEN') throw error
    damage = error
  }
  const first = entries[0]?.event
  return { entries, hashes, record: first?.type === 'run' ? first.record : null, damage }
}

/** What the store has of a rotation. */
export interface Stored {
  readonly record: PendingRecord
  readonly promoted: boolean
  readonly ending: Ending | null
  readonly checkpoint: RunCheckpoint | null
}

/** What comparing a journal with the store has shown. */
export type JournalFinding =
  /**
   * The checkpoint covers every line, except for those that close a run. Nothing is taken from
   * them.
   */
  | 'intact'
  /** The checkpoint covers the first lines, and others follow. */
  | 'partly-covered'
  | 'modified'
  /** The checkpoint is of a run on this host, and the journal lacks that run. */
  | 'run-missing'
  | 'no-journal'
  | 'no-store'
  /** The rotation is running, its last run was killed, or the store doesn't have it. */
  | 'no-checkpoint'
  /** The checkpoint is of another host's journal. */
  | 'other-host'

/** How far a journal can be believed. */
export interface Evidence {
  readonly finding: JournalFinding
  /**
   * The lines to take facts from: the covered ones, all if nothing verifies them, none if the store
   * contradicts them.
   */
  readonly entries: readonly Entry[]
  /** Of the last of those; null if there is none. */
  readonly sha256: string | null
  /** How many lines the journal has; 0 if it's broken. */
  readonly lines: number
}

/** The findings that are the same for scripts have one name there. */
export const journalCheckOf = ({ finding }: Evidence) => {
  const isCompared =
    finding === 'intact' ||
    finding === 'partly-covered' ||
    finding === 'modified' ||
    finding === 'run-missing'
  return isCompared ? finding : 'not-checked'
}

/** The evidence of a journal that is taken at its word. */
export const unverified = (
  { entries, hashes }: JournalLines,
  finding: JournalFinding,
): Evidence => ({
  finding: entries.length === 0 ? 'no-journal' : finding,
  entries,
  sha256: hashes.at(-1) ?? null,
  lines: entries.length,
})

/** @param host the name of this host; null if it doesn't matter why a journal isn't covered */
export const compareWithStore = (
  journal: JournalLines,
  stored: Stored,
  host: string | null,
): Evidence => {
  const { entries, hashes, record, damage } = journal
  const { checkpoint } = stored
  const lines = damage === null ? entries.length : 0
  const rejected = (finding: JournalFinding): Evidence => ({
    finding,
    entries: [],
    sha256: null,
    lines,
  })
  if (damage !== null || (record !== null && !haveSameSubjects(record, stored.record)))
    return rejected('modified')
  if (checkpoint === null || record === null) return unverified(journal, 'no-checkpoint')

  if (
    !entries.some(({ event }) => event.type === 'run' && event.owner.runId === checkpoint.runId)
  ) {
    const ranHere = host !== null && checkpoint.host === plainName(host)
    return ranHere ? rejected('run-missing') : unverified(journal, 'other-host')
  }
  if (hashes[checkpoint.entries - 1] !== checkpoint.sha256) return rejected('modified')

  const later = entries.slice(checkpoint.entries)
  const isIntact = later.every(({ event }) => closesRun(event, stored))
  return {
    finding: isIntact ? 'intact' : 'partly-covered',
    entries: entries.slice(0, checkpoint.entries),
    sha256: checkpoint.sha256,
    lines,
  }
}

/**
 * A run can't know the hash of the lines that say that it has written its checkpoint. Their text
 * may be forged.
 */
const closesRun = (event: RotationEvent, { record, ending }: Stored): boolean => {
  switch (event.type) {
    case 'record':
      return isDeepStrictEqual(event.record, record)
    case 'finished':
      return event.outcome === ending?.outcome
    case 'stopped':
      return isDeepStrictEqual(problemsToHold(event.problems), record.held?.problems ?? [])
    default:
      return false
  }
}
