/** `2026-03-01 03:15:00`. @param at UTC, ISO 8601 */
export const formatTime = (at: string): string => at.slice(0, 19).replace('T', ' ')

/** Leaves out the date if it's that of `startedAt`. */
export const formatClock = (at: string, startedAt: string): string =>
  at.slice(0, 10) === startedAt.slice(0, 10) ? at.slice(11, 19) : formatTime(at)

export const millisecondsBetween = (from: string, until: string): number => Date.parse(until) - Date.parse(from)
