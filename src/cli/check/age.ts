import type { PasswordAge } from '../../check/result.js'
import { counted, formatDuration } from '../../common/text.js'

const DAY_MS = 86_400_000

/** A password's age against `every`: `24 of 90 d`, or `24 d` without that. */
export const formatAge = (ageMs: number, everyMs: number | null): string => {
  const days = Math.floor(ageMs / DAY_MS)
  if (everyMs === null) return `${days} d`
  if (everyMs % DAY_MS === 0) return `${days} of ${everyMs / DAY_MS} d`
  return `${formatDuration(ageMs)} of ${formatDuration(everyMs)}`
}

/** The same for a page, which has room: `97 of 90 days, overdue`. */
export const describeAge = ({ ageMs, everyMs, isOverdue }: PasswordAge): string => {
  const overdue = isOverdue ? ', overdue' : ''
  if (ageMs === null) return `not known${overdue}`
  const days = Math.floor(ageMs / DAY_MS)
  if (everyMs === null) return counted(days, 'day')
  if (everyMs % DAY_MS === 0) return `${days} of ${counted(everyMs / DAY_MS, 'day')}${overdue}`
  return `${formatDuration(ageMs)} of ${formatDuration(everyMs)}${overdue}`
}
