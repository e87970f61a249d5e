/** The command ran and failed. The program prints the message as `data` in its JSON. */
export class CommandFailedError extends Error {
  override readonly name = 'CommandFailedError'
}

/**
 * The program prints plain text instead of JSON. Assumed: it goes to standard error unless
 * `exitCode` is 0, and doesn't end interactive mode.
 */
export class PlainOutput extends Error {
  override readonly name = 'PlainOutput'

  /** @param exitCode assumed; 2 is what the real program's argument parser usually returns */
  constructor(
    text: string,
    readonly exitCode: 0 | 1 | 2,
  ) {
    super(text)
  }
}

/** A failure before a command can run, such as an invalid config. */
export function fatalError(message: string): PlainOutput {
  return new PlainOutput(`Error: "${message}"\n`, 1)
}
