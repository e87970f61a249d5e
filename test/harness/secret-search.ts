import { stripVTControlCharacters } from 'node:util'

/**
 * The length from which a piece of a secret counts as a leak. An echo can be cut, and a line can
 * wrap.
 */
const PIECE_LENGTH = 8

/**
 * Returns a function that lists the forms of these secrets in a text, even if they are encoded,
 * partial, or split by control characters or escape sequences.
 */
export function secretFinder(secrets: readonly string[]): (text: string) => string[] {
  const forms = [...new Set(secrets.flatMap(formsOf))]
  const pieces = secrets.flatMap((secret) =>
    Array.from({ length: secret.length - PIECE_LENGTH + 1 }, (_, at) =>
      secret.slice(at, at + PIECE_LENGTH),
    ),
  )
  return (text) => {
    const joined = stripVTControlCharacters(text).replace(/\p{Cc}/gu, '')
    return [
      ...forms.filter((form) => text.includes(form) || joined.includes(form)),
      ...pieces.filter((piece) => joined.includes(piece)),
    ]
  }
}

/**
 * Returns the encodings of a secret. Base64 omits the ends, which depend on the surrounding bytes.
 */
function formsOf(secret: string): string[] {
  const bytes = Buffer.from(secret)
  const hex = bytes.toString('hex')
  const base64 = [0, 1, 2].map((offset) =>
    Buffer.concat([Buffer.alloc(offset), bytes])
      .toString('base64')
      .replace(/=+$/, '')
      .slice(Math.ceil((offset * 4) / 3), -1),
  )
  return [
    secret,
    [...secret].reverse().join(''),
    ...base64,
    ...base64.map((text) => text.replaceAll('+', '-').replaceAll('/', '_')),
    hex,
    hex.toUpperCase(),
    hex.replaceAll(/../g, '$& ').trimEnd(),
    encodeURIComponent(secret),
    hex.replaceAll(/../g, '%$&'),
    hex.toUpperCase().replaceAll(/../g, '%$&'),
    hex.replaceAll(/../g, '\\u00$&'),
    JSON.stringify(secret).slice(1, -1),
    [...secret].join('\0'),
  ]
}
