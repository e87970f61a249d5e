import { CommandLine, type Hint } from '../../common/errors.js'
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
 * command is for other families too, it comes with the sentences of them all, since those name what it
 * stops. A heading names the families, unless the step is for every one.
 */
export function lastStep(families: readonly FamilyStep[]): Line[] {
  const last = families.findLast(({ next }) => next.length > 0)
  if (last === undefined) return []
  const command = String(last.next.at(-1))
  const sharing = families.filter(({ next }) => next.length > 0 && String(next.at(-1)) === command)
  const heading =
    sharing.length < families.length ? [paint('heading', `Next, for ${namesOf(sharing)}:`)] : []
  if (sharing.every(({ next }) => next.join() === last.next.join()))
    return [...heading, ...renderStep(last.next)]
  return [...heading, joinSentences(sharing), ...last.next.slice(-1)]
}

/** Returns what the families' steps say about their last command, and each sentence only once. */
function joinSentences(families: readonly FamilyStep[]): string {
  const sentences = families.flatMap(({ next }) => {
    // A choice between two commands is for one family, so only the usual one is left.
    const hasChoice = next.slice(0, -1).some((hint) => hint instanceof CommandLine)
    return next.slice(hasChoice ? -2 : 0, -1).flatMap((hint) => String(hint).split(/[.:]$|\. /))
  })
  return `${[...new Set(sentences)].filter(Boolean).join('. ')}:`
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
