import { randomInt as cryptoRandomInt } from 'node:crypto'
import { usageError } from '../common/errors.js'
import { Secret } from '../common/secret.js'
import { invisibleIn, type Mistake, mistakeIn } from './mistaken-password.js'

/**
 * In characters. Documented are 7 to 32; 8 is what the successor of the utility asks for, so that a password set
 * today outlives the change of the tool. Source: AWS CloudHSM User Guide, `limits`.
 */
const PASSWORD_LENGTH = { min: 8, max: 32 } as const
/** Of one in force, in characters. Source: the same. */
const SHORTEST_IN_FORCE = 7

/**
 * Characters of a generated password: 28 of 62 are 166 bits, and stay clear of both ends of the permitted length.
 */
const GENERATED_LENGTH = 28
const CLASSES = ['ABCDEFGHIJKLMNOPQRSTUVWXYZ', 'abcdefghijklmnopqrstuvwxyz', '0123456789'] as const

/**
 * The rule a new password breaks, in words that do not show it, or null. Reasons: the utility documents no quoting,
 * takes words with a leading `-` for options (`-hpswd`, `-2fa`), and a terminal gives control characters a meaning of
 * their own; PKCS #11 splits `user:password` at the colon; AWS doesn't document in which encoding other than ASCII an HSM
 * compares, so two clients may send different bytes for one letter.
 */
export const brokenPasswordRule = (password: Secret): string | null => {
  const text = password.reveal()
  if (text === '') return 'is empty'
  if (text.startsWith('-')) return 'begins with "-"'
  if (/[\p{Cc}\p{Cf}]/u.test(text)) return 'holds a control character'
  if (/\s/u.test(text)) return 'holds a blank'
  if (text.includes(':')) return 'holds ":"'
  if (!/^[\x21-\x7e]*$/.test(text)) return 'holds a character outside of printable ASCII'
  const length = text.length
  if (length < PASSWORD_LENGTH.min) return `has ${length} characters, fewer than ${PASSWORD_LENGTH.min}`
  if (length > PASSWORD_LENGTH.max) return `has ${length} characters, more than ${PASSWORD_LENGTH.max}`
  return null
}

/**
 * Refuses a new password that HSMs or their clients could take for something else, and what was never meant as one.
 * @param of whose it is, e.g. `CU:app_crypto`
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2)
 */
export const requireNewPassword = (password: Secret, of: string): void => {
  const text = password.reveal()
  const mistake = mistakeIn(text, nameIn(of)) ?? wordForNone(text)
  if (mistake !== null) throw mistaken(`new password of ${of}`, mistake)
  const broken = brokenPasswordRule(password)
  if (broken === null) return
  const invisible = invisibleIn(text)
  throw usageError('PASSWORD_RULES', `the new password of ${of} ${broken}`, [
    ...(invisible === null ? [] : [`it has ${invisible}`]),
    `use ${PASSWORD_LENGTH.min} to ${PASSWORD_LENGTH.max} printable ASCII characters without blank and ":", not beginning with "-"`,
    'or let one be made: --new-password generate',
  ])
}

/**
 * Refuses what no HSM can hold as a password, so that it costs no login. One in force may break the rules for new ones.
 * @param of whose it is, e.g. `CO:admin`
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2)
 */
export const requireTypable = (password: Secret, of: string): void => {
  const text = password.reveal()
  const mistake = text === '' ? null : mistakeIn(text, nameIn(of))
  if (mistake !== null) throw mistaken(`password of ${of}`, mistake)
  const broken = impossible(text)
  if (broken === null) return
  throw usageError('PASSWORD_RULES', `the password of ${of} ${broken}`, ['compare it with the one in your vault'])
}

const impossible = (text: string): string | null => {
  if (text === '') return 'is empty'
  const invisible = invisibleIn(text)
  if (invisible !== null) return `has ${invisible}, which came along when it was copied`
  const { length } = [...text]
  if (length < SHORTEST_IN_FORCE) return `has ${length} characters, and no HSM takes fewer than ${SHORTEST_IN_FORCE}`
  if (length > PASSWORD_LENGTH.max) return `has ${length} characters, and no HSM takes more than ${PASSWORD_LENGTH.max}`
  return null
}

/** An existing password may be one of these words, but as a new one it's a mistake. */
const wordForNone = (text: string): Mistake | null =>
  /^(?:generate|undefined)$/.test(text)
    ? { looks: 'is a keyword, not a password', instead: 'To have one generated: --new-password generate' }
    : null

const nameIn = (of: string): string => of.slice(of.indexOf(':') + 1)

const mistaken = (whose: string, { looks, instead }: Mistake) =>
  usageError('PASSWORD_RULES', `the ${whose} ${looks}`, [instead])

/**
 * A new password of capital letters, small letters and digits, at least one of each.
 * @param randomInt a number from 0 up to but not including its argument
 */
export const generatePassword = (randomInt: (below: number) => number = (below) => cryptoRandomInt(below)): Secret => {
  const alphabet = CLASSES.join('')
  // If a class is missing, all of it is drawn again: replacing single characters would make some passwords likelier.
  for (;;) {
    const text = Array.from({ length: GENERATED_LENGTH }, () => alphabet.charAt(randomInt(alphabet.length))).join('')
    if (CLASSES.every((letters) => [...letters].some((letter) => text.includes(letter)))) return new Secret(text)
  }
}
