import type { RotationEvent } from './events.js'

/**
 * The events with words that get into messages. Those of a `run` are shown only as labeled facts of
 * a report.
 */
const WITH_TEXT: readonly RotationEvent['type'][] = [
  'problem',
  'stopped',
  'answer',
  'hook',
  'signing-requested',
  'signed',
  'signature-rejected',
]

/** A transcript is shown with `|` before each line, and an owner has only plain names. */
const UNQUOTED = ['transcript', 'owner']

/** Every ID, code, user and time is such a word. */
const ONE_WORD = /^[\w:.@-]*$/

/**
 * An event whose free text is on one line and in quotes, so that it can't pass for lockstep's own
 * advice.
 */
export const withQuotedText = (event: RotationEvent): RotationEvent =>
  WITH_TEXT.includes(event.type) ? (quoteAll(event) as RotationEvent) : event

const quoteAll = (value: unknown): unknown => {
  if (typeof value === 'string') return quote(value)
  if (Array.isArray(value)) return value.map(quoteAll)
  if (typeof value !== 'object' || value === null) return value
  const facts = Object.entries(value).map(([name, fact]) => [
    name,
    UNQUOTED.includes(name) ? fact : quoteAll(fact),
  ])
  return Object.fromEntries(facts)
}

const quote = (text: string): string => {
  if (ONE_WORD.test(text)) return text
  const line = text.replace(/[\s\p{Cc}]+/gu, ' ').trim()
  return `"${line.replaceAll('"', "'")}"`
}
