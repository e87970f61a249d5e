import { LockstepError } from '../common/errors.js'

/** A terminal acts on these: they end the line, erase it, complete a word or send a signal. */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/u
/**
 * A word has no blank, quote or separator, and no `-` at its start, which would make it an option.
 */
const WORD = /^\w[\w.-]{0,63}$/

/**
 * Refuses a line that could type more than itself. It's the last check, after those of the input.
 * @throws {LockstepError} `USAGE`, which never shows the line
 */
export function requireOneLine(line: string): void {
  if (!CONTROL.test(line)) return
  throw new LockstepError(
    'USAGE',
    "a password or a command for AWS's utility has a control character",
  )
}

/**
 * Returns a name or an ID if it's safe as one word of a command, or of a file that the utility
 * reads.
 * @throws {LockstepError} `USAGE`
 */
export function oneWord(text: string): string {
  if (WORD.test(text)) return text
  throw new LockstepError(
    'USAGE',
    "a name for AWS's utility can only contain letters, digits and _",
  )
}
