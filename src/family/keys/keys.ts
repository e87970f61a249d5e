// What `check`, `keys sync` and a rotation all need to know about keys.

import { groupBy } from '../../core/collections.js'
import { type HsmUserRef, sameName } from '../../core/model/hsm-user.js'
import { sanitizeUntrusted } from '../../core/text/printable.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'

/**
 * Returns the keys that have no match in `others`. Keys are matched by `identity`, because a key's
 * reference may mean another key in another cluster. Several keys can share an identity, so each
 * key in `others` matches only one key, and first the one with its own reference.
 */
export function subtractKeys(keys: readonly TokenKey[], others: readonly TokenKey[]): TokenKey[] {
  const othersByIdentity = groupBy(others, ({ identity }) => identity)
  const otherFingerprints = new Set(others.map(fingerprint))
  return [...groupBy(keys, ({ identity }) => identity)].flatMap(([identity, group]) => {
    const unpaired = group.filter((key) => !otherFingerprints.has(fingerprint(key)))
    const pairedCount = group.length - unpaired.length
    return unpaired.slice((othersByIdentity.get(identity)?.length ?? 0) - pairedCount)
  })
}

/**
 * Returns those of a cluster's keys that a user can't use on every HSM. A key that is shared on
 * only some HSMs fails on the others.
 * @param userKeys the keys that this user sees there
 */
export function findUnusableKeys(
  keys: readonly TokenKey[],
  userKeys: readonly TokenKey[],
  { name }: HsmUserRef,
): TokenKey[] {
  const usable = userKeys.filter(
    (key) => key.users.find((user) => sameName(user.name, name))?.isEverywhere ?? key.isOnEveryHsm,
  )
  const references = new Set(usable.map(({ reference }) => reference))
  return keys.filter((key) => !isPublicKey(key) && !references.has(key.reference))
}

/** Tells whether a user owns a key. Only the owner can share or copy it. */
export function isOwnedBy({ owner }: TokenKey, { name }: HsmUserRef): boolean {
  return owner !== null && sameName(owner, name)
}

/** Tells whether a key is public. Every crypto user can use such a key without a share. */
export function isPublicKey({ keyClass }: TokenKey): boolean {
  return keyClass === 'public-key'
}

/** Returns a function that tells whether a key belongs to the same pair as one of these keys. */
export function pairFinder(keys: readonly TokenKey[]): (key: TokenKey) => boolean {
  const isHalf = ({ keyClass, checkValue }: TokenKey): boolean =>
    keyClass !== 'secret-key' && checkValue !== null
  const checkValues = new Set(keys.filter(isHalf).map(({ checkValue }) => checkValue))
  return (key) => isHalf(key) && checkValues.has(key.checkValue)
}

/** Formats a key for people, such as `"signing" (private-key 0x00000000000e0006)`. */
export function formatKey({
  label,
  keyClass,
  reference,
}: Pick<TokenKey, 'label' | 'keyClass' | 'reference'>): string {
  const kind = `${keyClass} ${reference}`
  return label === '' ? kind : `"${sanitizeUntrusted(label)}" (${kind})`
}

/** Returns the names of a key's owner, and of the users that it's shared with. */
export function userNamesOf({ users }: TokenKey): string[] {
  return users.map(({ name }) => name)
}

function fingerprint({ reference, identity }: TokenKey): string {
  return `${reference} ${identity}`
}
