import type { RotationId } from '../common/ids.js'

/**
 * A rotation ID: sorts by time, to the millisecond, and does not repeat on machines that know nothing of each other.
 * @param random two characters of `[a-z0-9]`
 */
export const rotationIdAt = (now: Date, random: string): RotationId => {
  const stamp = now.toISOString().replaceAll(/[-:]/g, '')
  const milliseconds = now.getUTCMilliseconds().toString(36).padStart(2, '0')
  return `r-${stamp.slice(0, 8)}-${stamp.slice(9, 15)}-${milliseconds}${random}` as RotationId
}
