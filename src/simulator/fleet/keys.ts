import { keyOf, type UserName } from '../hsm/user.js'
import { FleetError, type FleetKey } from './fleet.js'
import type { KeyInFleetFile } from './schema.js'

/**
 * The keys of one cluster. The cluster's list overrides the fields of the family's keys with the
 * same label.
 * @param users of the family, and of any HSM in the cluster
 * @throws {FleetError} for a key without an owner, or a user that doesn't exist
 */
export function mergeKeys(
  lists: readonly { path: string; keys: readonly KeyInFleetFile[] }[],
  users: readonly UserName[],
): FleetKey[] {
  const merged = new Map<string, KeyInFleetFile & { path: string }>()
  for (const { path, keys } of lists) {
    for (const [index, key] of keys.entries()) {
      merged.set(key.label, { ...merged.get(key.label), ...key, path: `${path}[${index}]` })
    }
  }
  const known = new Set(users.map(keyOf))
  return [...merged.values()].flatMap(
    ({ path, label, type = 'ec', owner, sharedWith = [], count }) => {
      if (owner === undefined) throw new FleetError(path, 'needs an owner')
      const unknown = [owner, ...sharedWith].find((name) => !known.has(keyOf({ type: 'CU', name })))
      if (unknown !== undefined) throw new FleetError(path, `the cluster has no CU:${unknown}`)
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
