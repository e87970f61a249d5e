import { formatDuration } from '../../common/text.js'

const DAY_MS = 86_400_000

/** `2026-12-26`, in UTC. */
export const formatDay = (at: string): string => at.slice(0, 10)

/** `2026-12-26 09:14 UTC`. */
export const formatMinute = (at: string): string => `${formatDay(at)} ${at.slice(11, 16)} UTC`

/** A password's age against `every`: `24 of 90 d`, or `24 d` without that. */
export const formatDays = (ageMs: number, everyMs: number | null): string => {
  const days = Math.floor(ageMs / DAY_MS)
  if (everyMs === null) return `${days} d`
  if (everyMs % DAY_MS === 0) return `${days} of ${everyMs / DAY_MS} d`
  return `${formatDuration(ageMs)} of ${formatDuration(everyMs)}`
}
