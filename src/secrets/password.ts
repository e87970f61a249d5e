import { randomInt as cryptoRandomInt } from 'node:crypto'
import { LockstepError } from '../common/errors.js'
import type { PasswordFault } from '../common/problems/secrets.js'
import { Secret } from '../common/secret.js'

/**
 * CMU accepts 7 to 32 characters, and CloudHSM CLI 8 to 32. Source: AWS CloudHSM User Guide,
 * `limits`.
 */
const MIN_EXISTING_LENGTH = 7
const MIN_NEW_LENGTH = 8
const MAX_LENGTH = 32

/** 28 letters and digits have 166 bits. */
const GENERATED_LENGTH = 28
const CLASSES = ['ABCDEFGHIJKLMNOPQRSTUVWXYZ', 'abcdefghijklmnopqrstuvwxyz', '0123456789'] as const

/** Characters that are invisible or look like a space, except the space itself. */
const INVISIBLE =
  /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\ufffd]|(?! )\p{Zs}/u

/** A space is invisible too at either end. */
const OUTER_SPACE = /^ | $/

const findIn = (text: string, pattern: RegExp): PasswordFault | null => {
  const found = pattern.exec(text)
  if (found === null) return null
  const position = [...text.slice(0, found.index)].length + 1
  return { rule: 'invisible', codePoint: found[0].codePointAt(0) ?? 0, position }
}

/** Finds the first character that a person who has pasted the text can't see. */
export const findInvisible = (text: string): PasswordFault | null =>
  findIn(text, INVISIBLE) ?? findIn(text, OUTER_SPACE)

/** Finds a length, in characters, outside the limits. */
export const findWrongLength = (text: string, min: number, max: number): PasswordFault | null => {
  const { length } = [...text]
  if (length < min) return { rule: 'too-short', length, limit: min }
  return length > max ? { rule: 'too-long', length, limit: max } : null
}

const findMisreadable = (text: string): PasswordFault | null => {
  // CMU takes such a word for an option, and documents no quoting.
  if (text.startsWith('-')) return { rule: 'leading-hyphen' }
  if (text.includes(' ')) return { rule: 'space' }
  // PKCS #11 splits `user:password` at the colon.
  if (text.includes(':')) return { rule: 'colon' }
  // AWS doesn't document an encoding, so two clients may send different bytes for one letter.
  return /[^\x21-\x7e]/.test(text) ? { rule: 'not-ascii' } : null
}

/**
 * Refuses a new password that an HSM or its clients could misread.
 * @param owner for example `CU:app_crypto`
 * @throws {LockstepError} `PASSWORD_RULES`
 */
export const requireNewPassword = (password: Secret, owner: string): void => {
  const text = password.reveal()
  const fault =
    findInvisible(text) ??
    findMisreadable(text) ??
    findWrongLength(text, MIN_NEW_LENGTH, MAX_LENGTH)
  if (fault !== null) throw new LockstepError({ code: 'PASSWORD_RULES', owner, isNew: true, fault })
}

/**
 * Refuses what no HSM can have as a password, so that it costs no failed login. It may break the
 * rules for new ones.
 * @throws {LockstepError} `PASSWORD_RULES`
 */
export const requireTypable = (password: Secret, owner: string): void => {
  const text = password.reveal()
  const fault = findInvisible(text) ?? findWrongLength(text, MIN_EXISTING_LENGTH, MAX_LENGTH)
  if (fault !== null)
    throw new LockstepError({ code: 'PASSWORD_RULES', owner, isNew: false, fault })
}

/** Whether an HSM can have this password. Only such a password is ever typed into a utility. */
export const isPossiblePassword = (password: Secret): boolean => {
  const text = password.reveal()
  return !INVISIBLE.test(text) && findWrongLength(text, MIN_EXISTING_LENGTH, MAX_LENGTH) === null
}

/** A new password with at least one uppercase letter, one lowercase letter and one digit. */
export const generatePassword = (
  randomInt: (below: number) => number = (below) => cryptoRandomInt(below),
): Secret => {
  const alphabet = CLASSES.join('')
  // Replacing single characters to add a missing class would make some passwords likelier.
  for (;;) {
    const text = Array.from({ length: GENERATED_LENGTH }, () =>
      alphabet.charAt(randomInt(alphabet.length)),
    ).join('')
    if (CLASSES.every((letters) => [...letters].some((letter) => text.includes(letter))))
      return new Secret(text)
  }
}
