import { randomInt } from 'node:crypto'
import { LockstepError } from './errors.js'
import { type HsmUserRef, sameName } from './hsm-user.js'
import { Secret } from './secret.js'

/** What a login takes. */
export interface Login {
  readonly user: HsmUserRef
  readonly password: Secret
}

/** The keys of a user's name and password in a secret's JSON. AWS's samples for Java read the second pair. */
export const LOGIN_KEYS = [
  ['username', 'password'],
  ['HSM_USER', 'HSM_PASSWORD'],
] as const

/** These characters are invisible or look like a space. A space is invisible too at either end. */
const INVISIBLE =
  /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\ufffd]|(?! )\p{Zs}|^ | $/u

/** A pattern that a password must not match, and the end of the sentence that says so. */
type Rule = readonly [RegExp, string]

/** CMU accepts 7 to 32 characters. Source: AWS CloudHSM User Guide, `limits`. */
const TYPABLE: readonly Rule[] = [
  [INVISIBLE, 'has an invisible character'],
  [/^.{0,6}$/u, 'is too short for an HSM'],
  [/^.{33}/u, 'has more than 32 characters'],
]

const NEW: readonly Rule[] = [
  // This is CloudHSM CLI's minimum.
  [/^.{0,7}$/u, 'has fewer than 8 characters'],
  ...TYPABLE,
  // CMU takes such a word for an option, and documents no quoting.
  [/^-/, 'begins with a hyphen'],
  [/ /, 'has a space'],
  // PKCS #11 splits `user:password` at the colon.
  [/:/, 'has a colon'],
  // AWS doesn't document an encoding, so two clients may send different bytes for one letter.
  [/[^!-~]/, "has a character that isn't ASCII"],
]

/** 28 letters and digits have 166 bits. */
const GENERATED_LENGTH = 28
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789'

/** Returns the password of this user's PKCS #11 PIN, `USER:PASSWORD`. Any other text stays as it is. */
export function withoutUserName(text: string, { name }: HsmUserRef): string {
  const start = `${name}:`
  return sameName(text.slice(0, start.length), start) ? text.slice(start.length) : text
}

/** Tells whether an HSM can have this password. Only such a password is ever typed into a utility. */
export function isTypable(password: Secret): boolean {
  return findFault(TYPABLE, password) === undefined
}

/**
 * Refuses what no HSM can have as a password, so that it costs no failed login.
 * @param label names it in the error, for example `the password of admin`
 * @throws {LockstepError} `PASSWORD_UNUSABLE`
 */
export function requireTypable(password: Secret, label: string): void {
  const fault = findFault(TYPABLE, password)
  if (fault) throw new LockstepError('PASSWORD_UNUSABLE', `${label} ${fault}`)
}

/**
 * Refuses a new password that an HSM or its clients could misread.
 * @throws {LockstepError} `PASSWORD_UNUSABLE`
 */
export function requireNewPassword(password: Secret, label: string): void {
  const fault = findFault(NEW, password)
  if (fault) throw new LockstepError('PASSWORD_UNUSABLE', `${label} ${fault}`)
}

/** Makes a password with at least one uppercase letter, one lowercase letter and one digit. */
export function generatePassword(): Secret {
  // Replacing single characters to add a missing class would make some passwords likelier.
  for (;;) {
    const letters = Array.from(
      { length: GENERATED_LENGTH },
      () => ALPHABET[randomInt(ALPHABET.length)],
    )
    const text = letters.join('')
    if (/[A-Z]/.test(text) && /[a-z]/.test(text) && /\d/.test(text)) return new Secret(text)
  }
}

function findFault(rules: readonly Rule[], password: Secret): string | undefined {
  return rules.find(([pattern]) => pattern.test(password.reveal()))?.[1]
}
