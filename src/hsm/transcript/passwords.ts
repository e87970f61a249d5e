import type { Found } from './identifiers.js'

/** A password that was typed into a program, and the program's dialog until then. */
export interface TypedPassword {
  readonly password: string
  readonly before: string
}

/** Parts of a password from this length on are hidden, because echoes get cut and wrapped. */
const PIECE = 4

/** Finds a password and its parts, as they were typed or as JSON has them. */
export const findPieces = (text: string, { password, before }: TypedPassword): Found[] => {
  const found: Found[] = []
  const isEchoed = text.includes(password)
  for (const form of new Set([password, JSON.stringify(password).slice(1, -1)])) {
    for (let from = 0; from < text.length; from += 1) {
      let to = from
      while (to < text.length && form.includes(text.slice(from, to + 1))) to += 1
      const piece = text.slice(from, to)
      const isRepainted = isEchoed && piece !== '' && form.startsWith(piece) && text[to] === '\r'
      // To hide one of the utility's own words would tell that the password contains it.
      if (piece === form || isRepainted || (piece.length >= PIECE && !before.includes(piece)))
        found.push({ from, to, kind: 'password', value: password })
    }
  }
  return found
}

/**
 * Returns a pattern for a whole password as a wrapper or a crash may print it: in base64, in another
 * case, with codes for characters, or with backslashes and other signs between them.
 */
export const anySpelling = (password: string): RegExp => {
  const characters = [...password].map((character, at) => {
    const code = character.codePointAt(0) ?? 0
    const forms = String.raw`(?:(?:\\u\{?|[\\0]x|%)0*${code.toString(16)}|${code}|${literal(character)})`
    // A gap ends at the next character, or a row of signs would take exponential time.
    return at === 0 ? forms : String.raw`(?:(?!${forms})\W){0,12}${forms}`
  })
  const base64 = literal(Buffer.from(password).toString('base64'))
  return new RegExp(`(${characters.join('')}|${base64})`, 'dgi')
}

const literal = (text: string): string => text.replace(/\W/g, '\\$&')
