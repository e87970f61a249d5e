// Shares the keys of one alternating user with the other, for a switch of users and for `keys sync`.

import type { Io } from '../../core/io/io.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import type { ClusterLogin, LoginGuard } from '../logins/login-guard.js'
import { findUnusableKeys, formatKey, isOwnedBy, isPublicKey } from './keys.js'

/** Whom to share keys with, and by what means. */
interface Sharing {
  readonly io: Io
  readonly guard: LoginGuard
  readonly user: HsmUserRef
  /** The `identity` of each key that may be shared. By default, all may. */
  readonly only?: ReadonlySet<string>
  /** Lists the keys that `user` sees. */
  listRecipientKeys(): Promise<readonly TokenKey[]>
  /** Awaited just before each command. If it throws, no further command is sent. */
  beforeSend(): Promise<void>
}

/** What a listing has shown after the sharing. */
export interface SharingResult {
  /** The owner's private and secret keys, including those that others share with it. */
  readonly needed: readonly TokenKey[]
  /** Those that the other user still can't use. */
  readonly unshared: readonly TokenKey[]
  /** The utility's different messages for the commands that have failed. */
  readonly refusals: readonly string[]
}

/**
 * Shares each key that a user owns on a cluster with another user, unless that one can use it already.
 * @throws {LockstepError} if a login is refused, or the session breaks
 */
export async function shareOwnKeys(owner: ClusterLogin, sharing: Sharing): Promise<SharingResult> {
  const { guard, user, only, listRecipientKeys } = sharing
  const needed = (await guard.listKeys(owner.cluster, owner.credential)).filter(
    (key) => !isPublicKey(key),
  )
  const unshared = findUnusableKeys(needed, await listRecipientKeys(), user)
  const owned = unshared.filter(
    (key) => isOwnedBy(key, owner.credential.user) && (only?.has(key.identity) ?? true),
  )
  if (owned.length === 0) return { needed, unshared, refusals: [] }
  const refusals = await sendShares(owner, owned, sharing)
  return { needed, unshared: findUnusableKeys(needed, await listRecipientKeys(), user), refusals }
}

function sendShares(
  owner: ClusterLogin,
  owned: readonly TokenKey[],
  { io, guard, user, beforeSend }: Sharing,
): Promise<string[]> {
  const { region, clusterId, targets } = owner.cluster
  return guard.withKeys([owner], async (keys) => {
    const refusals = new Set<string>()
    for (const [index, key] of owned.entries()) {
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
        total: owned.length,
      })
    }
    return [...refusals]
  })
}
