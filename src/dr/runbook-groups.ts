// Finds the families for which the runbook would say the same, so that it says it once.

import { distinctBy, groupBy } from '../core/collections.js'
import { formatList } from '../core/text/format.js'

/** Some of a runbook's families, and the ways in which its template names them. */
interface FamilyGroup<Facts> {
  readonly families: readonly [Facts, ...Facts[]]
  readonly isSeveral: boolean
  /** Whether the runbook has no other family. */
  readonly isEveryFamily: boolean
  /** Their names, as a list in a sentence. */
  readonly groupTitle: string
  /** Their names, joined by "or". */
  readonly anyOf: string
  /** The `groupTitle`, or "every family" if they are several, and the runbook has no other. */
  readonly label: string
  /** The family in a command: the name of the only one, or else the placeholder `FAMILY`. */
  readonly argument: string
}

/**
 * Returns each distinct value of the families, in the order in which they first appear, together
 * with the families that have it.
 * @param valuesOf returns a family's values, which are compared as JSON. Each must have all that its
 *   section of the template shows, or families that differ would get the same text.
 */
export function groupFamilies<Facts extends { readonly family: string }, Value extends object>(
  families: readonly Facts[],
  valuesOf: (facts: Facts) => Value[],
): (Value & FamilyGroup<Facts>)[] {
  const entries = families.flatMap((facts) =>
    distinctBy(valuesOf(facts), (value) => JSON.stringify(value)).map((value) => ({
      facts,
      value,
    })),
  )
  const groups = groupBy(entries, ({ value }) => JSON.stringify(value))
  return [...groups.values()].map(([first, ...others]) => {
    const members = [first.facts, ...others.map(({ facts }) => facts)] as const
    const isSeveral = others.length > 0
    const isEveryFamily = members.length === families.length
    const names = members.map(({ family }) => family)
    const groupTitle = formatList(names)
    return {
      ...first.value,
      families: members,
      isSeveral,
      isEveryFamily,
      groupTitle,
      anyOf: formatList(names, 'or'),
      label: isSeveral && isEveryFamily ? 'every family' : groupTitle,
      argument: isSeveral ? 'FAMILY' : first.facts.family,
    }
  })
}
