import { tryOrNull } from '../try-or-null.js'

/**
 * A limit on nesting, because JSON that is thousands of levels deep overflows the stack of any code
 * that compares or serializes it.
 */
const MAX_JSON_DEPTH = 64

/**
 * The signs that a text was meant as a JSON object. A shell may have left its own quotes around it.
 * A first brace isn't enough, since a password can begin with one.
 */
const MEANT_AS_OBJECT = [
  /^['"]?\{[^:]*:.*\}['"]?$/s,
  /^['"]?\{\s*\\?["'][\w.-]+\\?["']/,
  /^[{["']\W*(password|username)\W*[:=]/i,
]

/** The remedy for a secret that `isBrokenJson`. */
export const MEND_JSON = 'Check its quotes and commas. A shell may have removed the quotes.'

/** Tells whether a secret's text was meant as a JSON object, but isn't one. */
export function isBrokenJson(text: string): boolean {
  return MEANT_AS_OBJECT.some((sign) => sign.test(text.trim())) && parseJsonObject(text) === null
}

/** Parses a JSON object, or returns null. A blank text counts as `{}`. */
export function parseJsonObject(text: string): Record<string, unknown> | null {
  // Trimming also removes a byte order mark.
  const trimmed = text.trim() || '{}'
  return trimmed.startsWith('{') ? (parseJson(trimmed) as Record<string, unknown> | null) : null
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
