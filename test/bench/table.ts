/** Prints one line. */
export const print = (line = ''): void => void process.stdout.write(`${line}\n`)

/** Prints what was measured, its figure, and how that compares with the bar, if there is one. */
export const row = (name: string, figure: string, verdict = ''): void =>
  print(`  ${name.padEnd(30)}${figure.padStart(9)}  ${verdict}`.trimEnd())

/** Formats a time. */
export const seconds = (value: number): string => `${value.toFixed(2)} s`

/** Formats a ratio. */
export const times = (value: number): string => `${value.toFixed(2)} x`

/** Names a bar that the value must not exceed, and says if it does. */
export const atMost = (bar: number, value: number): string =>
  value <= bar ? `(at most ${bar})` : `(at most ${bar}) MISSED`

/** Names a bar that the value must reach, and says if it doesn't. */
export const atLeast = (bar: number, value: number): string =>
  value >= bar ? `(at least ${bar})` : `(at least ${bar}) MISSED`
