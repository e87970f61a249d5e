import { printableJson } from '../../common/printable.js'

/** In characters. Only the last piece is shorter. */
const PIECE_LENGTH = 64 * 1024

/**
 * `JSON.stringify(document, null, 2)` and a newline, safe for a terminal. It comes in pieces, so
 * that a document of 100,000 rows is never in memory as one string.
 */
export function* jsonPieces(document: object): Generator<string> {
  let piece = ''
  for (const part of partsOf(document)) {
    piece += part
    if (piece.length < PIECE_LENGTH) continue
    yield printableJson(piece)
    piece = ''
  }
  yield printableJson(`${piece}\n`)
}

/** Each item of a top-level list is one part. The long lists of every document are there. */
function* partsOf(document: object): Generator<string> {
  let before = '{'
  for (const [name, value] of Object.entries(document)) {
    const isList = Array.isArray(value) && value.length > 0
    const start = isList ? '[' : stringify(value, '  ')
    if (start === undefined) continue
    yield `${before}\n  ${JSON.stringify(name)}: ${start}`
    if (isList) yield* itemsOf(value)
    before = ','
  }
  yield before === '{' ? '{}' : '\n}'
}

function* itemsOf(list: readonly unknown[]): Generator<string> {
  for (const [index, item] of list.entries())
    yield `${index === 0 ? '' : ','}\n    ${stringify(item, '    ') ?? 'null'}`
  yield '\n  ]'
}

const stringify = (value: unknown, indent: string): string | undefined =>
  JSON.stringify(value, null, 2)?.replaceAll('\n', `\n${indent}`)
