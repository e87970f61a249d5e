const COLOUR = String.raw`\u001b\[[\d;]*m`
const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z`
const LEVEL = '(?:ERROR|WARN|INFO|DEBUG|TRACE)'
const RECORD = `(?:${COLOUR})*${TIME}(?:${COLOUR}| )+${LEVEL}(?:${COLOUR}| )`
/** The main thread ends the program with it: that is no aside. Newer ones tell the message on a line of its own. */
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
 * Takes the program's own log out of what it prints. Where it may not write its log file, or `log_type` is `term`, one of
 * its threads says so, and then lines come at any moment: behind a prompt, or in the middle of an answer. Each ends with
 * its line end, behind which the words go on that it stands in.
 * Source: a public transcript of version 5.8 (issue 16 of AWS's CloudFormation template for CloudHSM).
 * @param text whole lines
 * @returns null where it ends between the two lines of a panic
 */
export const withoutLog = (text: string): string | null => (UNFINISHED.test(text) ? null : text.replace(LOG, ''))
