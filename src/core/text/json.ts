import { tryOrNull } from '../try-or-null.js'

/**
 * A limit on nesting, because JSON that is thousands of levels deep overflows the stack of any code
 * that compares or serializes it.
 */
const MAX_JSON_DEPTH = 64

/**
 * Matches what was meant as a JSON object: a brace before a quoted key, or braces around a colon. A
 * shell may have left its own quotes around it. A password can also begin with a brace.
 */
const MEANT_AS_OBJECT = /^['"]?\{(\s*\\?["'][\w.-]+\\?["']|[^:]*:.*\}['"]?$)/s

/** The remedy for a secret that `isBrokenJson`. */
export const MEND_JSON = 'Check its quotes and commas. A shell may have removed the quotes.'

/** Tells whether a secret's text was meant as a JSON object, but isn't one. */
export function isBrokenJson(text: string): boolean {
  // Trimming also removes a byte order mark.
  const trimmed = text.trim()
  return MEANT_AS_OBJECT.test(trimmed) && (trimmed[0] !== '{' || parseJson(trimmed) === null)
}

/**
 * Parses JSON, and returns null if it's invalid or nested too deeply. The parser's own error is
 * dropped, because it would quote the text, which may contain a password.
 */
export function parseJson(text: string): unknown {
  const json: unknown = tryOrNull(() => JSON.parse(text))
  return isWithinDepth(json, MAX_JSON_DEPTH) ? json : null
}

/**
 * Returns the `format` of a stored document if it's higher than `supportedFormat`, and otherwise
 * null.
 */
export function findNewerFormat(supportedFormat: number, json: unknown): number | null {
  const { format } = Object(json) as { format?: unknown }
  return typeof format === 'number' && format > supportedFormat ? format : null
}

function isWithinDepth(json: unknown, depth: number): boolean {
  return (
    typeof json !== 'object' ||
    json === null ||
    (depth > 0 && Object.values(json).every((value) => isWithinDepth(value, depth - 1)))
  )
}
