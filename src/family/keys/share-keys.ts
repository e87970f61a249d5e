// Shares the keys of one alternating user with the other, for a switch of users and for
// `keys sync`.

import type { Io } from '../../core/io/io.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import type { ClusterLogin, LoginGuard } from '../logins/login-guard.js'
import { findUnusableKeys, formatKey, isOwnedBy, isPublicKey } from './keys.js'

/** The user to share keys with, and the services needed for that. */
interface ShareOptions {
  readonly io: Io
  readonly guard: LoginGuard
  readonly user: HsmUserRef
  /** The `identity` of each key that may be shared. By default, all may. */
  readonly only?: ReadonlySet<string>
  /** Lists the keys that `user` sees. */
  listRecipientKeys(): Promise<readonly TokenKey[]>
  /** Runs just before each command. If it throws, no further command is sent. */
  beforeSend(): Promise<void>
}

/** The result of sharing, according to a listing of the recipient's keys afterward. */
export interface SharingResult {
  /** The owner's private and secret keys, including those that others share with it. */
  readonly needed: readonly TokenKey[]
  /** The `needed` keys that the recipient still can't use. */
  readonly unshared: readonly TokenKey[]
  /** The utility's messages for the commands that have failed, without duplicates. */
  readonly refusals: readonly string[]
}

/**
 * Shares the keys that a user owns on a cluster with another user. Keys that the recipient can
 * already use are left alone.
 * @throws {LockstepError} if a login is refused, or the session breaks
 */
export async function shareOwnKeys(
  owner: ClusterLogin,
  options: ShareOptions,
): Promise<SharingResult> {
  const { guard, user, only, listRecipientKeys } = options
  const needed = (await guard.listKeys(owner.cluster, owner.credential)).filter(
    (key) => !isPublicKey(key),
  )
  const unshared = findUnusableKeys(needed, await listRecipientKeys(), user)
  const keysToShare = unshared.filter(
    (key) => isOwnedBy(key, owner.credential.user) && (only?.has(key.identity) ?? true),
  )
  if (keysToShare.length === 0) return { needed, unshared, refusals: [] }
  const refusals = await sendShares(owner, keysToShare, options)
  return { needed, unshared: findUnusableKeys(needed, await listRecipientKeys(), user), refusals }
}

/** Sends `key share` for each key, and returns the messages of the failures without duplicates. */
function sendShares(
  owner: ClusterLogin,
  keysToShare: readonly TokenKey[],
  { io, guard, user, beforeSend }: ShareOptions,
): Promise<string[]> {
  const { region, clusterId, targets } = owner.cluster
  return guard.withKeys([owner], async (keys) => {
    const refusals = new Set<string>()
    for (const [index, key] of keysToShare.entries()) {
      const answer = await keys.share(targets[0], key, user, { beforeSend })
      if (answer.kind !== 'done') refusals.add(answer.text)
      io.report({
        type: 'key',
        command: 'key share',
        region,
        clusterId,
        key: formatKey(key),
        succeeded: answer.kind === 'done',
        position: index + 1,
        total: keysToShare.length,
      })
    }
    return [...refusals]
  })
}
