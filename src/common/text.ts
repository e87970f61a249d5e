import { distance } from 'fastest-levenshtein'

/** `1 HSM`, `5 HSMs`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`
}

/** `a, b, c, d, e and 7 more`. */
export function cutShort(items: readonly string[], between = ', ', shown = 5): string {
  return items.length <= shown + 1
    ? items.join(between)
    : `${items.slice(0, shown).join(between)} and ${items.length - shown} more`
}

export function truncate(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}...` : text
}

/** Shows the two largest units: `45 s`, `2 min 14 s`, `1 h 5 min`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000)
  if (seconds < 60) return `${seconds} s`
  const parts = [
    { count: Math.floor(seconds / 86_400), unit: 'd' },
    { count: Math.floor(seconds / 3_600) % 24, unit: 'h' },
    { count: Math.floor(seconds / 60) % 60, unit: 'min' },
    { count: seconds % 60, unit: 's' },
  ]
  const largest = parts.findIndex(({ count }) => count > 0)
  const shown = parts.slice(largest, largest + 2).filter(({ count }) => count > 0)
  return shown.map(({ count, unit }) => `${count} ${unit}`).join(' ')
}

/**
 * Candidates for "Did you mean", nearest first. Ignores case, and allows two wrong characters or a
 * third of them.
 */
export function nearest(typed: string, known: readonly string[], count = 3): string[] {
  const tolerance = Math.max(2, typed.length / 3)
  return [...new Set(known)]
    .map((name) => ({ name, wrong: distance(typed.toLowerCase(), name.toLowerCase()) }))
    .filter(({ wrong }) => wrong <= tolerance)
    .sort((a, b) => a.wrong - b.wrong || (a.name < b.name ? -1 : 1))
    .slice(0, count)
    .map(({ name }) => name)
}

/** Quotes `text` for a shell if it has to be quoted. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}

/** `a, b and c`. */
export function formatList(items: readonly string[], conjunction: 'and' | 'or' = 'and'): string {
  return items.length < 2
    ? items.join('')
    : `${items.slice(0, -1).join(', ')} ${conjunction} ${items.at(-1)}`
}

/** An ISO 8601 time without its milliseconds. */
export function formatTime(at: string): string {
  return at.replace(/\.\d+/, '')
}

/** The first line of a text. */
export function firstLine(text: string): string {
  return text.split('\n')[0] as string
}

/** `2026-12-02`, from a time in UTC, ISO 8601. */
export function formatDay(at: string): string {
  return at.slice(0, 10)
}

/** `2026-12-02 03:15 UTC`, from a time in UTC, ISO 8601. */
export function formatMinute(at: string): string {
  return `${formatDay(at)} ${at.slice(11, 16)} UTC`
}

/** `2026-12-02 03:15:00`, from a time in UTC, ISO 8601. */
export function formatSecond(at: string): string {
  return `${formatDay(at)} ${at.slice(11, 19)}`
}
