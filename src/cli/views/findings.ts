// The problems of a screen, for one family or for several.

import { isDeepStrictEqual } from 'node:util'
import { groupBy } from '../../core/collections.js'
import type { Step } from '../../core/errors/step.js'
import { pluralize, shortenList } from '../../core/text/format.js'
import type { Finding } from '../../family/results/findings.js'
import type { Block } from '../render/blocks.js'
import { Marked, problem } from '../render/blocks.js'
import type { Tone } from '../render/style.js'
import { joinText, paint, sortByTone } from '../render/style.js'

const TONES: Record<Finding['severity'], Tone> = {
  error: 'failed',
  unknown: 'unknown',
  note: 'warning',
}

/**
 * Returns a family's findings as problems. A screen has only one next step, so only `verbose` adds
 * their own remedies, and the details of notes.
 */
export function problemsOf(
  findings: readonly Finding[],
  next: Step | null,
  verbose = false,
): Marked[] {
  return findings.map(({ severity, message, remedy }) =>
    problem(
      TONES[severity],
      severity === 'note' && !verbose ? message.headline : message,
      verbose && !isDeepStrictEqual(remedy, next) ? remedy : null,
    ),
  )
}

/**
 * Lists the problems of families, worst first, and each only once. A problem that only some of them
 * have begins with their names.
 */
export function listProblems<One extends { readonly family: string }>(
  families: readonly One[],
  problemsIn: (one: One) => readonly Marked[],
): Marked[] {
  const all = families.flatMap((one) =>
    problemsIn(one).map((shown) => ({ family: one.family, shown })),
  )
  const count = new Set(families.map(({ family }) => family)).size
  const distinct = [...groupBy(all, ({ shown }) => JSON.stringify(shown)).values()].map((alike) => {
    const { tone, text, details } = alike[0].shown
    const names = [...new Set(alike.map(({ family }) => family))]
    return new Marked(
      tone,
      names.length < count ? joinText([`${shortenList(names)}:`, text]) : text,
      details,
    )
  })
  return withoutRepeatedDetails(sortByTone(distinct))
}

/** Prints the details that neighboring problems share only once, below the last of them. */
export function withoutRepeatedDetails(problems: readonly Marked[]): Marked[] {
  return problems.map(
    ({ tone, text, details }, at) =>
      new Marked(tone, text, isDeepStrictEqual(details, problems[at + 1]?.details) ? [] : details),
  )
}

/** Says how many notes a screen leaves out, if any. */
export function renderHiddenNotesHint(count: number): Block[] {
  return count > 0 ? [paint('detail', `Add --verbose to see ${pluralize(count, 'note')}.`)] : []
}
