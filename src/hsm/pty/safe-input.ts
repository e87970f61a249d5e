// Checks on text that is typed into a utility, so that a name or password can't inject a command.
import { LockstepError } from '../../core/errors/errors.js'

/**
 * Characters that a terminal acts on, for example to end the line, erase it, complete a word or
 * send a signal.
 */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/u
/**
 * A word without blanks, quotes or separators. It can't begin with `-`, which would make it an
 * option.
 */
const WORD = /^\w[\w.-]{0,63}$/

/**
 * Throws if a line has a control character, which could end the line and start another command.
 * Input is validated earlier too; this is the last check before the line is typed.
 * @throws {LockstepError} `USAGE`, without showing the line, which may be a password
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
export function requireOneWord(text: string): string {
  if (WORD.test(text)) return text
  throw new LockstepError(
    'USAGE',
    "a name for AWS's utility can only contain letters, digits and _",
  )
}
