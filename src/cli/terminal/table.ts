import stringWidth from 'fast-string-width'
import { pad, paint, printableOn, widthOf } from './style.js'
import { READABLE, wrapLine } from './wrap.js'

type Row = readonly string[]

const GAP = '  '
/** Of each further line of a folded row. */
const INDENT = 2

/**
 * A table for stdout. If it's too wide, it's folded: the columns that don't fit move to an indented
 * line.
 */
export const renderTable = (
  head: Row,
  rows: readonly Row[],
  width = widthOf(process.stdout),
): string => {
  const cells = rows.map((row) => row.map((cell) => printableOn(process.stdout, cell)))
  const widths = head.map((title, column) =>
    cells.reduce((most, row) => Math.max(most, stringWidth(row[column] ?? '')), title.length),
  )
  const layout = fits(widths, width) ? [[...widths.keys()]] : fold(widths, width)
  return [head.map((title) => paint('heading', title)), ...cells]
    .flatMap((row) =>
      layout.flatMap((line, depth) => linesOf(row, line, widths, depth * INDENT, width)),
    )
    .join('\n')
}

const fits = (widths: readonly number[], width: number): boolean =>
  widths.reduce((sum, column) => sum + GAP.length + column, -GAP.length) <= width

/** Which columns share a line. */
const fold = (widths: readonly number[], width: number) => {
  const lines: number[][] = [[]]
  for (const column of widths.keys()) {
    const line = lines.at(-1) ?? []
    const needed =
      column === widths.length - 1 ? Math.min(widths[column] ?? 0, READABLE) : (widths[column] ?? 0)
    const together = [...line.map((other) => widths[other] ?? 0), needed]
    if (line.length === 0 || fits(together, width - INDENT * (lines.length - 1))) line.push(column)
    else lines.push([column])
  }
  return lines
}

/** Some columns of a row. The last of them wraps. */
const linesOf = (
  row: Row,
  columns: readonly number[],
  widths: readonly number[],
  indent: number,
  width: number,
) => {
  const before = columns
    .slice(0, -1)
    .map((column) => pad(row[column] ?? '', widths[column] ?? 0) + GAP)
  const start = `${' '.repeat(indent)}${before.join('')}`
  const [first = '', ...others] = wrapLine(
    row[columns.at(-1) ?? 0] ?? '',
    width - stringWidth(start),
  )
  return [
    `${start}${first}`.trimEnd(),
    ...others.map((other) => `${' '.repeat(stringWidth(start))}${other}`),
  ]
}
