// Finds the times during which a family's history may lack runs.

import { isoTime } from '../core/io/clock.js'
import { formatDay } from '../core/text/format.js'
import type { JournalsRead } from '../family/regions/read-journals.js'
import type { RegionState } from '../family/state/document.js'
import { DAY_MS, journalOfStates, mergeJournals } from '../family/state/journal.js'
import type { RunEntry } from './run-entries.js'

/** A time during which runs may be missing. Times are UTC, ISO 8601. */
export interface HistoryGap {
  /**
   * Why they may be missing:
   * - `no-journal`: no run has written a journal yet.
   * - `before-journal`: the journal began later than the family, or has lost its oldest runs.
   * - `routine-dropped`: a full journal has dropped successful routine runs.
   * - `too-many-runs`: some runs had used up their versions of the secret.
   * - `unlisted-run`: a state remembers a run that no journal has.
   */
  readonly cause:
    | 'no-journal'
    | 'before-journal'
    | 'routine-dropped'
    | 'too-many-runs'
    | 'unlisted-run'
  /** Null if the gap reaches back to the family's beginning. */
  readonly from: string | null
  readonly until: string
}

/**
 * Returns the gaps of a family's history, oldest first within each cause.
 * @param rows the result of `listRuns` for these journals
 * @param now milliseconds since 1970
 */
export function findGaps(
  journals: JournalsRead,
  rows: readonly RunEntry[],
  states: readonly RegionState[],
  now: number,
): HistoryGap[] {
  const { runs, droppedUntil, errors } = journals
  // Another family's journal may have a rotation of the admins that they share.
  const unlisted = rows.filter(({ host, kind }) => host === null && kind !== 'rotate-admin')
  // A first repair leaves no entry in the states, but it does leave a password.
  const { familySince } = mergeJournals([journals, journalOfStates(states)])
  const traces = [...unlisted.map(({ at }) => at), ...(familySince ? [familySince] : [])]
  const beginning = runs[0]?.at
  if (beginning === undefined) {
    const isMissing = traces.length > 0 && errors.size === 0
    return isMissing ? [{ cause: 'no-journal', from: null, until: isoTime(now) }] : []
  }

  const gaps: HistoryGap[] = []
  const isLate = droppedUntil.other !== null || traces.some((at) => at < beginning)
  const completeSince = [beginning, droppedUntil.other ?? beginning].sort()[1] as string
  if (isLate) gaps.push({ cause: 'before-journal', from: null, until: completeSince })
  if (droppedUntil.routine !== null && droppedUntil.routine > completeSince)
    gaps.push({ cause: 'routine-dropped', from: null, until: droppedUntil.routine })
  for (const { savedAt } of runs.filter(({ isLastOfDay }) => isLastOfDay))
    extend(gaps, 'too-many-runs', savedAt, isoTime(Math.min(now, Date.parse(savedAt) + DAY_MS)))
  for (const { at } of unlisted.toReversed())
    if (at > completeSince) extend(gaps, 'unlisted-run', at, at)
  return gaps
}

/** Adds a gap, or extends the last one if that has the same cause, and reaches into the same day. */
function extend(gaps: HistoryGap[], cause: HistoryGap['cause'], from: string, until: string): void {
  const last = gaps.at(-1)
  if (last?.cause === cause && formatDay(from) <= formatDay(last.until))
    gaps[gaps.length - 1] = { ...last, until }
  else gaps.push({ cause, from, until })
}
