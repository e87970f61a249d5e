/**
 * The error of a command that ran and failed. The program prints the message as `data` in its JSON.
 */
export class CommandFailedError extends Error {
  override readonly name = 'CommandFailedError'
}

/**
 * Plain text that is thrown to be printed instead of JSON, such as the help or a usage error.
 * Assumed: it goes to standard error unless `exitCode` is 0, and doesn't end interactive mode.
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

/** Returns the error for a failure before a command can run, such as an invalid config. */
export function fatalError(message: string): PlainOutput {
  return new PlainOutput(`Error: "${message}"\n`, 1)
}
