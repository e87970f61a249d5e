import { userKey } from '../common/hsm-user.js'
import type { Login } from '../common/password.js'
import type { OpenFamily } from '../family/family.js'
import type { UserSource } from './intent.js'

/**
 * Reads the passwords of `--current-password` or `--new-password` in turn.
 * @param region is where the name of a secret is looked up
 */
export async function readLogins(
  family: OpenFamily,
  sources: readonly UserSource[],
  which: 'current' | 'new',
  region = family.settings.members[0].region,
): Promise<Login[]> {
  const logins: Login[] = []
  for (const { user, source } of sources) {
    const label = `the ${which} password of ${userKey(user)}`
    const password = await family.readPassword(source, { label, region, isNew: which === 'new' })
    logins.push({ user, password })
  }
  return logins
}
