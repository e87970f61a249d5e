import type { RotationId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import {
  haveSameClusters,
  haveSameSubjects,
  isProblemOf,
  type PendingRecord,
} from '../record/pending-record.js'
import { type Entry, entrySchema, type RotationEvent } from './events.js'
import { withQuotedText } from './quote-text.js'

/** Returns the entry that a line has, or null if lockstep can't have written it there. */
export type ParseEntry = (json: unknown) => Entry | null

/**
 * Parses the entries of one journal, the first one first. That one is a run of the rotation, and
 * settles the users and clusters. So one record of a journal has all the users and clusters that
 * its advice can name. Free text comes back in quotes.
 */
export const entryParser = (rotationId: RotationId): ParseEntry => {
  let first: PendingRecord | null = null
  return (json) => {
    const { data: entry } = entrySchema.safeParse(json)
    if (entry === undefined) return null
    if (first === null && entry.event.type === 'run') first = entry.event.record
    if (first?.rotationId !== rotationId || !belongsTo(first, entry.event)) return null
    return { at: entry.at, event: withQuotedText(entry.event) }
  }
}

/** These name other clusters in a command, and end a run before it opens its journal. */
const NEVER_IN_A_JOURNAL: readonly Problem['code'][] = ['CLONE_NOT_LISTED', 'CLUSTERS_BEHIND']

const belongsTo = (first: PendingRecord, event: RotationEvent): boolean => {
  const isOwn = (problem: Problem) =>
    !NEVER_IN_A_JOURNAL.includes(problem.code) && isProblemOf(first, problem)
  switch (event.type) {
    case 'run':
    case 'record':
      return event.record.rotationId === first.rotationId && haveSameSubjects(event.record, first)
    case 'targets':
      return haveSameClusters(event.clusters, first.clusters)
    case 'problem':
      return isOwn(event.problem)
    case 'stopped':
      return event.problems.every(isOwn)
    default:
      return true
  }
}
