// Draws blocks as lines, for a terminal, a log or a notification.

import { styleText } from 'node:util'
import stringWidth from 'fast-string-width'
import { formatDetail, Listing, Quotation } from '../../core/errors/errors.js'
import { formatCommand, isCommand } from '../../core/steps/command.js'
import type { GlobalFlags } from '../../core/steps/global-flags.js'
import { formatRelative } from '../../core/text/format.js'
import { printable } from '../../core/text/printable.js'
import type { Block, Row } from './blocks.js'
import { Facts, Hanging, Headline, indented, Marked, Table } from './blocks.js'
import type { Stream, Text } from './style.js'
import { hasColor, joinText, markOf, paint, STYLES, spansOf, widthOf } from './style.js'
import { alignColumns, wrap } from './table.js'

/** What the reader's stream can show, and the flags that lockstep's commands repeat. */
interface Canvas {
  readonly width: number
  readonly inColor: boolean
  /** Whether a time is shown as "2 days ago", which only helps a person who reads it now. */
  readonly isRelative: boolean
  readonly globalFlags: GlobalFlags
}

/** Matches one word of a shell command, which may have spaces within quotes. */
const SHELL_WORD = /(?:'[^']*'|"[^"]*"|\S)+/g

/** Returns the text to write to a stream, in which each line ends with a newline. */
export function formatForStream(
  stream: Stream,
  blocks: readonly Block[],
  globalFlags: GlobalFlags,
): string {
  return drawLines(blocks, globalFlags, stream)
    .map((line) => `${line}\n`)
    .join('')
}

/** Escapes, colors and wraps blocks. Without a stream, they get no colors and aren't wrapped. */
export function drawLines(
  blocks: readonly Block[],
  globalFlags: GlobalFlags,
  stream?: Stream,
): string[] {
  const canvas = {
    width: widthOf(stream ?? {}),
    inColor: stream !== undefined && hasColor(stream),
    isRelative: stream?.isTTY === true,
    globalFlags,
  }
  return blocks.flatMap((block) => draw(block, canvas))
}

/** Returns the lines of one block. */
function draw(block: Block, canvas: Canvas): string[] {
  const { width } = canvas
  if (isCommand(block))
    return breakCommand(formatCommand(block, canvas.globalFlags), width).map((line) =>
      drawText(paint('command', line), canvas),
    )
  if (block instanceof Listing) return wrap(formatDetail(block), width)
  if (block instanceof Quotation)
    return wrap(block.text, width - Quotation.BAR.length).map((line) => Quotation.BAR + line)
  if (block instanceof Headline) {
    // A wrapped headline isn't indented, since what others wrote in it could then look like a
    // command.
    const text = paint('heading', block.text)
    return draw(block.tone ? joinText([markOf(block.tone), text]) : text, canvas)
  }
  if (block instanceof Marked) {
    const line = new Hanging(joinText([markOf(block.tone), '']), block.text)
    const details = block.details.flatMap((part) =>
      part instanceof Quotation ? part : indented([part]),
    )
    return [line, ...details].flatMap((part) => draw(part, canvas))
  }
  if (block instanceof Hanging) {
    const lead = drawText(block.lead, canvas)
    const indent = ' '.repeat(stringWidth(lead))
    const lines = draw(block.rest, { ...canvas, width: width - indent.length })
    return lines.map((line, index) => (index === 0 ? lead : indent) + line)
  }
  if (block instanceof Table) {
    // A title such as "us-east-1" is a name, which keeps its case.
    const head = block.head.map((title) =>
      paint('detail', /^[A-Z]/.test(title) ? title.toUpperCase() : title),
    )
    return drawRows([head, ...block.rows], canvas)
  }
  if (block instanceof Facts)
    return drawRows(
      block.rows.map(([name, value]) => [paint('detail', name), value]),
      canvas,
    )
  return wrap(drawText(block, canvas), width)
}

function drawRows(rows: readonly Row[], canvas: Canvas): string[] {
  return alignColumns(
    rows.map((row) => row.map((cell) => drawText(cell, canvas))),
    canvas.width,
  )
}

/** Escapes and colors a text, without wrapping it. */
function drawText(text: Text, { inColor, isRelative }: Canvas): string {
  const pieces = spansOf(text).map(({ text, style, at }) => {
    const escaped = at && isRelative ? formatRelative(at, Date.now()) : printable(text)
    return style && inColor ? styleText(STYLES[style], escaped, { validateStream: false }) : escaped
  })
  return pieces.join('')
}

/**
 * Returns a command as indented lines. One that is too long is broken before a flag with "\", so
 * that it can still be pasted. AWS's utilities have no such continuation, so what is typed into
 * them stays in one line.
 */
export function breakCommand(command: string, width: number): string[] {
  if (command.length + 2 <= width || !/^(lockstep|aws) /.test(command)) return [`  ${command}`]
  const [start, ...flags] = command
    .replace(SHELL_WORD, (word) => (word.startsWith('--') ? `\n${word}` : word))
    .split(' \n')
  const lines: string[] = []
  let line = `  ${start}`
  for (const flag of flags) {
    if (`${line} ${flag} \\`.length <= width) line += ` ${flag}`
    else {
      lines.push(`${line} \\`)
      line = `    ${flag}`
    }
  }
  return [...lines, line]
}
