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

/**
 * Returns the number of the line with the first syntax error, or null if there is none.
 * @param isStrict whether comments and trailing commas are errors
 */
export function lineOfSyntaxError(text: string, isStrict: boolean): number | null {
  const errors: ParseError[] = []
  const options = { allowTrailingComma: !isStrict, disallowComments: isStrict }
  tryOrNull(() => parse(text, errors, { ...options, allowEmptyContent: true }))
  return errors[0] ? text.slice(0, errors[0].offset).split('\n').length : null
}

/** Tells whether a JSON text has a comment. */
export function hasComments(text: string): boolean {
  return stripComments(text) !== text
}
