// Formats numbers, lists and times for people. Times that are passed in must be ISO 8601 in UTC.
import { distance } from 'fastest-levenshtein'
import prettyMs from 'pretty-ms'

export { quote as shellQuote } from 'shlex'

/** Formats a count with its noun, as `1 HSM` or `5 HSMs`. */
export function pluralize(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`
}

/**
 * Formats a long list as `a, b, c, d, e and 7 more`. It's only for screens, since JSON is never
 * shortened. A message puts a long list into a `Listing` instead.
 */
export function shortenList(items: readonly string[], separator = ', ', limit = 5): string {
  return items.length <= limit + 1
    ? items.join(separator)
    : `${items.slice(0, limit).join(separator)} and ${items.length - limit} more`
}

/** Formats a duration in its two largest units, spelled as in lockstep.yaml: `45s`, `2m 14s`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return seconds > 0 ? prettyMs(seconds * 1000, { unitCount: 2 }) : '0s'
}

/**
 * Returns up to three names for "Did you mean", nearest first. Case is ignored. A candidate may
 * differ in two characters, or in a third of those typed if that is more.
 */
export function closestMatches(typed: string, candidates: readonly string[]): string[] {
  const tolerance = Math.max(2, typed.length / 3)
  return [...new Set(candidates)]
    .map((name) => ({ name, edits: distance(typed.toLowerCase(), name.toLowerCase()) }))
    .filter(({ edits }) => edits <= tolerance)
    .sort((a, b) => a.edits - b.edits || (a.name < b.name ? -1 : 1))
    .slice(0, 3)
    .map(({ name }) => name)
}

/**
 * Formats a list as `a, b and c`. The locale is British, because the American one puts a comma
 * before `and`.
 */
export function formatList(items: readonly string[], word: 'and' | 'or' = 'and'): string {
  const type = word === 'and' ? 'conjunction' : 'disjunction'
  return new Intl.ListFormat('en-GB', { type }).format(items)
}

/** Returns a text with its first letter in upper case. */
export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Formats a time as `2 days ago` or `in 78 days`. `now` is in milliseconds since 1970. */
export function formatRelative(at: string, now: number): string {
  const ms = now - Date.parse(at)
  if (Math.abs(ms) < 60_000) return 'just now'
  const days = Math.abs(ms) / (24 * 3_600_000)
  const span =
    days >= 1
      ? pluralize(Math.round(days), 'day')
      : prettyMs(Math.abs(ms), { unitCount: 1, verbose: true })
  return ms > 0 ? `${span} ago` : `in ${span}`
}

/** Returns the text before the first line feed, or all of it if there is none. */
export function firstLine(text: string): string {
  return text.split('\n')[0] as string
}

/** Formats a time as `2026-12-02`. */
export function formatDay(at: string): string {
  return at.slice(0, 10)
}

/** Formats a time as `2026-12-02 03:15`, for a column whose title says UTC. */
export function formatTableTime(at: string): string {
  return `${formatDay(at)} ${at.slice(11, 16)}`
}

/** Formats a time as `2026-12-02 03:15 UTC`. */
export function formatMinute(at: string): string {
  return `${formatTableTime(at)} UTC`
}

/** Formats a time as `2026-12-02 03:15:00`. */
export function formatSecond(at: string): string {
  return `${formatDay(at)} ${at.slice(11, 19)}`
}

/**
 * Returns the lines that aren't blank, trimmed. Match patterns against these lines instead of the
 * whole text. There, a pattern that begins with `^\s*` would scan a run of blank lines again from
 * each line in the run, which takes quadratic time.
 */
export function nonBlankLines(text: string): string[] {
  return text
    .split(/\n+/)
    .map((line) => line.trim())
    .filter((line) => line !== '')
}

/**
 * Returns a sentence with its first letter in lower case, so that it can continue another. A name
 * such as "AWS" or "Secrets Manager" keeps its capital.
 */
export function uncapitalize(sentence: string): string {
  return sentence.replace(/^(?!Secrets M|Region|Node)[A-Z](?=[a-z']*\b)/, (letter) =>
    letter.toLowerCase(),
  )
}
