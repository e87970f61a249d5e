import { sign } from 'node:crypto'
import type { Hsm } from './hsm.js'
import type { KeyRequest } from './protocol.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import { type ListedKey, MAX_SHARED_USERS, type TokenKey } from './token-key.js'
import type { Session } from './user.js'

/** A shared user can use a key. Only its owner can share, unshare or delete it. */
export const handleKeyRequest = (hsm: Hsm, { user }: Session, request: KeyRequest): HsmReply => {
  if (user?.type !== 'CU') return refused(STATUS.cryptoUserNeeded)
  const name = user.name.toLowerCase()
  if (request.op === 'list-keys') return listKeys(hsm, name, request.filter)
  if (request.op === 'describe-keys') return describeKeys(hsm, name, request.references)
  if (request.op === 'create-keys') return putKeys(hsm, request.keys)

  const key = hsm.keys.get(request.reference)
  if (!key || !isVisible(key, name)) return refused(STATUS.noSuchKey)
  if (request.op === 'sign') return signWith(key, request)
  if (key.owner !== name) return refused(STATUS.notOwner)
  if (request.op === 'delete-key') {
    hsm.keys.delete(key.reference)
    return OK
  }
  if (!hsm.find({ type: 'CU', name: request.name })) return refused(STATUS.noSuchUser)
  const other = request.name.toLowerCase()
  if (other === name) return refused(STATUS.invalidInput)
  const rest = withoutShare(key, other)
  hsm.keys.set(key.reference, rest)
  return request.op === 'share'
    ? putKeys(hsm, [{ ...rest, sharedWith: [...rest.sharedWith, other] }])
    : OK
}

/** A new user with the name of a deleted one doesn't get its shares. */
export const removeShares = ({ keys }: Hsm, name: string): void => {
  for (const key of keys.values()) keys.set(key.reference, withoutShare(key, name.toLowerCase()))
}

const withoutShare = (key: TokenKey, name: string): TokenKey => ({
  ...key,
  sharedWith: key.sharedWith.filter((user) => user !== name),
})

const isVisible = ({ owner, sharedWith, attributes }: TokenKey, name: string): boolean =>
  owner === name || sharedWith.includes(name) || attributes['class'] === 'public-key'

const toMatcher = (condition: string): ((key: TokenKey) => boolean) => {
  const [, attribute, value] = /^attr\.([^=]+)=(.*)$/s.exec(condition) ?? []
  if (attribute !== undefined) return ({ attributes }) => String(attributes[attribute]) === value
  return ({ reference }) => BigInt(reference) === BigInt(condition.replace('key-reference=', ''))
}

const listKeys = (
  hsm: Hsm,
  name: string,
  filter: readonly string[],
): HsmReply<{ references: string[] }> => {
  const matchers = filter.map(toMatcher)
  const keys = [...hsm.keys.values()].filter(
    (key) => isVisible(key, name) && matchers.every((matches) => matches(key)),
  )
  return { ok: true, references: keys.map(({ reference }) => reference) }
}

const describeKeys = (
  hsm: Hsm,
  name: string,
  references: readonly string[],
): HsmReply<{ keys: ListedKey[] }> => {
  const keys = references
    .flatMap((reference) => hsm.keys.get(reference) ?? [])
    .filter((key) => isVisible(key, name))
    .map(({ privateKey: _, ...key }) =>
      key.owner === name || hsm.rules.sharedUserSeesUsers
        ? key
        : { ...key, owner: null, sharedWith: [] },
    )
  return { ok: true, keys }
}

const putKeys = (hsm: Hsm, keys: readonly TokenKey[]): HsmReply => {
  for (const { sharedWith } of keys) {
    if (sharedWith.length > MAX_SHARED_USERS) return refused(STATUS.tooManyShares)
    if (sharedWith.some((name) => !hsm.find({ type: 'CU', name })))
      return refused(STATUS.noSuchUser)
  }
  for (const key of keys) hsm.keys.set(key.reference, key)
  return OK
}

/**
 * An ECDSA signature is r and s, joined. Source: AWS CloudHSM User Guide,
 * `cloudhsm_cli-crypto-sign-ecdsa`.
 */
const signWith = (
  { privateKey, attributes }: TokenKey,
  { keyType, hashFunction, data }: KeyRequest & { op: 'sign' },
): HsmReply<{ signature: string }> => {
  if (privateKey === null || !attributes['sign'] || attributes['key-type'] !== keyType)
    return refused(STATUS.cannotSign)
  const signature = sign(hashFunction, Buffer.from(data, 'base64'), {
    key: privateKey,
    dsaEncoding: 'ieee-p1363',
  })
  return { ok: true, signature: signature.toString('base64') }
}
