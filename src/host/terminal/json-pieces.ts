import { printableJson } from './printable.js'

/** How long a piece is at least, but for the last one, in characters. */
const PIECE = 64 * 1024
/** So many members of a list are written at once. */
const TOGETHER = 64

/**
 * A document as `JSON.stringify(document, null, 2)` writes it, with a line end behind it and fit for a terminal, in pieces:
 * one of 100,000 rows is never held as a whole.
 */
export function* jsonPieces(document: object): Generator<string> {
  let piece = ''
  for (const part of partsOf(document, '')) {
    piece += part
    if (piece.length < PIECE) continue
    yield printableJson(piece)
    piece = ''
  }
  yield printableJson(`${piece}\n`)
}

/** @param indent the indentation of the value's line */
function* partsOf(value: unknown, indent: string): Generator<string> {
  if (!isLong(value)) yield written(value, indent) ?? 'null'
  else if (Array.isArray(value) && !value.some(isLong)) {
    for (let at = 0; at < value.length; at += TOGETHER) {
      const list = written(value.slice(at, at + TOGETHER), indent) ?? ''
      yield `${at === 0 ? '[' : ','}${list.slice(1, list.lastIndexOf('\n'))}`
    }
    yield `\n${indent}]`
  } else {
    const [opening, closing] = Array.isArray(value) ? '[]' : '{}'
    let before = opening
    for (const [name, member] of Object.entries(value)) {
      // What JSON has no form for is left out, or null in a list.
      if (!Array.isArray(value) && !isLong(member) && written(member, '') === undefined) continue
      yield `${before}\n${indent}  ${Array.isArray(value) ? '' : `${JSON.stringify(name)}: `}`
      yield* partsOf(member, `${indent}  `)
      before = ','
    }
    yield `\n${indent}${closing}`
  }
}

const written = (value: unknown, indent: string): string | undefined =>
  JSON.stringify(value, null, 2)?.replaceAll('\n', `\n${indent}`)

/** Whether there is a long list in it, and it is written as its own members say. */
const isLong = (value: unknown): value is object => {
  if (Array.isArray(value)) return value.length > TOGETHER || value.some(isLong)
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return false
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).some(isLong)
}
