import stringWidth from 'fast-string-width'
import { printable } from '../../common/printable.js'

/** stdout or stderr. */
export interface Stream {
  readonly isTTY?: boolean
  readonly columns?: number
}

export const isUtf8 = ({ LC_ALL, LC_CTYPE, LANG }: NodeJS.ProcessEnv = process.env): boolean =>
  /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '')

/** The marks for success and failure, as words if the locale isn't UTF-8. */
export const marks = () =>
  isUtf8()
    ? { ok: paint('ok', '✔'), failed: paint('failed', '✖') }
    : { ok: paint('ok', 'ok'), failed: paint('failed', 'FAILED') }

/** ANSI SGR parameters. A color only repeats what the words say. */
const STYLES = {
  new: 32,
  old: 33,
  unknown: 35,
  unreachable: 31,
  ok: 32,
  warning: 33,
  failed: 31,
  heading: 1,
  detail: 2,
} as const

type Style = keyof typeof STYLES

const PAINTED = new RegExp(
  `(\u001b\\[(?:${Object.values(STYLES).join('|')})m[^\\p{C}]*\u001b\\[0m)`,
  'u',
)

/**
 * Colors part of a line, if stdout or stderr has color. `log` and `note` remove the color if their
 * stream has none.
 */
export const paint = (style: Style, text: string): string =>
  isPainting() ? `\u001b[${STYLES[style]}m${printable(text)}\u001b[0m` : text

const isPainting = (): boolean => hasColor(process.stdout) || hasColor(process.stderr)

/** Follows no-color.org and force-color.org. */
export const hasColor = (
  stream: Stream,
  { NO_COLOR, FORCE_COLOR, TERM }: NodeJS.ProcessEnv = process.env,
): boolean => {
  if (NO_COLOR) return false
  if (FORCE_COLOR) return !['0', 'false'].includes(FORCE_COLOR)
  return stream.isTTY === true && TERM !== 'dumb'
}

/**
 * Like `printable`, but what `paint` colored keeps its color, or loses it if the stream has none.
 */
export const printableOn = (stream: Stream, line: string): string => {
  if (!isPainting()) return printable(line)
  const shown = (painted: string) =>
    hasColor(stream) ? painted : painted.slice(painted.indexOf('m') + 1, -4)
  return line
    .split(PAINTED)
    .map((part, index) => (index % 2 === 0 ? printable(part) : shown(part)))
    .join('')
}

export const USUAL_WIDTH = 80
const NARROWEST = 20

/**
 * Infinite for a file or pipe. Terminals that don't know their size, as under `docker exec -t`,
 * report 0 or 1.
 */
export const widthOf = ({ isTTY, columns = 0 }: Stream): number => {
  if (isTTY !== true) return Number.POSITIVE_INFINITY
  return columns < NARROWEST ? USUAL_WIDTH : columns
}

/** `padEnd` by columns of the terminal, so that colors don't count. */
export const pad = (text: string, width: number): string =>
  text + ' '.repeat(Math.max(0, width - stringWidth(text)))

/** Indented lines whose columns are aligned. A row that is a string is printed as it is. */
export const columns = (rows: readonly (readonly string[] | string)[]): readonly string[] => {
  const widths: number[] = []
  for (const row of rows) {
    if (typeof row === 'string') continue
    for (const [index, cell] of row.entries())
      widths[index] = Math.max(widths[index] ?? 0, stringWidth(cell))
  }
  const align = (row: readonly string[]) =>
    row.map((cell, index) => pad(cell, widths[index] ?? 0)).join('  ')
  return rows.map((row) => `  ${typeof row === 'string' ? row : align(row)}`.trimEnd())
}
