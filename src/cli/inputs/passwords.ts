import { usageError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { type HsmUserRef, sameUser, type UserKey, userKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import type { NewPassword } from '../../rotation/passwords/passwords.js'
import { generatePassword, requireNewPassword, requireTypable } from '../../secrets/password.js'
import {
  type NewPasswordForm,
  parseNewPassword,
  parseUserSecret,
  type SecretForm,
  type UserSecretForm,
} from '../../secrets/secret-form.js'
import type { SecretSource } from '../../secrets/secret-source.js'

type Texts = readonly string[] | undefined

/** Where each user's password comes from. Users that share a value of the flag share one object. */
type PasswordForms<Form> = Map<UserKey, Form>

/** @throws {OperatorError} exit 2: `LITERAL_SECRET`, `FLAG_TWICE`, `PASSWORD_FOR_OTHER_USER` */
export const readCurrentPasswords = (
  texts: Texts,
  users: readonly HsmUserRef[],
): PasswordForms<SecretForm> =>
  byUser(
    '--current-password',
    texts?.map((text) => parseUserSecret(text, '--current-password')) ?? [],
    users,
  )

/** @throws {OperatorError} as `readCurrentPasswords` */
export const readNewPasswords = (
  texts: Texts,
  users: readonly HsmUserRef[],
): PasswordForms<NewPasswordForm> =>
  byUser(
    '--new-password',
    texts?.map((text) => parseNewPassword(text, '--new-password')) ?? [],
    users,
  )

/**
 * Fetches the passwords. A SECRET that serves several users is fetched once.
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2), and those of the source
 */
export const resolveCurrentPasswords = async (
  forms: PasswordForms<SecretForm>,
  source: SecretSource,
): Promise<ReadonlyMap<UserKey, Secret>> => {
  const passwords = new Map<UserKey, Secret>()
  for (const [form, users] of usersByForm(forms)) {
    const use = {
      flag: '--current-password',
      what: `current password of ${namesOf(users)}`,
      ofUser: true,
    }
    const password = await source.resolve(form, use)
    for (const user of users) {
      requireTypable(password, user)
      passwords.set(user, password)
    }
  }
  return passwords
}

/**
 * As `resolveCurrentPasswords`. `generate` makes a different password for each user.
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2), and those of the source
 */
export const resolveNewPasswords = async (
  forms: PasswordForms<NewPasswordForm>,
  source: SecretSource,
): Promise<ReadonlyMap<UserKey, NewPassword>> => {
  const passwords = new Map<UserKey, NewPassword>()
  for (const [form, users] of usersByForm(forms)) {
    if (form.kind === 'generate') for (const user of users) passwords.set(user, generatePassword())
    else if (form.kind === 'current') for (const user of users) passwords.set(user, 'current')
    else if (form.kind === 'store')
      for (const user of users) passwords.set(user, { versionId: form.versionId })
    else {
      const use = {
        flag: '--new-password',
        what: `new password of ${namesOf(users)}`,
        ofUser: true,
        confirm: true,
      }
      const password = await source.resolve(form, use)
      for (const user of users) {
        requireNewPassword(password, user)
        passwords.set(user, password)
      }
    }
  }
  return passwords
}

const byUser = <Form>(
  flag: string,
  values: readonly UserSecretForm<Form>[],
  users: readonly HsmUserRef[],
) => {
  const forms = new Map<UserKey | null, Form>()
  for (const { user: named, form } of values) {
    const user = named && users.find((candidate) => sameUser(candidate, named))
    if (named !== null && !user) {
      throw usageError(
        'PASSWORD_FOR_OTHER_USER',
        `${flag} names ${userKey(named)}, but --user doesn't`,
      )
    }
    const key = user ? userKey(user) : null
    if (forms.has(key))
      throw usageError('FLAG_TWICE', `${flag} is given twice for ${key ?? 'all users'}`)
    forms.set(key, form)
  }
  return new Map(
    users.map(userKey).flatMap((user) => {
      const form = forms.get(user) ?? forms.get(null)
      return form === undefined ? [] : [[user, form] as const]
    }),
  )
}

const usersByForm = <Form>(forms: PasswordForms<Form>) =>
  [...groupBy([...forms], ([, form]) => form)].map(
    ([form, entries]) => [form, entries.map(([user]) => user)] as const,
  )

const namesOf = (users: readonly UserKey[]): string =>
  users.length > 3 ? `${users.length} users` : users.join(', ')
