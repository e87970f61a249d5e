/** Control characters, invisible and bidirectional formatting characters, and lone surrogates. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cs}]/gu
const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/**
 * One line with escapes such as `\x1b`, so that text from AWS, an HSM or a file can't control the
 * terminal.
 */
export const printable = (text: string): string =>
  text.replace(
    UNPRINTABLE,
    (character) => SHORT[character] ?? escaped(character.codePointAt(0) ?? 0),
  )

/** Like `printable`, but keeps the line breaks. */
export const printableLines = (text: string): string => text.split('\n').map(printable).join('\n')

/**
 * Indented JSON with a final newline, safe for a terminal. `JSON.stringify` alone escapes only the
 * control characters below U+0020.
 */
export const formatJson = (document: object): string => {
  const json = `${JSON.stringify(document, null, 2)}\n`
  if (!/[^\n -~]/.test(json)) return json
  return json.replace(UNPRINTABLE, (character) => (character < ' ' ? character : utf16(character)))
}

/**
 * Yields the text of `formatJson` in pieces, one for each item of an array, so that a large
 * document is never in memory as a whole.
 * @param key a top-level key of the document, whose value is that array
 */
export function* formatJsonInPieces<Key extends string>(
  document: Readonly<Record<Key, readonly object[]>>,
  key: Key,
): Generator<string> {
  const items = document[key]
  const frame = formatJson({ ...document, [key]: [] })
  const opening = `\n  "${key}": [`
  const end = frame.indexOf(opening) + opening.length
  yield frame.slice(0, end)
  for (const [index, item] of items.entries()) {
    const text = `\n${formatJson(item).trimEnd()}`.replaceAll('\n', '\n    ')
    yield index < items.length - 1 ? `${text},` : `${text}\n  `
  }
  yield frame.slice(end)
}

const escaped = (code: number): string => {
  if (code <= 0xff) return `\\x${code.toString(16).padStart(2, '0')}`
  return code <= 0xffff ? `\\u${code.toString(16).padStart(4, '0')}` : `\\u{${code.toString(16)}}`
}

const utf16 = (character: string): string =>
  character
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('')
