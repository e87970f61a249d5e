import { formatDuration } from '../../common/text.js'

const DAY_MS = 86_400_000

/** A password's age against `every`: `24 of 90 d`, or `24 d` without that. */
export const formatAge = (ageMs: number, everyMs: number | null): string => {
  const days = Math.floor(ageMs / DAY_MS)
  if (everyMs === null) return `${days} d`
  if (everyMs % DAY_MS === 0) return `${days} of ${everyMs / DAY_MS} d`
  return `${formatDuration(ageMs)} of ${formatDuration(everyMs)}`
}
