import { randomInt as cryptoRandomInt } from 'node:crypto'
import { type Advice, usageError } from '../common/errors.js'
import { Secret } from '../common/secret.js'
import { invisibleIn, mistakeIn } from './mistaken-password.js'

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

/** The rule that a new password breaks, without showing the password. Null if it breaks none. */
export const brokenPasswordRule = (password: Secret): string | null => {
  const text = password.reveal()
  // CMU takes such a word for an option, and documents no quoting.
  if (text.startsWith('-')) return 'begins with "-"'
  if (text.includes(' ')) return 'contains a space'
  // PKCS #11 splits `user:password` at the colon.
  if (text.includes(':')) return 'contains ":"'
  // AWS doesn't document an encoding, so two clients may send different bytes for one letter.
  if (invisibleIn(text) === null && /[^\x21-\x7e]/.test(text))
    return "contains a character that isn't ASCII"
  return impossible(text, MIN_NEW_LENGTH)
}

/**
 * Refuses a new password that an HSM or its clients could misread, and text that isn't meant as a
 * password.
 * @param user for example `CU:app_crypto`
 * @throws {OperatorError} `PASSWORD_RULES`
 */
export const requireNewPassword = (password: Secret, user: string): void => {
  const subject = `the new password of ${user}`
  refuseMistake(password, user, subject)
  const isKeyword = ['generate', 'undefined'].includes(password.reveal())
  const reason = isKeyword ? 'is a keyword, not a password' : brokenPasswordRule(password)
  if (reason === null) return
  throw rulesError(`${subject} ${reason}`, [
    `Use ${MIN_NEW_LENGTH} to ${MAX_LENGTH} ASCII characters, without spaces, ":" or a leading "-".`,
    { text: 'Or have one generated', flags: { 'new-password': 'generate' } },
  ])
}

/**
 * Refuses what no HSM can have as a password, so that it costs no failed login. It may break the
 * rules for new ones.
 * @throws {OperatorError} `PASSWORD_RULES`
 */
export const requireTypable = (password: Secret, user: string): void => {
  const subject = `the password of ${user}`
  refuseMistake(password, user, subject)
  const reason = impossible(password.reveal(), MIN_EXISTING_LENGTH)
  if (reason !== null)
    throw rulesError(`${subject} ${reason}`, ['Compare it with the one in your vault.'])
}

/** Whether an HSM can have this password. Only such a password is ever typed into a utility. */
export const isPossiblePassword = (password: Secret): boolean =>
  impossible(password.reveal(), MIN_EXISTING_LENGTH) === null

const refuseMistake = (password: Secret, user: string, subject: string): void => {
  const mistake = mistakeIn(password.reveal(), user.slice(user.indexOf(':') + 1))
  if (mistake !== null) throw rulesError(`${subject} ${mistake.reason}`, [mistake.advice])
}

const impossible = (text: string, minLength: number): string | null => {
  const invisible = invisibleIn(text)
  if (invisible !== null) return `has ${invisible}`
  const { length } = [...text]
  if (length < minLength) return `has ${length} characters, fewer than ${minLength}`
  return length > MAX_LENGTH ? `has ${length} characters, more than ${MAX_LENGTH}` : null
}

const rulesError = (message: string, next: readonly Advice[]) =>
  usageError('PASSWORD_RULES', message, next)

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
