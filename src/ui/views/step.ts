import { CommandLine, type Hint } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import type { Line } from '../lines.js'
import { paint } from '../style.js'

/** A family with its next step. */
export interface FamilyStep {
  readonly family: string
  readonly next: readonly Hint[]
}

/**
 * Returns the one step with which a screen ends: that of the last family that has a step. If its
 * command is for other families too, whatever else their steps say comes first, since that names
 * what it stops. A heading names the families, unless the step is for every one.
 */
export function lastStep(families: readonly FamilyStep[]): Line[] {
  const last = families.findLast(({ next }) => next.length > 0)
  if (last === undefined) return []
  const command = String(last.next.at(-1))
  const sharing = families.filter(({ next }) => next.length > 0 && String(next.at(-1)) === command)
  const heading =
    sharing.length < families.length ? [paint('heading', `Next, for ${namesOf(sharing)}:`)] : []
  const said = sentencesOf(last)
  const others = sharing.flatMap((step) => {
    const added = sentencesOf(step).filter((sentence) => !said.includes(sentence))
    return added.length > 0 ? { ...step, text: added.join('. ') } : []
  })
  const additions = [...groupBy(others, ({ text }) => text)].map(
    ([text, alike]) => `For ${namesOf(alike)}: ${text}.`,
  )
  return [...heading, ...additions, ...renderStep(last.next)]
}

/** Returns a step's sentences, except those that lead to another command than its last. */
function sentencesOf({ next }: FamilyStep): string[] {
  return next
    .filter(
      (hint, at) =>
        typeof hint === 'string' &&
        (at === next.length - 2 || !(next[at + 1] instanceof CommandLine)),
    )
    .flatMap((hint) => String(hint).replace(/[.:]$/, '').split('. '))
}

function namesOf(families: readonly FamilyStep[]): string {
  return formatList(families.map(({ family }) => family))
}

/** Renders a step. If it has two commands, an empty line sets the second choice off from the first. */
export function renderStep(hints: readonly Hint[]): Line[] {
  return hints.flatMap((hint, at) =>
    typeof hint === 'string' && hints[at - 1] instanceof CommandLine ? ['', hint] : hint,
  )
}
