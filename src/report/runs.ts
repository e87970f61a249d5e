import { groupBy } from '../common/group-by.js'
import { formatDay, formatSecond } from '../common/text.js'
import type { Entry, EventOf, RotationEvent } from '../rotation/journal/events.js'

/**
 * The part of a journal that one `start`, `resume` or `rollback` wrote. Times are UTC, ISO 8601.
 */
export interface RecordedRun extends EventOf<'run'> {
  readonly from: string
  readonly until: string
  readonly entries: readonly Entry[]
}

export const runsOf = (journal: readonly Entry[]): readonly RecordedRun[] => {
  let number = 0
  const parts = groupBy(journal, ({ event }) => (event.type === 'run' ? ++number : number))
  return [...parts.values()].map((entries) => ({
    ...(entries[0].event as EventOf<'run'>),
    from: entries[0].at,
    until: (entries.at(-1) ?? entries[0]).at,
    entries,
  }))
}

/** The events of some types, each with its time. */
export const eventsOf = <Type extends RotationEvent['type']>(
  entries: readonly Entry[],
  ...types: Type[]
) =>
  entries.flatMap(({ at, event }) =>
    types.includes(event.type as Type) ? [{ at, ...(event as EventOf<Type>) }] : [],
  )

/** The signing requests of a run, each with the approvers who signed it. */
export const signingRequestsOf = ({ entries }: RecordedRun) => {
  const signatures = groupBy(eventsOf(entries, 'signed'), ({ request }) => request)
  // A request is repeated if people must sign instead of a program that failed.
  const requests = groupBy(eventsOf(entries, 'signing-requested'), ({ request }) => request)
  return [...requests.values()].map(([event]) => ({
    ...event,
    signedBy: signatures.get(event.request)?.map(({ by }) => by) ?? [],
  }))
}

/** Omits the date if it's that of `startedAt`. */
export const formatClock = (at: string, startedAt: string): string =>
  formatDay(at) === formatDay(startedAt) ? at.slice(11, 19) : formatSecond(at)

export const millisecondsBetween = (from: string, until: string): number =>
  Date.parse(until) - Date.parse(from)
