// The users' passwords that a person supplies with `--current-password` or `--new-password`.
import { LockstepError } from '../../core/errors/errors.js'
import { type HsmUserRef, sameName, userName } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import { formatList } from '../../core/text/format.js'
import type { PasswordSource } from '../settings/password-source.js'
import type { FamilyContext } from './family.js'

/**
 * A flag's value of the form `[USER=]SOURCE`. `user` is the name as typed, or null if it was left
 * out.
 */
export interface UserPasswordFlag {
  readonly user: string | null
  readonly source: PasswordSource
}

/** A password source, matched with the user whose password it gives. */
export interface UserPasswordSource {
  readonly user: HsmUserRef
  readonly source: PasswordSource
  /**
   * Whether the answer may be left empty, because lockstep prompts although no flag asked it to.
   */
  readonly mayBeEmpty?: boolean
}

/**
 * A credential whose password comes from a flag or a prompt. A typed password may be tried even if
 * an earlier run saw it refused.
 */
export interface GivenCredential extends Credential {
  readonly isTyped: boolean
}

/** Returns the credentials whose passwords a person typed at a prompt. */
export function typedCredentials(credentials: readonly GivenCredential[]): GivenCredential[] {
  return credentials.filter(({ isTyped }) => isTyped)
}

/**
 * Matches each `[USER=]SOURCE` with the user that it's meant for.
 * @param flag the flag's name, for errors
 * @param users the users that the flag may name
 * @param defaultUsers the users that a value without `USER=` may mean
 * @throws {LockstepError} `USAGE` if the user is unknown or ambiguous
 */
export function matchUsers(
  flag: string,
  values: readonly UserPasswordFlag[],
  users: readonly HsmUserRef[],
  defaultUsers: readonly HsmUserRef[] = users,
): UserPasswordSource[] {
  return values.flatMap(({ user: typedName, source }) => {
    const matches =
      typedName === null
        ? defaultUsers
        : users.filter(({ name }) => sameName(name, userName(typedName)))
    // Only a prompt can cover several users, because it asks for each password separately. Any
    // other source would give them all the same password.
    if (matches.length === 1 || (matches.length > 1 && source.kind === 'prompt'))
      return matches.map((user) => ({ user, source }))
    const names = users.map(({ name }) => name)
    throw new LockstepError(
      'USAGE',
      `${flag} has to say which user it's for`,
      `Write USER=SOURCE, where USER is ${formatList(names, 'or')}.`,
    )
  })
}

/**
 * Reads the passwords of `--current-password` or `--new-password`, one after the other. A user
 * whose prompt was left empty is omitted.
 * @param region where a secret that is given by name is looked up
 */
export async function readCredentials(
  family: FamilyContext,
  sources: readonly UserPasswordSource[],
  which: 'current' | 'new',
  region = family.settings.members[0].region,
): Promise<GivenCredential[]> {
  const credentials: GivenCredential[] = []
  for (const { user, source, mayBeEmpty = false } of sources) {
    const label = `the ${which} password of ${user.name}`
    const isNew = which === 'new'
    const password = await family.readPassword(source, { label, user, isNew, mayBeEmpty }, region)
    if (password.reveal() !== '')
      credentials.push({ user, password, isTyped: source.kind === 'prompt' })
  }
  return credentials
}
