import { userMapKey } from '../hsm/user.js'
import { FleetError, type FleetUser } from './fleet.js'
import type { UserDefinition } from './schema.js'

/** A user in the file, with its position for error messages. */
type UserEntry = UserDefinition & { readonly path: string }

const APPLIANCE_USER: UserEntry = { type: 'AU', name: 'app_user', path: '' }

/**
 * Returns the users of one HSM. Later lists override the fields of users with the same type and
 * name. IDs follow the order of first appearance, with AWS's `app_user` second, as on real HSMs.
 * @param lists the users of the family, the cluster and the HSM
 * @throws {FleetError} for a user without a password, or a duplicate name or ID
 */
export function mergeUsers(
  lists: readonly { path: string; users: readonly UserDefinition[] }[],
): FleetUser[] {
  const merged = new Map<string, UserEntry>()
  for (const list of lists) {
    const keysInList = new Set<string>()
    for (const [index, user] of list.users.entries()) {
      const [key, path] = [userMapKey(user), `${list.path}[${index}]`]
      if (keysInList.has(key))
        throw new FleetError(path, `${user.type}:${user.name} is listed twice`)
      keysInList.add(key)
      // Setting an existing key keeps its position, and so its ID.
      merged.set(key, { ...merged.get(key), ...user, path })
    }
  }
  const entries = [...merged.values()]
  if (!merged.has(userMapKey(APPLIANCE_USER))) entries.splice(1, 0, APPLIANCE_USER)
  return assignIds(entries)
}

function assignIds(entries: readonly UserEntry[]): FleetUser[] {
  const reservedIds = new Set(entries.map(({ id }) => id))
  const names = new Set<string>()
  const ids = new Set<number>()
  let nextId = 1
  return entries.flatMap(({ path, ...user }) => {
    while (reservedIds.has(nextId)) nextId += 1
    // An absent user uses up its ID too, so that the others have the same IDs on every HSM.
    const id = user.id ?? nextId++
    if (user.absent) return []
    if (user.password === undefined && user.type !== 'AU')
      throw new FleetError(path, 'needs a password')
    if (names.has(user.name.toLowerCase()))
      throw new FleetError(path, `another user is already named "${user.name}"`)
    if (ids.has(id)) throw new FleetError(path, `another user already has ID ${id}`)
    names.add(user.name.toLowerCase())
    ids.add(id)
    return toFleetUser(user, id)
  })
}

function toFleetUser(user: UserDefinition, id: number): FleetUser {
  return {
    id,
    type: user.type,
    name: user.name,
    password: user.password ?? null,
    mofnPubKey: user.mofnPubKey ?? user.quorumKey !== undefined,
    mfa: user.twoFactor ?? user.mfaKey !== undefined,
    quorumKey: user.quorumKey ?? null,
    mfaKey: user.mfaKey ?? null,
    failures: user.failures ?? 0,
  }
}
