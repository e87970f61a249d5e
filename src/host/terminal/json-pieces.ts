import { printableJson } from './printable.js'

/** In characters. Only the last piece is shorter. */
const PIECE_LENGTH = 64 * 1024
/** How many items of an array are serialized at once. */
const BATCH = 64

/**
 * `JSON.stringify(document, null, 2)` and a newline, safe for a terminal. It comes in pieces, so that a document of
 * 100,000 rows is never in memory as one string.
 */
export function* jsonPieces(document: object): Generator<string> {
  let piece = ''
  for (const part of partsOf(document, '')) {
    piece += part
    if (piece.length < PIECE_LENGTH) continue
    yield printableJson(piece)
    piece = ''
  }
  yield printableJson(`${piece}\n`)
}

/** @param indent the indentation of the value's line */
function* partsOf(value: unknown, indent: string): Generator<string> {
  if (!isLong(value)) yield stringify(value, indent) ?? 'null'
  else if (Array.isArray(value) && !value.some(isLong)) {
    for (let index = 0; index < value.length; index += BATCH) {
      const list = stringify(value.slice(index, index + BATCH), indent) ?? ''
      yield `${index === 0 ? '[' : ','}${list.slice(1, list.lastIndexOf('\n'))}`
    }
    yield `\n${indent}]`
  } else {
    const [opening, closing] = Array.isArray(value) ? '[]' : '{}'
    let before = opening
    for (const [name, member] of Object.entries(value)) {
      // As in JSON.stringify, undefined is omitted from an object and is null in an array.
      if (!Array.isArray(value) && !isLong(member) && stringify(member, '') === undefined) continue
      yield `${before}\n${indent}  ${Array.isArray(value) ? '' : `${JSON.stringify(name)}: `}`
      yield* partsOf(member, `${indent}  `)
      before = ','
    }
    yield `\n${indent}${closing}`
  }
}

const stringify = (value: unknown, indent: string): string | undefined =>
  JSON.stringify(value, null, 2)?.replaceAll('\n', `\n${indent}`)

/** Whether it contains a long array, and has no `toJSON` of its own. */
const isLong = (value: unknown): value is object => {
  if (Array.isArray(value)) return value.length > BATCH || value.some(isLong)
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return false
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).some(isLong)
}
