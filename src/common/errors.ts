/** The exit codes, as `docs/scripts.md` describes them. */
export const EXIT = {
  done: 0,
  unexpected: 1,
  usage: 2,
  refused: 3,
  paused: 4,
  locked: 5,
  issues: 6,
  interrupted: 130,
} as const

export type ExitCode = (typeof EXIT)[keyof typeof EXIT]

/** By flag: the values that replace the typed ones, `true` for a switch, or `false` to drop it. */
export type FlagChanges = Readonly<Record<string, string | readonly string[] | boolean>>

/**
 * What to do about an error: a sentence, a command to paste, or the typed command with other flags.
 * `text` introduces the command and gets a colon after it.
 */
export type Advice =
  | string
  | { readonly text: string; readonly command: string }
  | { readonly text: string; readonly flags: FlagChanges }

/** An error that the operator can fix. It never contains a secret. */
export class OperatorError extends Error {
  override readonly name = 'OperatorError'
  readonly code: string
  readonly next: readonly Advice[]
  readonly exitCode: ExitCode

  /**
   * @param code upper-case words scripts can test, e.g. `CLUSTER_NOT_FOUND`
   * @param message what happened and to what, in at most 80 characters and without a period
   */
  constructor(
    code: string,
    message: string,
    options: { next?: readonly Advice[]; exitCode?: ExitCode; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    this.next = options.next ?? []
    this.exitCode = options.exitCode ?? EXIT.refused
  }
}

/** A wrong flag, argument or setting: exit 2. */
export const usageError = (
  code: string,
  message: string,
  next: readonly Advice[] = [],
): OperatorError => new OperatorError(code, message, { next, exitCode: EXIT.usage })

/** A check failed before anything changed: exit 3. */
export const refusal = (
  code: string,
  message: string,
  next: readonly Advice[] = [],
  cause?: unknown,
): OperatorError => new OperatorError(code, message, { next, exitCode: EXIT.refused, cause })

/** The message for an interrupt that came before any change. */
export const NOTHING_CHANGED = 'interrupted; this command changed nothing'

/** For a call whose error doesn't matter, or must not be shown. */
export const tryOrNull = <T>(call: () => T): T | null => {
  try {
    return call()
  } catch {
    return null
  }
}

/**
 * JSON that is nested thousands of levels deep overflows the stack of whatever compares or writes
 * it.
 */
const MAX_JSON_DEPTH = 64

const isWithinDepth = (json: unknown, depth: number): boolean =>
  typeof json !== 'object' ||
  json === null ||
  (depth > 0 && Object.values(json).every((value) => isWithinDepth(value, depth - 1)))

/**
 * Null if the text isn't JSON, or is nested too deeply. The parser's error is dropped because it
 * quotes the text.
 */
export const parseJson = (text: string): unknown => {
  const json: unknown = tryOrNull(() => JSON.parse(text))
  return isWithinDepth(json, MAX_JSON_DEPTH) ? json : null
}
