import { LockstepError } from '../common/errors.js'
import { truncate } from '../common/text.js'

/**
 * A terminal or a line editor acts on these: they end the line, erase it, complete a word or send a
 * signal.
 */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/u
/** No blank, quote or separator, and no `-` at the start, which would make it an option. */
const WORD = /^\w[\w.-]{0,63}$/

/**
 * Refuses a line that could type more than itself.
 * @throws {LockstepError} `NOT_TYPABLE`, which never shows the line
 */
export const requireOneLine = (line: string, isSecret = false): void => {
  if (!CONTROL.test(line)) return
  throw new LockstepError({ code: 'NOT_TYPABLE', reason: isSecret ? 'password' : 'command' })
}

/**
 * A name or an ID that was read somewhere, as one word of a command or of a file that the utility
 * reads.
 * @throws {LockstepError} `NOT_TYPABLE`
 */
export const oneWord = (text: string): string => {
  if (WORD.test(text)) return text
  throw new LockstepError({ code: 'NOT_TYPABLE', reason: 'name', text: truncate(text, 32) })
}
