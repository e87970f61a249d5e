// Reads what a plan needs to know of a cluster's HSMs: their users, and their quorum.

import type { ActiveCluster } from '../../family/regions/targets.js'
import type { FamilySettings } from '../../family/settings/settings.js'
import type { Quorum, UserListing } from '../../hsm/api/hsm-client.js'
import type { SessionPool } from '../../hsm/api/session-pool.js'

/** The users on each of a cluster's targets, and the quorum for changes to them. */
interface ClusterUsers {
  readonly quorum: Quorum
  readonly listings: readonly UserListing[]
}

/**
 * What the plans of a command's other families have read. Such a plan may be shown, but must be made
 * again before it's applied.
 */
export type ClusterUsersCache = Map<string, ClusterUsers>

/** Reads a cluster's users, unless `cache` has them from a family that reaches the same HSMs in the same way. */
export async function readClusterUsers(
  { utilityPath, clientConfig }: FamilySettings,
  sessions: SessionPool,
  { targets }: ActiveCluster,
  cache?: ClusterUsersCache,
): Promise<ClusterUsers> {
  const key = JSON.stringify([utilityPath, clientConfig, targets])
  const cached = cache?.get(key)
  if (cached) return cached
  const session = await sessions.get('user', targets)
  const quorum = await session.readQuorum(targets[0])
  const listings: UserListing[] = []
  for (const target of targets) listings.push({ target, users: await session.listUsers(target) })
  cache?.set(key, { quorum, listings })
  return { quorum, listings }
}
