// Colors and marks for terminal output, and what a terminal is able to show.

import { formatMinute } from '../../core/text/format.js'

/** The properties of stdout or stderr that formatting depends on. */
export interface Stream {
  readonly isTTY?: boolean
  readonly columns?: number
}

/** Whether something is good or bad news. Decides the mark and the color, on screen and in HTML. */
export type Tone = 'ok' | 'warning' | 'failed' | 'unknown'

/** A short judgment with its tone, shared by the terminal views and the HTML pages. */
export interface Verdict {
  readonly tone: Tone
  readonly text: string
}

/** The ANSI style of each kind of text. The words must be clear without their color. */
export const STYLES = {
  ok: 'green',
  warning: 'yellow',
  failed: 'red',
  unknown: 'magenta',
  heading: 'bold',
  detail: 'dim',
  command: 'cyan',
} as const

/** The marks by which tones can be told apart without color, on screens and on pages. */
export const MARKS: Record<Tone, string> = { ok: '✔', warning: '!', failed: '✖', unknown: '?' }
const ASCII_MARKS = { ...MARKS, ok: 'ok', failed: 'FAILED' }

/** A piece of a line with one style, or with none. */
interface Span {
  readonly text: string
  readonly style?: keyof typeof STYLES
  /** The time that the text shows, if it shows one. UTC, ISO 8601. */
  readonly at?: string
}

/**
 * Text with colors. It has no escape codes until it's drawn, so no code within its text is ever
 * taken for lockstep's own.
 */
export class Styled {
  constructor(readonly spans: readonly Span[]) {}

  /** Returns the text without its styles, and without escaping it. */
  toString(): string {
    return this.spans.map(({ text }) => text).join('')
  }
}

/** A line or a part of one. To keep its colors, combine it with `joinText`, not in a template. */
export type Text = string | Styled

/** The narrowest width, in columns, into which text is wrapped. */
const MIN_WRAP_WIDTH = 24

/** Colors a text, on streams that show colors. */
export function paint(style: keyof typeof STYLES, text: string): Styled {
  return new Styled([{ text, style }])
}

/** Returns a verdict as a table's cell, which has a color only if it needs attention. */
export function cellOf({ tone, text }: Verdict): Text {
  return tone === 'ok' ? text : paint(tone, text)
}

/** Returns a time that a terminal shows as "2 days ago", and a log or a page as a date. */
export function timeText(at: string): Styled {
  return new Styled([{ text: formatMinute(at), at }])
}

/** Returns the items sorted by tone, worst first. Items of one tone keep their order. */
export function sortByTone<Item extends { readonly tone: Tone }>(items: readonly Item[]): Item[] {
  return ['failed', 'unknown', 'warning', 'ok'].flatMap((wantedTone) =>
    items.filter(({ tone }) => tone === wantedTone),
  )
}

/** Joins texts like `Array.join`, but keeps their colors. */
export function joinText(texts: readonly Text[], separator = ' '): Styled {
  return new Styled(texts.flatMap((text) => [{ text: separator }, ...spansOf(text)]).slice(1))
}

/** Returns the pieces of a text. A string is one piece without a style. */
export function spansOf(text: Text): readonly Span[] {
  return typeof text === 'string' ? [{ text }] : text.spans
}

/** Returns the mark of a tone for a terminal or a log. */
export function markOf(tone: Tone): Styled {
  return paint(tone, isUtf8() ? MARKS[tone] : ASCII_MARKS[tone])
}

/**
 * Returns the width at which to wrap lines. It's infinite for a file, a pipe, and a terminal that
 * is very narrow or reports no width, as under `docker exec -t`.
 */
export function widthOf({ isTTY, columns = 0 }: Stream): number {
  return isTTY && columns >= MIN_WRAP_WIDTH ? columns : Number.POSITIVE_INFINITY
}

/** Tells whether a stream is a terminal on which listr2 and inquirer can redraw their lines. */
export function canRedraw(stream: Stream): boolean {
  return Number.isFinite(widthOf(stream)) && isUtf8() && process.env['TERM'] !== 'dumb'
}

function isUtf8(): boolean {
  const { LC_ALL, LC_CTYPE, LANG } = process.env
  return /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '')
}

/**
 * Tells whether a stream gets colors, following no-color.org and force-color.org. Node's
 * `hasColors` can't be used, because only a terminal's stream has that method.
 */
export function hasColor(stream: Stream): boolean {
  const { NO_COLOR, FORCE_COLOR, TERM } = process.env
  if (NO_COLOR) return false
  if (FORCE_COLOR) return !['0', 'false'].includes(FORCE_COLOR)
  return stream.isTTY === true && TERM !== 'dumb'
}
