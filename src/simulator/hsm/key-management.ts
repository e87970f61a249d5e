import { isDeepStrictEqual } from 'node:util'
import type { SimulatedHsm } from './hsm.js'
import { type ListedKey, MAX_SHARED_USERS, type StoredKey } from './key.js'
import type { KeyRequest } from './protocol.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import { isAdmin, type Session } from './user.js'

/**
 * Carries out a request about keys. A user that a key is shared with can use it, but only its owner
 * can share, unshare or delete it.
 */
export function handleKeyRequest(
  hsm: SimulatedHsm,
  session: Session,
  request: KeyRequest,
): HsmReply {
  if (request.op === 'extract-keys') return extractKeys(hsm, session, request.filter)
  if (request.op === 'insert-key') return insertKey(hsm, session, request.key)
  return handleAsCryptoUser(hsm, session, request)
}

function handleAsCryptoUser(
  hsm: SimulatedHsm,
  { user }: Session,
  request: Exclude<KeyRequest, { op: 'extract-keys' | 'insert-key' }>,
): HsmReply {
  if (user?.type !== 'CU') return refused(STATUS.cryptoUserNeeded)
  const name = user.name.toLowerCase()
  if (request.op === 'list-keys') return listKeys(hsm, name, request.filter)
  if (request.op === 'describe-keys') return describeKeys(hsm, name, request.references)
  if (request.op === 'create-key') return putKey(hsm, request.key)

  const key = findKey(hsm, request.reference)
  if (!key || !isVisible(key, name)) return refused(STATUS.noSuchKey)
  if (key.owner !== name) return refused(STATUS.notOwner)
  if (request.op === 'delete-key') {
    hsm.keys.delete(key.reference)
    return OK
  }
  if (!hsm.find({ type: 'CU', name: request.name })) return refused(STATUS.noSuchUser)
  const sharedUser = request.name.toLowerCase()
  if (sharedUser === name) return refused(STATUS.invalidInput)
  const unsharedKey = withoutShare(key, sharedUser)
  if (request.op === 'share')
    return putKey(hsm, { ...unsharedKey, sharedWith: [...unsharedKey.sharedWith, sharedUser] })
  hsm.keys.set(key.reference, unsharedKey)
  return OK
}

/**
 * Unshares all keys from a deleted user. Assumed: a new user with the name of a deleted one doesn't
 * get its shares.
 */
export function removeShares({ keys }: SimulatedHsm, name: string): void {
  for (const key of keys.values()) keys.set(key.reference, withoutShare(key, name.toLowerCase()))
}

function findKey(hsm: SimulatedHsm, reference: string): ListedKey | undefined {
  const key = hsm.keys.get(reference)
  return key && hsm.withCurrentOwner(key)
}

function withoutShare(key: StoredKey, name: string): StoredKey {
  return {
    ...key,
    sharedWith: key.sharedWith.filter((user) => user !== name),
  }
}

function isVisible({ owner, sharedWith, attributes }: ListedKey, name: string): boolean {
  return owner === name || sharedWith.includes(name) || attributes['class'] === 'public-key'
}

function toMatcher(condition: string): (key: ListedKey) => boolean {
  const [, attribute, value] = /^attr\.([^=]+)=(.*)$/s.exec(condition) ?? []
  if (attribute !== undefined) return ({ attributes }) => String(attributes[attribute]) === value
  return ({ reference }) => BigInt(reference) === BigInt(condition.replace('key-reference=', ''))
}

function keysMatching(hsm: SimulatedHsm, filter: readonly string[]): ListedKey[] {
  const matchers = filter.map(toMatcher)
  return [...hsm.keys.values()]
    .filter((key) => matchers.every((matches) => matches(key)))
    .map((key) => hsm.withCurrentOwner(key))
}

function listKeys(
  hsm: SimulatedHsm,
  name: string,
  filter: readonly string[],
): HsmReply<{ references: string[] }> {
  const keys = keysMatching(hsm, filter).filter((key) => isVisible(key, name))
  return { ok: true, references: keys.map(({ reference }) => reference) }
}

/**
 * Returns the keys that match a filter. This is the source's half of `key replicate`, which an
 * admin may run for any key.
 */
function extractKeys(
  hsm: SimulatedHsm,
  { user }: Session,
  filter: readonly string[],
): HsmReply<{ keys: ListedKey[] }> {
  if (user === null) return refused(STATUS.cryptoUserNeeded)
  const name = user.name.toLowerCase()
  const keys = keysMatching(hsm, filter).filter((key) => isAdmin(user) || isVisible(key, name))
  const mayExtract = isAdmin(user) || keys.every(({ owner }) => owner === name)
  return mayExtract ? { ok: true, keys } : refused(STATUS.notOwner)
}

/**
 * Stores a key at the destination of `key replicate`. A key that is there already keeps its shares.
 * Assumed: the copy replaces one that belongs to its owner's former ID.
 */
function insertKey(hsm: SimulatedHsm, { user }: Session, key: ListedKey): HsmReply {
  if (user?.name.toLowerCase() !== key.owner && !isAdmin(user)) return refused(STATUS.notOwner)
  if (!hsm.find({ type: 'CU', name: key.owner ?? '' })) return refused(STATUS.noSuchUser)
  const existing = findKey(hsm, key.reference)
  if (existing?.owner !== key.owner) return putKey(hsm, key)
  return isDeepStrictEqual(existing.attributes, key.attributes) ? OK : refused(STATUS.invalidInput)
}

function describeKeys(
  hsm: SimulatedHsm,
  name: string,
  references: readonly string[],
): HsmReply<{ keys: ListedKey[] }> {
  const keys = references
    .flatMap((reference) => findKey(hsm, reference) ?? [])
    .filter((key) => isVisible(key, name))
    .map((key) =>
      key.owner === name || hsm.rules.sharedUserSeesUsers
        ? key
        : { ...key, owner: null, sharedWith: [] },
    )
  return { ok: true, keys }
}

function putKey(hsm: SimulatedHsm, key: ListedKey): HsmReply {
  if (key.sharedWith.length > MAX_SHARED_USERS) return refused(STATUS.tooManyShares)
  if (key.sharedWith.some((name) => !hsm.find({ type: 'CU', name })))
    return refused(STATUS.noSuchUser)
  hsm.keys.set(key.reference, key)
  return OK
}
