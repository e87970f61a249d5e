import { CommandLine, type Hint } from '../../common/errors.js'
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
  const heading = isShared ? [] : [paint('heading', `Next, for ${last.family}:`)]
  return [...heading, ...renderStep(last.next)]
}

/** Renders a step. If it has two commands, an empty line sets the second choice off from the first. */
export function renderStep(hints: readonly Hint[]): Line[] {
  return hints.flatMap((hint, at) =>
    typeof hint === 'string' && hints[at - 1] instanceof CommandLine ? ['', hint] : hint,
  )
}
