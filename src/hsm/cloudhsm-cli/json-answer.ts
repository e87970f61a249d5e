import { visit } from 'jsonc-parser'
import * as z from 'zod'
import { parseJson } from '../../core/text/json.js'
import { stripControlCodes } from '../../core/text/printable.js'
import { parseOutput, UnexpectedOutputError } from '../api/hsm-client.js'
import { matchLines } from '../pty/output.js'

/** What one command of CloudHSM CLI printed. */
export type CliAnswer =
  /** JSON of the form `{"error_code": 0, "data": …}`. */
  | { readonly succeeded: true; readonly data: unknown }
  /**
   * JSON with another code, `Error: "…"`, a usage text, or nothing. `text` is the message, on one
   * line.
   */
  | { readonly succeeded: false; readonly text: string }

const answerSchema = z.looseObject({ error_code: z.int(), data: z.unknown() })
/** A second JSON document or an error message. After the answer, either could contradict it. */
const EXTRA_OUTPUT = /^[ \t]*[{[]|\berror\b|\bfailed\b/im
/** A generous limit on nesting. The deepest known answer has four levels. */
const MAX_DEPTH = 64

/**
 * Parses one command's output. The JSON begins at the first `{` that begins a line.
 * @param verbatim the output with its control characters
 * @throws {UnexpectedOutputError} if the JSON is incomplete, has an unknown form, a duplicate key
 *   or a control character, or is followed by another document or an error
 */
export function parseAnswer(verbatim: string): CliAnswer {
  const escaped = withControlsEscaped(verbatim)
  const printed = stripControlCodes(escaped)
  const start = printed.search(/^\{/m)
  if (start < 0) return { succeeded: false, text: extractErrorMessage(printed) }
  const end = start + documentLength(printed.slice(start))
  const text = printed.slice(start, end)
  if (!escaped.startsWith(text, jsonStartIndex(escaped, printed.slice(0, start))))
    throw new UnexpectedOutputError('the JSON answer has control characters')
  const document = parseJson(text)
  if (document === null) throw new UnexpectedOutputError("the answer isn't valid JSON")
  if (EXTRA_OUTPUT.test(printed.slice(end)))
    throw new UnexpectedOutputError('there is extra output after the JSON answer')
  const { error_code, data } = parseOutput(
    answerSchema,
    document,
    'the answer has no "error_code", or no "data"',
  )
  if (error_code === 0) return { succeeded: true, data }
  return { succeeded: false, text: oneLine(typeof data === 'string' ? data : JSON.stringify(data)) }
}

/**
 * Returns the message after `Error:` without its quotes, or else all of the output, as one line.
 */
export function extractErrorMessage(printed: string): string {
  const line = matchLines(printed, /^error:(.*)/i)[0]?.[1]?.trim()
  return oneLine(line === undefined || line === '' ? printed : line.replace(/^"(.*)"$/, '$1'))
}

function oneLine(text: string): string {
  const lines = text.split(/[\p{Cc}\u2028\u2029]+/u).map((line) => line.trim())
  return lines.filter((line) => line !== '').join(' | ')
}

/**
 * Escapes the control characters that JSON allows in a string. If they were removed along with the
 * terminal's own, one name or label could turn into another.
 */
function withControlsEscaped(text: string): string {
  return text.replace(/[\u007f-\u009f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`)
}

/**
 * Returns the index at which the JSON begins in `verbatim`.
 * @param before the plain text before the JSON, which has as many lines as its verbatim form
 */
function jsonStartIndex(verbatim: string, before: string): number {
  const lines = verbatim.split('\n', before.split('\n').length - 1)
  return verbatim.indexOf('{', lines.join('\n').length)
}

/**
 * Returns the length of the object that `text` begins with, which may still be invalid JSON.
 * @throws {UnexpectedOutputError} for a repeated key, of which `JSON.parse` would take the last
 *   value
 */
function documentLength(text: string): number {
  const keysByLevel: Set<string>[] = []
  let length = 0

  function enter(): void {
    keysByLevel.push(new Set())
    if (keysByLevel.length > MAX_DEPTH)
      throw new UnexpectedOutputError('the answer is nested too deeply')
  }
  function leave(offset: number): void {
    keysByLevel.pop()
    length = offset + 1
  }
  visit(text, {
    onObjectBegin: enter,
    onObjectEnd: leave,
    onArrayBegin: enter,
    onArrayEnd: leave,
    onObjectProperty(key) {
      const keys = keysByLevel.at(-1)
      if (keys?.has(key)) throw new UnexpectedOutputError('the JSON answer has a duplicate key')
      keys?.add(key)
    },
  })
  return length
}
