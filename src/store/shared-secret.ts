import { sameName, type UserKey } from '../common/hsm-user.js'
import type { Store } from './store.js'

/**
 * Two users that alternate share the secret of the first. This finds it if a command names only the
 * second one, or names that one first, as far as the store can list its secrets.
 * @param secrets the users whose secrets the command would read
 * @returns null unless another secret has the current or pending password of one of `users`
 */
export const findSharedSecret = async (
  store: Store,
  secrets: readonly UserKey[],
  users: readonly UserKey[],
) => {
  const others = (await store.users()).filter(
    (other) => !secrets.some((secret) => sameName(secret, other)),
  )
  const labels = await Promise.all(others.map((other) => store.read(other)))
  for (const [index, { current, pending }] of labels.entries()) {
    const version = [current, pending].find((version) =>
      users.some((user) => sameName(user, version?.user ?? '')),
    )
    if (!version?.user || !version.standby) continue
    // In Secrets Manager without {user}, all names lead to one secret.
    if ((await store.find(secrets[0] as UserKey, version.versionId)) !== null) continue
    return { user: others[index] as UserKey, inUse: version.user, standby: version.standby }
  }
  return null
}
