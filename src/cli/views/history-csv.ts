// The history for a spreadsheet, in which every text must stay the text that it is.

import type { HistoryReport } from '../../status/history-report.js'
import type { RunEntry } from '../../status/run-entries.js'
import { describeGaps, describeRun, describeStops, lengthOfStop, ROUTINE_NOTE } from './history.js'

const NUMBER_COLUMNS = ['began', 'ended', 'stopped seconds'] as const
const TEXT_COLUMNS = [
  'family',
  'what',
  'result',
  'code',
  'problem',
  'stopped',
  'by',
  'host',
  'reason',
  'note',
] as const

type Row = Partial<
  Record<(typeof NUMBER_COLUMNS | typeof TEXT_COLUMNS)[number], string | null | undefined>
>

/** Matches the start of a text that a spreadsheet could take for a formula, a number, a date or a truth value. */
const NOT_TEXT =
  /^(?=\P{L}|(true|false)$|(jan|feb|mar|apr|may|ju[nl]|aug|sep|oct|nov|dec)\w*\W*\d)/iu

/** Matches where a formula could begin in a spreadsheet that splits at semicolons, whatever the quotes say. */
const AFTER_SEMICOLON = /(?<=;)(?=[\s"]*[=+@-])/g

/** Renders the runs as CSV, below a row for each gap. The byte order mark tells Excel that it's UTF-8. */
export function renderHistoryCsv(report: HistoryReport): string {
  const gaps = describeGaps(report).flatMap(({ family, messages }) =>
    messages.map(
      ({ headline }): Row => ({
        family,
        what: 'gap in the history',
        result: 'incomplete',
        problem: headline,
      }),
    ),
  )
  const isSimulated = report.families.some(({ simulated }) => simulated)
  const lines = [...gaps, ...report.runs.map((run) => rowOf(run, isSimulated))].map((row) => [
    ...NUMBER_COLUMNS.map((column) => row[column] ?? ''),
    ...TEXT_COLUMNS.map((column) => quoteAsText(row[column] ?? '')),
  ])
  const head = [...NUMBER_COLUMNS, ...TEXT_COLUMNS]
  return `\ufeff${[head, ...lines].map((cells) => `${cells.join(',')}\r\n`).join('')}`
}

function rowOf(run: RunEntry, isSimulated: boolean): Row {
  const { family, result, code, problem, by, host, reason } = run
  const stoppedMs = run.stops.reduce((sum, stop) => sum + lengthOfStop(stop), 0)
  return {
    began: run.at,
    ended: run.endedAt,
    // A state doesn't know of any stop, which isn't the same as 0.
    'stopped seconds': host === null ? null : String(Math.round(stoppedMs / 1000)),
    family,
    what: describeRun(run, true),
    result,
    code,
    problem,
    stopped: describeStops(run),
    by,
    host,
    reason,
    note: [isSimulated && 'SIMULATOR.', run.isRoutine && ROUTINE_NOTE].filter(Boolean).join(' '),
  }
}

/** Quotes a cell, and puts an apostrophe wherever a spreadsheet could begin to read anything but text. */
function quoteAsText(text: string): string {
  return `"${text.replace(NOT_TEXT, "'").replace(AFTER_SEMICOLON, "'").replaceAll('"', '""')}"`
}
