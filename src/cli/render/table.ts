// Fits a table to a terminal. The package cli-table3 isn't used, because it would cut or break IDs.

import stringWidth from 'fast-string-width'
import { wrapAnsi } from 'fast-wrap-ansi'

const GAP = '  '

/** The least width to which a column is wrapped. It keeps a short phrase or a date in one piece. */
const MIN_COLUMN_WIDTH = 12

/**
 * Aligns rows of equal length, whose cells are drawn already. If they don't fit, the widest columns
 * wrap between words. If that isn't enough, the last columns move to a second, indented line.
 */
export function alignColumns(rows: readonly (readonly string[])[], width: number): string[] {
  const lines = layOut(rows, width)
  // Rows that both wrap and continue on further lines would run into each other.
  const isTangled =
    fitColumns(rows, width).length < (rows[0]?.length ?? 0) &&
    lines.some(({ length }) => length > 2)
  return isTangled ? lines.flatMap((row) => ['', ...row]).slice(1) : lines.flat()
}

/** Wraps a text between its words. */
export function wrap(text: string, width: number): string[] {
  return stringWidth(text) <= width ? [text] : wrapAnsi(text, width).split('\n')
}

/** Returns the lines of each row. */
function layOut(rows: readonly (readonly string[])[], width: number): string[][] {
  const widths = fitColumns(rows, width)
  const overflowCells = rows.map((row) => row.slice(widths.length))
  const overflowLines = overflowCells[0]?.length ? layOut(overflowCells, width - GAP.length) : []
  return rows.map((row, index) => [
    ...drawRow(row, widths),
    ...(overflowLines[index] ?? []).map((line) => GAP + line),
  ])
}

/** Returns the width of each column that fits on a row's first line. */
function fitColumns(rows: readonly (readonly string[])[], width: number): number[] {
  const columns = (rows[0] ?? []).map((_, index) => {
    const cells = rows.map((row) => row[index] ?? '')
    const words = cells.flatMap((cell) => cell.split(' '))
    return { whole: widestOf(cells), word: widestOf(words) }
  })
  const widthsAt = (limit: number) =>
    columns.map(({ whole, word }) => Math.min(whole, Math.max(word, limit)))
  const fits = (limit: number) =>
    widthsAt(limit).reduce((sum, columnWidth) => sum + GAP.length + columnWidth, -GAP.length) <=
    width

  while (columns.length > 1 && !fits(MIN_COLUMN_WIDTH)) columns.pop()
  let limit = width
  while (limit > MIN_COLUMN_WIDTH && !fits(limit)) limit -= 1
  return widthsAt(limit)
}

function widestOf(texts: readonly string[]): number {
  return texts.reduce((widest, text) => Math.max(widest, stringWidth(text)), 0)
}

function drawRow(row: readonly string[], widths: readonly number[]): string[] {
  const cells = widths.map((width, index) => ({ width, lines: wrap(row[index] ?? '', width) }))
  const height = Math.max(...cells.map(({ lines }) => lines.length))
  return Array.from({ length: height }, (_, index) =>
    cells
      .map(({ width, lines }) => pad(lines[index] ?? '', width))
      .join(GAP)
      .trimEnd(),
  ).filter((line) => line !== '')
}

function pad(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - stringWidth(text)))
}
