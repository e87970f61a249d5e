import type { Hint } from '../../common/errors.js'
import type { Line } from '../lines.js'
import { paint } from '../style.js'

/** A family with its next step. */
export interface FamilyStep {
  readonly family: string
  readonly next: readonly Hint[]
}

/**
 * Returns the one step with which a screen ends: that of the last family that has a step. If the screen
 * is about several families, a heading names that family.
 */
export function lastStep(families: readonly FamilyStep[]): Line[] {
  const last = families.findLast(({ next }) => next.length > 0)
  if (last === undefined) return []
  const isShared = families.every(({ next }) => next.join() === last.next.join())
  return isShared ? [...last.next] : [paint('heading', `Next, for ${last.family}:`), ...last.next]
}
