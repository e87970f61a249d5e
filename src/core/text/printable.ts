import { redactAndTruncate } from './redactor.js'

/**
 * Control characters, invisible and bidirectional formatting characters, lone surrogates, and
 * characters that only look like a space, with which a text could indent itself.
 */
const UNPRINTABLE = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Co}\p{Cs}\u115f\u1160\u2800\u3164\uffa0]/gu
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/**
 * Replaces line breaks and unprintable characters with escapes such as `\x1b`, so that text from
 * outside lockstep can't control the terminal.
 */
export function printable(text: string): string {
  return text.replace(
    UNPRINTABLE,
    (character) => SHORT_ESCAPES[character] ?? toHexEscape(character),
  )
}

/**
 * Prepares free text that others wrote, such as a lease's holder or a secret's key, for use within
 * a sentence or a table: one line of limited length, without passwords and without padding.
 */
export function sanitizeUntrusted(text: string, length = 200): string {
  return printable(redactAndTruncate(text, length, 'others').replace(/ +/g, ' ').trim())
}

/** Stored free text that others may have written. As a string and in JSON, it's sanitized. */
export class UntrustedText {
  /**
   * Wraps a text without changing it.
   * @param raw the text as it's stored, which must not be shown
   */
  constructor(readonly raw: string) {}

  /** Returns the text after `sanitizeUntrusted`. */
  toString(): string {
    return sanitizeUntrusted(this.raw)
  }

  /** Returns the sanitized text, too. */
  toJSON(): string {
    return this.toString()
  }
}

/**
 * Escapes a text like `printable`, but keeps the line breaks. It's for whole documents, not for
 * screens.
 */
export function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n')
}

/**
 * Returns indented JSON with a final newline, safe for a terminal. `JSON.stringify` alone escapes
 * only the control characters below U+0020.
 */
export function formatJson(
  document: object,
  replacer?: (key: string, value: unknown) => unknown,
): string {
  const json = `${JSON.stringify(document, replacer, 2)}\n`
  if (!/[^\n -~]/.test(json)) return json
  return json.replace(UNPRINTABLE, (character) =>
    character < ' ' ? character : toJsonEscape(character),
  )
}

function toHexEscape(character: string): string {
  return toJsonEscape(character).replace('\\u00', '\\x')
}

function toJsonEscape(character: string): string {
  return character
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('')
}

/** The character that begins a terminal sequence, as a regular expression writes it. */
export const ESCAPE = String.raw`\u001b`

/**
 * A terminal escape sequence: a control sequence, a command such as setting the window's title, or
 * a short sequence. None spans lines. Node's own pattern isn't used, because it takes quadratic
 * time.
 * Source: ECMA-48, sections 5.3 to 5.6.
 */
const SEQUENCE = new RegExp(
  [
    String.raw`(?:${ESCAPE}\[|\u009b)[0-?]*[ -/]*[@-~]`,
    String.raw`${ESCAPE}\][ -~\u00a0-\uffff]*(?:\u0007|\u009c|${ESCAPE}\\)`,
    `${ESCAPE}[ -/]*[0-~]`,
  ].join('|'),
  'g',
)

/** Removes terminal sequences and control characters, except tab and line feed. */
export function stripControlCodes(text: string): string {
  return text.replace(SEQUENCE, '').replace(/(?![\t\n])\p{Cc}/gu, '')
}
