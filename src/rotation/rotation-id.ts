import type { RotationId } from '../domain/ids.js'

/**
 * A rotation ID: sorts by time, to the millisecond, and does not repeat on machines that know nothing of each other.
 * @param random two characters of `[a-z0-9]`
 */
export const rotationIdAt = (now: Date, random: string): RotationId => {
  const stamp = now.toISOString().replaceAll(/[-:]/g, '')
  const milliseconds = now.getUTCMilliseconds().toString(36).padStart(2, '0')
  return `r-${stamp.slice(0, 8)}-${stamp.slice(9, 15)}-${milliseconds}${random}` as RotationId
}

/** When the rotation was begun, to the second: its ID says so where its first journal is lost. In milliseconds since 1970. */
export const beginningOf = (rotationId: RotationId): number => {
  const [, day = '', time = ''] = rotationId.split('-')
  const [date, clock] = [day.replace(/(....)(..)(..)/, '$1-$2-$3'), time.replace(/(..)(..)(..)/, '$1:$2:$3')]
  return Date.parse(`${date}T${clock}Z`)
}
