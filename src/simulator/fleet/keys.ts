import { type UserName, userMapKey } from '../hsm/user.js'
import { FleetError, type FleetKey } from './fleet.js'
import type { KeyDefinition } from './schema.js'

/**
 * Returns the keys of one cluster. The cluster's list overrides the fields of the family's keys
 * with the same label.
 * @param users the users of the family, and of any HSM in the cluster
 * @throws {FleetError} for a key without an owner, or a user that doesn't exist
 */
export function mergeKeys(
  lists: readonly { path: string; keys: readonly KeyDefinition[] }[],
  users: readonly UserName[],
): FleetKey[] {
  const merged = new Map<string, KeyDefinition & { path: string }>()
  for (const { path, keys } of lists) {
    for (const [index, key] of keys.entries()) {
      merged.set(key.label, { ...merged.get(key.label), ...key, path: `${path}[${index}]` })
    }
  }
  const knownUsers = new Set(users.map(userMapKey))
  return [...merged.values()].flatMap(
    ({ path, label, type = 'ec', owner, sharedWith = [], count }) => {
      if (owner === undefined) throw new FleetError(path, 'needs an owner')
      const unknownUser = [owner, ...sharedWith].find(
        (name) => !knownUsers.has(userMapKey({ type: 'CU', name })),
      )
      if (unknownUser !== undefined)
        throw new FleetError(path, `the cluster has no CU:${unknownUser}`)
      const key = {
        type,
        owner: owner.toLowerCase(),
        sharedWith: sharedWith.map((name) => name.toLowerCase()),
      }
      if (count === undefined) return { ...key, label }
      return Array.from({ length: count }, (_, index) => ({
        ...key,
        label: `${label}-${index + 1}`,
      }))
    },
  )
}
