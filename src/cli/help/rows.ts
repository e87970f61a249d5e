import { READABLE } from '../terminal/wrap.js'

/** A longer term gets a line of its own. */
const LONGEST_TERM = 28

/** Puts terms and their meanings in two columns, or below each other on a narrow terminal. */
export const rows = (
  terms: readonly (readonly [term: string, meaning: string])[],
  width: number,
): string[] => {
  const lengths = terms.map(([term]) => term.length).filter((length) => length <= LONGEST_TERM)
  const longest = Math.max(2, ...lengths)
  const column = width - longest - 4 < READABLE ? 2 : longest
  return terms.flatMap(([term, meaning]) => {
    if (term.length <= column) return `  ${term.padEnd(column)}  ${meaning}`
    return [`  ${term}`, `  ${' '.repeat(column)}  ${meaning}`]
  })
}
