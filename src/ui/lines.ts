// A screen is an array of lines. Only `drawLines` turns them into characters, and it escapes every
// line break and control character that it finds. So no text can begin a line, or color one.
import { styleText } from 'node:util'
import stringWidth from 'fast-string-width'
import { wrapAnsi } from 'fast-wrap-ansi'
import type { AnyCommand } from '../advice/command.js'
import { formatCommand, isCommand } from '../advice/command.js'
import { type Detail, formatDetail, Listing, type Message, Quotation } from '../common/errors.js'
import { printable } from '../common/printable.js'
import type { RepeatedFlags } from '../common/repeated-flags.js'
import {
  hasColor,
  joinText,
  MIN_WRAP_WIDTH,
  marks,
  type Stream,
  spansOf,
  type Text,
  type Tone,
  type Verdict,
  widthOf,
} from './style.js'

/** The widest lead that is an indent or a mark, rather than the columns of a row. */
const MAX_INDENT = 8

/**
 * One line of a screen. A narrow terminal wraps it, unless it's a command, which must be
 * copied in one piece.
 */
export type Line = Text | Detail | AnyCommand | Hanging

/** A line that begins with an indent, a mark or columns. If it wraps, it continues below `rest`. */
export class Hanging {
  constructor(
    readonly lead: Text,
    readonly rest: Line,
  ) {}
}

/** Moves lines to the right. */
export function indented(lines: readonly Line[], columns = 2): Line[] {
  return lines.map((line) => new Hanging(' '.repeat(columns), line))
}

/** Returns a line that begins with the mark of a tone. */
export function marked(tone: Tone, rest: Line): Line {
  return new Hanging(joinText([marks()[tone], '']), rest)
}

/** Returns a verdict's text with its mark in front. */
export function withMark({ tone, text }: Verdict): Line {
  return marked(tone, text)
}

/**
 * Returns the lines of a message, with a label such as "Error:" before its headline. A wrapped
 * headline isn't indented, since what others wrote in it could then look like a command.
 */
export function labeled(label: Text, { headline, details }: Message): Line[] {
  return [joinText([label, headline]), ...details]
}

/** Puts an empty line between paragraphs, and leaves out those without lines. */
export function paragraphs(all: readonly (readonly Line[])[]): Line[] {
  return all.flatMap((lines) => (lines.length > 0 ? ['', ...lines] : [])).slice(1)
}

/** Returns the text to write to a stream, in which each line ends with a newline. */
export function formatFor(stream: Stream, lines: readonly Line[], repeated: RepeatedFlags): string {
  return drawLines(lines, repeated, stream)
    .map((row) => `${row}\n`)
    .join('')
}

/**
 * Escapes, colors and wraps lines. Without a stream, they get no colors and aren't wrapped.
 * @param repeated the flags that lockstep's commands among them repeat
 */
export function drawLines(
  lines: readonly Line[],
  repeated: RepeatedFlags,
  stream?: Stream,
): string[] {
  const inColor = stream !== undefined && hasColor(stream)
  return lines.flatMap((line) => drawLine(line, widthOf(stream ?? {}), { inColor, repeated }))
}

/** Returns how many columns a text takes on a screen. */
export function columnsOf(text: Text): number {
  return stringWidth(drawText(text, false))
}

interface DrawOptions {
  readonly inColor: boolean
  readonly repeated: RepeatedFlags
}

function drawLine(line: Line, width: number, options: DrawOptions): string[] {
  const { inColor, repeated } = options
  if (isCommand(line)) return [`  ${formatCommand(line, repeated)}`]
  if (line instanceof Listing) return wrap(formatDetail(line), width)
  if (line instanceof Quotation)
    return wrap(line.text, width - Quotation.BAR.length).map((row) => Quotation.BAR + row)
  if (!(line instanceof Hanging)) return wrap(drawText(line, inColor), width)

  const lead = drawText(line.lead, inColor)
  const indent = ' '.repeat(columnsOf(line.lead))
  const room = width - indent.length
  // After wide columns, too little room is left to wrap the last one by itself.
  if (room < MIN_WRAP_WIDTH && indent.length > MAX_INDENT) {
    const rows = drawLine(line.rest, Number.POSITIVE_INFINITY, options)
    return wrap(lead + rows.join(''), width)
  }
  return drawLine(line.rest, room, options).map((row, at) => (at === 0 ? lead : indent) + row)
}

function drawText(text: Text, inColor: boolean): string {
  const pieces = spansOf(text).map(({ text, style }) => {
    const escaped = printable(text)
    return style && inColor ? styleText(style, escaped, { validateStream: false }) : escaped
  })
  return pieces.join('')
}

function wrap(text: string, width: number): string[] {
  return stringWidth(text) <= width ? [text] : wrapAnsi(text, width).split('\n')
}
