import { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { type HsmUserRef, sameUser, type UserKey, userKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import type { NewPassword } from '../../rotation/passwords/passwords.js'
import { requireNewPassword, requireTypable } from '../../secrets/password.js'
import type { NewPasswordForm, SecretForm } from '../../secrets/secret-form.js'
import type { RotationServices } from '../services/services.js'
import type { ForUser } from '../values.js'

/** Where each user's password comes from. Users that share a value share one object. */
export type PasswordForms<Form> = Map<UserKey, Form>

type Sources = Pick<RotationServices, 'secrets' | 'generatePassword'>

/**
 * Gives each user its own value, or else the one for all. A user that has neither is left out.
 * @throws {LockstepError} `FLAG_TWICE`, `PASSWORD_FOR_OTHER_USER`
 */
export const formsByUser = <Form>(
  setting: 'current-password' | 'new-password',
  values: readonly ForUser<Form>[] | undefined,
  users: readonly HsmUserRef[],
): PasswordForms<Form> => {
  const byScope = new Map<UserKey | null, Form>()
  for (const { user, value } of values ?? []) {
    const scope = user && keyAmong(users, user, setting)
    if (byScope.has(scope)) throw new LockstepError({ code: 'FLAG_TWICE', setting, scope })
    byScope.set(scope, value)
  }
  const forms: PasswordForms<Form> = new Map()
  for (const user of users.map(userKey)) {
    const form = byScope.get(user) ?? byScope.get(null)
    if (form !== undefined) forms.set(user, form)
  }
  return forms
}

/** Names aren't case-sensitive, so the key is that of the rotation's own user. */
const keyAmong = (users: readonly HsmUserRef[], named: HsmUserRef, setting: string): UserKey => {
  const user = users.find((candidate) => sameUser(candidate, named))
  if (user !== undefined) return userKey(user)
  const facts = { setting, named: userKey(named), known: users.map(userKey) }
  throw new LockstepError({ code: 'PASSWORD_FOR_OTHER_USER', ...facts })
}

/**
 * Fetches current passwords. One that serves several users is fetched once.
 * @throws {LockstepError} `PASSWORD_RULES`, and those of the source
 */
export const fetchCurrentPasswords = async (
  forms: PasswordForms<SecretForm>,
  { secrets }: Sources,
): Promise<ReadonlyMap<UserKey, Secret>> => {
  const passwords = new Map<UserKey, Secret>()
  for (const [form, users] of usersByForm(forms)) {
    const password = await secrets.resolve(form, { kind: 'current-password', users })
    for (const user of users) {
      requireTypable(password, user)
      passwords.set(user, password)
    }
  }
  return passwords
}

/**
 * Fetches new passwords in the same way. `generate` makes a different one for each user.
 * @throws {LockstepError} `PASSWORD_RULES`, and those of the source
 */
export const fetchNewPasswords = async (
  forms: PasswordForms<NewPasswordForm>,
  sources: Sources,
): Promise<ReadonlyMap<UserKey, NewPassword>> => {
  const passwords = new Map<UserKey, NewPassword>()
  for (const [form, users] of usersByForm(forms)) {
    const passwordOf = await fetchNewPassword(form, users, sources)
    for (const user of users) passwords.set(user, passwordOf(user))
  }
  return passwords
}

const fetchNewPassword = async (
  form: NewPasswordForm,
  users: readonly UserKey[],
  sources: Sources,
): Promise<(user: UserKey) => NewPassword> => {
  if (form.kind === 'generate') return () => sources.generatePassword()
  if (form.kind === 'store') return () => ({ versionId: form.versionId })
  const password = await sources.secrets.resolve(form, { kind: 'new-password', users })
  return (user) => {
    requireNewPassword(password, user)
    return password
  }
}

const usersByForm = <Form>(forms: PasswordForms<Form>) =>
  [...groupBy([...forms], ([, form]) => form)].map(
    ([form, entries]) => [form, entries.map(([user]) => user)] as const,
  )
