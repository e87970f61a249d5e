import { counted } from '../common/text.js'
import { type Evidence, type JournalFinding, journalCheckOf } from '../rotation/history/evidence.js'

const UNVERIFIED = 'Nothing verifies the journal that this is taken from:'

const WARNINGS: Readonly<Record<Exclude<JournalFinding, 'partly-covered'>, string | null>> = {
  intact: null,
  'no-journal': 'This host has no journal of the rotation, so this is only what the store says.',
  modified:
    "Nothing verifies the journal: it doesn't match the store, so none of its lines are shown.",
  'run-missing':
    'Nothing verifies the journal: it lacks the last run, which the store says was on this host. ' +
    'Either it was rewritten, or that run had another state folder. None of its lines are shown.',
  'no-store': `${UNVERIFIED} the store wasn't read.`,
  'no-checkpoint': `${UNVERIFIED} the store has no checkpoint of it. A run writes one only when it pauses or ends.`,
  'other-host': `${UNVERIFIED} the store's checkpoint is of another host's journal.`,
}

const uncoveredLines = ({ finding, lines, entries }: Evidence): number =>
  finding === 'intact' || finding === 'partly-covered' ? lines - entries.length : lines

/**
 * What a reader must know before anything else. Null if the store verifies all that is shown, and
 * nothing is hidden.
 */
export const journalWarningOf = (evidence: Evidence): string | null => {
  if (evidence.finding !== 'partly-covered') return WARNINGS[evidence.finding]
  const count = uncoveredLines(evidence)
  if (count === 1) return "1 later line isn't covered by the checkpoint, and isn't shown."
  return `${counted(count, 'later line')} aren't covered by the checkpoint, and aren't shown.`
}

/** What the JSON of `status` and `report` says about the journal. */
export const journalFieldsOf = (evidence: Evidence) => ({
  journalCheck: journalCheckOf(evidence),
  journalWarning: journalWarningOf(evidence),
  uncoveredLines: uncoveredLines(evidence),
})

/** The last paragraph of a report. */
export const describeJournal = ({ finding, lines, entries }: Evidence): string => {
  if (entries.length === 0)
    return 'The report shows only what the store says, and nothing from a journal.'
  const length = `The journal has ${counted(lines, 'line')}, each with the hash of the one before it.`
  if (finding === 'partly-covered')
    return `${length} The checkpoint in the store covers only the first ${entries.length}.`
  if (finding !== 'intact') return `${length} It wasn't compared with a checkpoint in the store.`
  if (entries.length === lines) return `${length} The journal matches the checkpoint in the store.`
  const rest =
    'Nothing verifies the lines after it, which close the run, and the report takes nothing from them.'
  return `${length} The journal matches the checkpoint in the store up to line ${entries.length}. ${rest}`
}
