import { LOG_ENTRY } from '../cloudhsm-cli/log.js'
import { SEQUENCE } from '../process/output.js'
import { type Found, findAll, findByForm, findByPlace } from './identifiers.js'
import { anySpelling, findPieces, type TypedPassword } from './passwords.js'

/** Colors and log entries can be in the middle of a word, so text is also read without them. */
const WITHOUT_COLORS = new RegExp(`${SEQUENCE.source}|[^\\P{Cc}\\t\\r\\n]`, 'gu')
const WITHOUT_LOG = new RegExp(`${LOG_ENTRY.source}|${SEQUENCE.source}`, 'g')
const WITHOUT_LINES = new RegExp(`${WITHOUT_LOG.source}|[\\r\\n]`, 'g')

/** Replaces passwords, addresses, IDs and names by placeholders such as `<user-1>`. */
export class Placeholders {
  /** By value, in lower case, because the utilities change the case of names. */
  readonly #kinds = new Map<string, string>()
  readonly #names: RegExp
  readonly #passwords: readonly { readonly value: string; readonly pattern: RegExp }[]
  readonly #given = new Map<string, string>()
  readonly #counts = new Map<string, number>()

  /**
   * @param texts a name that one of these has in a known place is then hidden in any place
   * @param known more such names, with their kinds
   * @param passwords those of all sessions, because a wrapper may show what another one typed
   */
  constructor(
    texts: readonly string[],
    known: ReadonlyMap<string, string>,
    passwords: ReadonlySet<string>,
  ) {
    this.#passwords = [...passwords].map((value) => ({ value, pattern: anySpelling(value) }))
    for (const [value, kind] of known) this.#kinds.set(value.toLowerCase(), kind)
    for (const text of texts) {
      for (const { value, kind } of findByPlace(
        withMovesAsReturns(text).replace(WITHOUT_LOG, ''),
      )) {
        // Otherwise a label such as "0" would hide every error code. Long values are no names.
        if (!/^(?:\d{1,3}|\W+|.{256,})$/.test(value)) this.#kinds.set(value.toLowerCase(), kind)
      }
    }
    const names = [...this.#kinds.keys()]
      .sort((a, b) => b.length - a.length)
      .map((name) => name.replace(/\W/g, '\\$&'))
    // The role "admin" stays, even if a user has that name.
    const start = String.raw`(?<![a-z\d])(?<!role"?:? "?[\w(-]{0,20})`
    this.#names = new RegExp(`${start}(${names.join('|') || '(?!)'})(?![a-z\\d])`, 'dgi')
  }

  /** Returns the placeholder of a value. */
  of({ kind, value }: Pick<Found, 'kind' | 'value'>): string {
    const key = kind === 'password' ? `\n${value}` : value.toLowerCase()
    const given = this.#given.get(key)
    if (given !== undefined) return given
    const name = kind === 'name' ? (this.#kinds.get(key) ?? kind) : kind
    const number = (this.#counts.get(name) ?? 0) + 1
    this.#counts.set(name, number)
    this.#given.set(key, `<${name}-${number}>`)
    return `<${name}-${number}>`
  }

  /** Returns the text with placeholders. Its control characters stay. */
  replaceIn(raw: string, passwords: readonly TypedPassword[] = []): string {
    const readings = readingsOf(withMovesAsReturns(raw))
    const places = [
      ...placesIn([...readings, without(raw, WITHOUT_LINES)], (text) => [
        ...passwords.flatMap((typed) => findPieces(text, typed)),
        ...this.#passwords.flatMap(({ value, pattern }) =>
          findAll(text, [['password', pattern]]).map((found) => ({ ...found, value })),
        ),
      ]),
      ...placesIn(readings, (text) => [
        ...findByForm(text),
        ...findByPlace(text),
        ...findAll(text, [['name', this.#names]]),
      ]),
    ]
    // Of two that overlap, the longer one gets the placeholder, and both are hidden.
    const owners = new Map<number, Found>()
    for (const { found, at } of places.sort((a, b) => b.at.length - a.at.length)) {
      const owner = at.map((position) => owners.get(position)).find(Boolean) ?? found
      for (const position of at) owners.set(position, owners.get(position) ?? owner)
    }
    const shown = new Set<Found>()
    return raw.replace(/./gs, (character, position: number) => {
      const owner = owners.get(position)
      if (owner === undefined) return character
      if (shown.has(owner)) return ''
      shown.add(owner)
      return this.of(owner)
    })
  }
}

/** A text without some parts, and the place of each of its characters in the whole. */
interface Reading {
  readonly text: string
  readonly positions: readonly number[]
}

/** What is drawn after a move of the cursor doesn't continue the last word. The length stays. */
const withMovesAsReturns = (raw: string): string =>
  raw.replace(SEQUENCE, (part) => (/\[.*[GH]$/.test(part) ? '\r'.repeat(part.length) : part))

const placesIn = (readings: readonly Reading[], find: (text: string) => Found[]) =>
  readings.flatMap(({ text, positions }) =>
    find(text).map((found) => ({ found, at: positions.slice(found.from, found.to) })),
  )

const readingsOf = (raw: string): Reading[] => {
  const whole = without(raw, WITHOUT_COLORS)
  const answer = without(raw, WITHOUT_LOG)
  // A window's title is inside a sequence.
  const sequences = [...raw.matchAll(SEQUENCE)].map(({ 0: text, index }) => ({
    text,
    positions: Array.from({ length: text.length }, (_, at) => index + at),
  }))
  const titles = sequences.filter(({ text }) => text[1] === ']')
  // In a string, the letter of an escaped line end would pass for the beginning of the next word.
  const unescaped = { ...whole, text: whole.text.replace(/\\[nrt]/g, '  ') }
  return [whole, ...[answer, unescaped].filter(({ text }) => text !== whole.text), ...titles]
}

const without = (raw: string, skipped: RegExp): Reading => {
  const positions: number[] = []
  let at = 0
  for (const { 0: part, index } of [...raw.matchAll(skipped), { 0: '', index: raw.length }]) {
    for (; at < index; at += 1) positions.push(at)
    at += part.length
  }
  return { text: raw.replace(skipped, ''), positions }
}
