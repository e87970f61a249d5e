import { closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { plainText } from '../process/output.js'

const COLOR = String.raw`\u001b\[[\d;]*m`
const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z`
const LEVEL = '(?:ERROR|WARN|INFO|DEBUG|TRACE)'
const RECORD = `(?:${COLOR}){0,4}${TIME}(?:${COLOR}| )+${LEVEL}(?:${COLOR}| )`
/**
 * A panic of the main thread ends the program, so it stays. Newer versions print the message on its
 * own line.
 */
const PANIC = String.raw`thread '(?!main')[^'\n]*'(?: \(\d+\))? panicked at `
const OTHERS = [
  'note: run with `RUST_BACKTRACE=',
  String.raw`Error writing to log file\. Falling back to standard error\.`,
]

/** Matches each entry of the log, with its line end. */
export const LOG_ENTRY = new RegExp(
  String.raw`(?:${[RECORD, ...OTHERS].join('|')})[^\n]*\n|${PANIC}(?:[^\n]*:\r*\n)?[^\n]*\n`,
  'g',
)
const HAS_PANIC = new RegExp(PANIC)

const endsInPanic = (text: string): boolean => {
  const lastLine = text.slice(text.lastIndexOf('\n', text.length - 2) + 1)
  return /:\r*\n$/.test(lastLine) && HAS_PANIC.test(lastLine)
}

/**
 * Removes the program's log from its output. If it can't write its log file, or `log_type` is
 * `term`, log lines come at any moment: after a prompt, or in the middle of a line, which continues
 * after the log line's end.
 * Source: a public transcript of version 5.8 (issue 16 of AWS's CloudFormation template for
 * CloudHSM).
 * @param text whole lines
 * @returns null if it ends between the two lines of a panic
 */
export const withoutLog = (text: string): string | null =>
  endsInPanic(text) ? null : text.replace(LOG_ENTRY, '')

const NAME = 'session.log'
/** A program that keeps retrying may log without end, so only this many bytes are read. */
const MAX_BYTES = 16 * 1024
const LINES = 2

export const sessionLog = (folder: string): string => join(folder, NAME)

/**
 * The last errors in the program's log. They may name a certificate or a route that its answer
 * doesn't.
 */
export const loggedErrors = (folder: string): readonly string[] => {
  try {
    // The program may add a date to the name.
    const logs = readdirSync(folder).filter((name) => name.startsWith(NAME))
    const lines = logs.sort().flatMap((name) => endOf(join(folder, name)).split('\n'))
    const errors = lines.flatMap((line) => /Z\s+ERROR\s+(\S.*)/.exec(line)?.[1]?.trimEnd() ?? [])
    return [...new Set(errors)].slice(-LINES).map((error) => `log: ${plainText(error)}`)
  } catch {
    return []
  }
}

const endOf = (path: string): string => {
  const file = openSync(path, 'r')
  try {
    const bytes = Buffer.alloc(MAX_BYTES)
    const read = readSync(file, bytes, 0, MAX_BYTES, Math.max(0, fstatSync(file).size - MAX_BYTES))
    return bytes.toString('utf8', 0, read)
  } finally {
    closeSync(file)
  }
}
