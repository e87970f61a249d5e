import { type ParseError, parse, stripComments } from 'jsonc-parser'
import { tryOrNull } from '../try-or-null.js'
import { parseJson } from './json.js'

/** Parses JSON that may have comments and trailing commas. It returns null where `parseJson` does. */
export function parseJsonc(text: string): unknown {
  const errors: ParseError[] = []
  // The detour through plain JSON gives the result the same limit on nesting.
  const json = tryOrNull(() => JSON.stringify(parse(text, errors, { allowTrailingComma: true })))
  return json && errors.length === 0 ? parseJson(json) : null
}

/** Tells whether a JSON text has a comment. */
export function hasComments(text: string): boolean {
  return stripComments(text) !== text
}
