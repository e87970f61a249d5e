import { columnsOf, Hanging, indented, type Line } from './lines.js'
import { joinText, MIN_WRAP_WIDTH, paint, type Text, widthOf } from './style.js'

/** The cells of a table's row. */
export type Row = readonly Text[]

const GAP = '  '

/**
 * Renders a table for stdout. Columns that don't fit the terminal move to a second, indented line,
 * so that IDs stay whole. The package cli-table3 isn't used, because it would cut or break the IDs.
 */
export function renderTable(head: readonly string[], rows: readonly Row[]): Line[] {
  const all = [head.map((title) => paint('heading', title)), ...rows]
  const widths = widthsOf(all)
  const fitting = countFitting(widths, widthOf(process.stdout))
  return all.flatMap((row) => [
    ...renderRow(row.slice(0, fitting), widths),
    ...indented(renderRow(row.slice(fitting), widths.slice(fitting))),
  ])
}

/** Returns indented lines whose columns are aligned. A `Line` among the rows is only indented. */
export function columns(rows: readonly (Row | Line)[]): Line[] {
  const widths = widthsOf(rows.filter(isRow))
  return indented(rows.flatMap((row) => (isRow(row) ? renderRow(row, widths) : [row])))
}

function isRow(row: Row | Line): row is Row {
  return Array.isArray(row)
}

function widthsOf(rows: readonly Row[]): number[] {
  const widths: number[] = []
  for (const [column, cell] of rows.flatMap((row) => [...row.entries()])) {
    widths[column] = Math.max(widths[column] ?? 0, columnsOf(cell))
  }
  return widths
}

/** Returns a row's line, which wraps within its last filled cell. An empty row gets no line. */
function renderRow(row: Row, widths: readonly number[]): Line[] {
  const at = row.findLastIndex((cell) => columnsOf(cell) > 0)
  const last = row[at]
  if (last === undefined) return []
  const padded = row
    .slice(0, at)
    .flatMap((cell, column) => [cell, ' '.repeat((widths[column] ?? 0) - columnsOf(cell)), GAP])
  return [new Hanging(joinText(padded, ''), last)]
}

/** Returns how many columns fit on the first line. */
function countFitting(widths: readonly number[], width: number): number {
  function startOf(column: number): number {
    return widths.slice(0, column).reduce((sum, one) => sum + one + GAP.length, 0)
  }
  // The last column needs only `MIN_WRAP_WIDTH` characters, because it can be wrapped.
  if (startOf(widths.length - 1) + MIN_WRAP_WIDTH <= width) return widths.length
  let count = widths.length
  while (count > 1 && startOf(count) - GAP.length > width) count -= 1
  return count
}
