const COLOR = String.raw`\u001b\[[\d;]*m`
const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z`
const LEVEL = '(?:ERROR|WARN|INFO|DEBUG|TRACE)'
const RECORD = `(?:${COLOR})*${TIME}(?:${COLOR}| )+${LEVEL}(?:${COLOR}| )`
/** A panic of the main thread ends the program, so it stays. Newer versions print the message on its own line. */
const PANIC = String.raw`thread '(?!main')[^'\n]*'(?: \(\d+\))? panicked at `
const OTHERS = [
  'note: run with `RUST_BACKTRACE=',
  String.raw`Error writing to log file\. Falling back to standard error\.`,
]

const LOG = new RegExp(
  String.raw`(?:${[RECORD, ...OTHERS].join('|')})[^\n]*\n|${PANIC}(?:[^\n]*:\d+:\d+:\r*\n[^\n]*\n|[^\n]*[^:\r\n]\r*\n)`,
  'g',
)
const UNFINISHED = new RegExp(String.raw`${PANIC}[^\n]*:\r*\n$`)

/**
 * Removes the program's log from its output. If it can't write its log file, or `log_type` is `term`, log lines come at
 * any moment: after a prompt, or in the middle of a line, which continues after the log line's end.
 * Source: a public transcript of version 5.8 (issue 16 of AWS's CloudFormation template for CloudHSM).
 * @param text whole lines
 * @returns null if it ends between the two lines of a panic
 */
export const withoutLog = (text: string): string | null => (UNFINISHED.test(text) ? null : text.replace(LOG, ''))
