// What `check`, `keys sync` and a rotation all need to know about keys.

import { groupBy } from '../../core/collections.js'
import { type HsmUserRef, sameName } from '../../core/model/hsm-user.js'
import { sanitizeUntrusted } from '../../core/text/printable.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'

/**
 * Returns the keys that have no match in `others`. Keys are matched by `identity`, because a key's
 * reference may mean another key in another cluster. Several keys can share an identity, so each key
 * in `others` matches only one key, and first the one with its own reference.
 */
export function subtractKeys(keys: readonly TokenKey[], others: readonly TokenKey[]): TokenKey[] {
  const matches = groupBy(others, ({ identity }) => identity)
  const twins = new Set(others.map(fingerprint))
  return [...groupBy(keys, ({ identity }) => identity)].flatMap(([identity, alike]) => {
    const unpaired = alike.filter((key) => !twins.has(fingerprint(key)))
    const paired = alike.length - unpaired.length
    return unpaired.slice((matches.get(identity)?.length ?? 0) - paired)
  })
}

/**
 * Returns those of a cluster's keys that a user can't use on every HSM. A key that is shared on only
 * some HSMs fails on the others.
 * @param theirs the keys that this user sees there
 */
export function findUnusableKeys(
  keys: readonly TokenKey[],
  theirs: readonly TokenKey[],
  { name }: HsmUserRef,
): TokenKey[] {
  const usable = theirs.filter(
    (key) => key.users.find((user) => sameName(user.name, name))?.isEverywhere ?? key.isOnEveryHsm,
  )
  const references = new Set(usable.map(({ reference }) => reference))
  return keys.filter((key) => !isPublicKey(key) && !references.has(key.reference))
}

/** Only a key's owner can share or copy it. */
export function isOwnedBy({ owner }: TokenKey, { name }: HsmUserRef): boolean {
  return owner !== null && sameName(owner, name)
}

/** Every crypto user sees and can use a public key, so nobody has to share it. */
export function isPublicKey({ keyClass }: TokenKey): boolean {
  return keyClass === 'public-key'
}

/** Names a key for people, such as `"signing" (private-key 0x00000000000e0006)`. */
export function formatKey({
  label,
  keyClass,
  reference,
}: Pick<TokenKey, 'label' | 'keyClass' | 'reference'>): string {
  const kind = `${keyClass} ${reference}`
  return label === '' ? kind : `"${sanitizeUntrusted(label)}" (${kind})`
}

/** Names a key's owner, and the users that it's shared with. */
export function userNamesOf({ users }: TokenKey): string[] {
  return users.map(({ name }) => name)
}

function fingerprint({ reference, identity }: TokenKey): string {
  return `${reference} ${identity}`
}
