import { distance } from 'fastest-levenshtein'

/** `1 HSM`, `5 HSMs`. */
export const counted = (count: number, what: string): string =>
  `${count.toLocaleString('en-US')} ${what}${count === 1 ? '' : 's'}`

/** How many of a list are shown in a sentence, unless it says otherwise. */
const SHOWN = 5

/** The items of a list, the first of them and how many more there are where it is long. */
export const cutShort = (items: readonly string[], between = ', ', shown = SHOWN): string =>
  items.length <= shown + 1
    ? items.join(between)
    : `${items.slice(0, shown).join(between)} and ${items.length - shown} more`

const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
] as const

/** A time in its two largest units: `45 s`, `2 min 14 s`, `1 h 5 min`. @param ms how long, in milliseconds */
export const durationInWords = (ms: number): string => {
  const seconds = Math.round(ms / 1000)
  const largest = UNITS.findIndex(([, size]) => seconds >= size)
  const shown = largest < 0 ? UNITS.slice(-1) : UNITS.slice(largest, largest + 2)
  let left = seconds
  const parts = shown.map(([unit, size]) => {
    const count = Math.floor(left / size)
    left -= count * size
    return [count, unit] as const
  })
  return parts
    .filter(([count], index) => count > 0 || index === 0)
    .map((part) => part.join(' '))
    .join(' ')
}

/**
 * Up to `count` of `known` that a typing mistake could have turned into `typed`, nearest first. At most a third of its
 * characters may be wrong (at least two), and case makes no difference.
 */
export const nearest = (typed: string, known: readonly string[], count = 3): string[] => {
  const tolerance = Math.max(2, typed.length / 3)
  return [...new Set(known)]
    .map((name) => ({ name, wrong: distance(typed.toLowerCase(), name.toLowerCase()) }))
    .filter(({ wrong }) => wrong <= tolerance)
    .sort((a, b) => a.wrong - b.wrong || (a.name < b.name ? -1 : 1))
    .slice(0, count)
    .map(({ name }) => name)
}

/** `text` as one word of a shell, for a command that can be pasted. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
