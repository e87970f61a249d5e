/** SGR numbers of the words that findings begin with: green, yellow, red, grey. */
const STATUS: Readonly<Record<string, number>> = { ok: 32, warning: 33, failure: 31, skipped: 90 }

/** Lines of a table dimmed and its head emphasised, findings in the colour of their status. Only what is printable already can be given this. */
export const painted = (text: string): string =>
  text
    .replace(/(?<=^┌.*\n)[^\n]*$/gmu, (head) => head.replace(/[^│]+/g, (title) => sgr(1, title, 22)))
    .replace(/[┌┐└┘├┤┬┴┼─│]+/g, (border) => sgr(90, border, 39))
    .replace(/^(?:ok|warning|failure|skipped)(?= {3})/gm, (status) => sgr(STATUS[status] ?? 39, status, 39))

const sgr = (on: number, text: string, off: number): string => `\u001b[${on}m${text}\u001b[${off}m`
