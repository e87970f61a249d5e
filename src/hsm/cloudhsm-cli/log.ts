// CloudHSM CLI's log: configures it, reads errors from it, and filters it out of the output.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripControlCodes } from '../../core/text/printable.js'

const COLOR = String.raw`\u001b\[[\d;]*m`
/**
 * The timestamp of a log entry. Real logs have times in UTC, and times with an offset such as
 * `+02:00`.
 */
const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)`
const LEVEL = '(?:ERROR|WARN|INFO|DEBUG|TRACE)'
/** The start of an ordinary log entry: its time and level, which may be in color. */
const RECORD = `(?:${COLOR}){0,4}${TIME}(?:${COLOR}| )+${LEVEL}(?:${COLOR}| )`
/**
 * The start of a Rust panic in a background thread. A panic of the main thread ends the program, so
 * it's left in the output. Newer versions print the panic's message on a second line.
 */
const PANIC = String.raw`thread '(?!main')[^'\n]*'(?: \(\d+\))? panicked at `
const OTHER_LOG_LINES = [
  'note: run with `RUST_BACKTRACE=',
  String.raw`Error writing to log file\. Falling back to standard error\.`,
]

/** Matches each entry of the log, with its line end. */
const LOG_ENTRY = new RegExp(
  String.raw`(?:${[RECORD, ...OTHER_LOG_LINES].join('|')})[^\n]*\n|${PANIC}(?:[^\n]*:\r*\n)?[^\n]*\n`,
  'g',
)
const HAS_PANIC = new RegExp(PANIC)

/**
 * Removes the program's log entries from its output. The program logs to the terminal if it can't
 * write its log file, or if `log_type` is `term`. An entry can then come at any moment: after a
 * prompt, or in the middle of a line, which continues after the entry.
 * Source: a public transcript of version 5.8 (issue 16 of AWS's CloudFormation template for
 * CloudHSM).
 * @param text whole lines
 * @returns null if `text` ends between the two lines of a panic
 */
export function withoutLog(text: string): string | null {
  return endsInPanic(text) ? null : text.replace(LOG_ENTRY, '')
}

const LOG_FILE_NAME = 'session.log'
const MAX_QUOTED_ERRORS = 2
const LOGGED_ERROR = new RegExp(String.raw`${TIME}\s+ERROR\s+(\S.*)`)

/**
 * Returns the `logging` section of a session's client config. The log goes to the session's folder,
 * because the host's own log file may not be writable.
 */
export function sessionLogging(folder: string): Record<string, string> {
  return {
    log_type: 'file',
    log_file: join(folder, LOG_FILE_NAME),
    log_level: 'error',
    // AWS's help also lists `never`, but every published config has `daily`.
    log_interval: 'daily',
  }
}

/**
 * Returns the last errors in the program's log file. They may name a certificate or a route that
 * the program's answer doesn't mention.
 */
export function readLoggedErrors(folder: string): readonly string[] {
  try {
    // The program may add a date to the name.
    const logs = readdirSync(folder).filter((name) => name.startsWith(LOG_FILE_NAME))
    const lines = logs
      .sort()
      .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n'))
    const errors = lines.flatMap((line) => LOGGED_ERROR.exec(line)?.[1]?.trimEnd() ?? [])
    return [...new Set(errors)]
      .slice(-MAX_QUOTED_ERRORS)
      .map((error) => `log: ${stripControlCodes(error)}`)
  } catch {
    return []
  }
}

function endsInPanic(text: string): boolean {
  const lastLine = text.slice(text.lastIndexOf('\n', text.length - 2) + 1)
  return /:\r*\n$/.test(lastLine) && HAS_PANIC.test(lastLine)
}
