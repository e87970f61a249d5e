import stringWidth from 'fast-string-width'
import { broken } from './in-width.js'
import { printable } from './printable.js'

/** What a table is printed on. */
export interface TableStyle {
  /** Lines around the cells; without them columns are set apart by blanks alone. */
  readonly decorated: boolean
  /** How many columns of the terminal a line may take; without it as many as it needs. */
  readonly width?: number | undefined
}

/** No decoration where the output is no terminal, or where `NO_COLOR` is set to anything; no end of a line but on one. */
export const tableStyle = (
  stream: { isTTY?: boolean; columns?: number } = process.stdout,
  env: NodeJS.ProcessEnv = process.env,
): TableStyle => ({
  decorated: stream.isTTY === true && !env['NO_COLOR'],
  width: stream.isTTY === true ? stream.columns : undefined,
})

type Row = readonly string[]

/** Between two columns. */
const GAP = '  '
/** How far a line of a folded row is set in behind the one above it. */
const INDENT = 2
/** What the last column may be narrowed to before it gets a line of its own. */
const READABLE = 24

/**
 * Lines of a table, without a final line break. Cells are printable, whatever they hold. Where a row is wider than the
 * terminal it is folded: the columns that don't fit move to an indented line.
 * @param heading columns that are the same in rows which follow one another: in a folded table they are said once
 */
export const renderTable = (
  head: Row,
  rows: readonly Row[],
  { decorated, width = Number.POSITIVE_INFINITY }: TableStyle = tableStyle(),
  heading: readonly string[] = [],
): string => {
  const cells = rows.map((row) => row.map(printable))
  const widths = widthsOf([head, ...cells])
  if (decorated && sum(widths) + 3 * widths.length + 1 <= width) return boxed([head, ...cells], widths).join('\n')
  const all = [[...widths.keys()]]
  const folded = isWithin(widths, width) ? all : fold(head, widths, width, heading)
  let said = ''
  return [head, ...cells]
    .flatMap((row) => {
      const [first = [], ...others] = folded.map((line, depth) => lineOf(row, line, widths, depth * INDENT, width))
      const isSaid = heading.length > 0 && folded !== all && first.join('\n') === said
      said = first.join('\n')
      return [...(isSaid ? [] : first), ...others.flat()]
    })
    .join('\n')
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0)

const isWithin = (widths: readonly number[], width: number): boolean =>
  sum(widths) + GAP.length * (widths.length - 1) <= width

const widthsOf = ([head = [], ...rows]: readonly Row[]): readonly number[] =>
  head.map((title, column) => rows.reduce((most, row) => Math.max(most, stringWidth(row[column] ?? '')), title.length))

const padded = (text: string, width: number): string => text + ' '.repeat(Math.max(0, width - stringWidth(text)))

const boxed = ([head = [], ...rows]: readonly Row[], widths: readonly number[]): readonly string[] => {
  const edge = (left: string, between: string, right: string) =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(between)}${right}`
  const line = (row: Row) => `│ ${widths.map((width, column) => padded(row[column] ?? '', width)).join(' │ ')} │`
  return [edge('┌', '┬', '┐'), ...[head, ...rows].map(line), edge('└', '┴', '┘')]
}

/** Which columns share a line. */
const fold = (head: Row, widths: readonly number[], width: number, heading: readonly string[]) => {
  const columns = [...widths.keys()]
  const said = columns.filter((column) => heading.includes(head[column] ?? ''))
  const lines: number[][] = said.length === 0 ? [] : [said, []]
  for (const column of columns.filter((one) => !said.includes(one))) {
    const line = lines.at(-1)
    const isLast = column === widths.length - 1
    const own = isLast ? Math.min(widths[column] ?? 0, READABLE) : (widths[column] ?? 0)
    const beside = [...(line ?? []).map((one) => widths[one] ?? 0), own]
    if (line !== undefined && (line.length === 0 || isWithin(beside, width - INDENT * (lines.length - 1))))
      line.push(column)
    else lines.push([column])
  }
  return lines
}

/** Columns of a row beside one another; the last one in several lines where it is too long for what is left. */
const lineOf = (row: Row, columns: readonly number[], widths: readonly number[], indent: number, width: number) => {
  const before = columns.slice(0, -1).map((column) => padded(row[column] ?? '', widths[column] ?? 0) + GAP)
  const start = `${' '.repeat(indent)}${before.join('')}`
  const [first = '', ...others] = broken(row[columns.at(-1) ?? 0] ?? '', width - stringWidth(start))
  return [`${start}${first}`.trimEnd(), ...others.map((other) => `${' '.repeat(stringWidth(start))}${other}`)]
}
