import type { HsmUserRef } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import { hasRefused } from '../../family/logins/login.js'
import { publishedCredentials } from '../../family/regions/region.js'
import { type ActiveClusterWithState, hasVerifiedHsm } from '../../family/regions/targets.js'
import { credentialFor, credentialsOf } from '../../family/secrets/credentials.js'
import { userRecord } from '../../family/state/document.js'
import { generationById } from '../../family/state/history.js'
import { type ChangeContext, type RegionWithUsers, storedHistory } from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import { rulesOf } from '../model/change-rules.js'

/** A password to set on one cluster, for the alternating user that applications don't get. */
export interface InactiveUser {
  readonly cluster: ActiveClusterWithState
  readonly credential: Credential
  /**
   * Whether another cluster has stopped accepting it. It isn't set then, since it may have leaked.
   */
  readonly isSuspect: boolean
}

/**
 * Returns the inactive user's newest password for each cluster that has started from a backup, and
 * so has a retired one. Other clusters are left out, since a person may have replaced that password
 * there after a leak.
 * @param active what the change gives to the applications
 */
export function inactiveUsersToSet(
  context: ChangeContext,
  kind: ChangeKind,
  { region, clusters }: RegionWithUsers,
  active: readonly Credential[],
): InactiveUser[] {
  const { settings } = context.family
  if (!settings.alternate || !rulesOf(kind).setsInactiveUser) return []
  const history = storedHistory(context)
  const credential = history.decisions
    .flatMap(({ generation }) => credentialsOf(settings, generationById(history, generation)))
    .findLast(({ user }) => !credentialFor([user], active))
  if (credential === undefined) return []

  const inUse = credentialFor([credential.user], publishedCredentials(settings, region))
  const refusingClusters = context.regions
    .flatMap((listedRegion) => listedRegion.clusters)
    .filter((cluster) => hasRefused(cluster, credential))
  return clusters
    .filter((cluster) => isFromBackup(cluster, credential.user))
    .filter((cluster) => !inUse || hasRefused(cluster, inUse))
    .map((cluster) => ({
      cluster,
      credential,
      isSuspect: refusingClusters.some(({ clusterId }) => clusterId !== cluster.clusterId),
    }))
}

/**
 * Tells whether a cluster has probably started from a backup: the state has verified none of its
 * present HSMs, and the cluster is listed as cold, or this user's password there is unknown.
 */
function isFromBackup(cluster: ActiveClusterWithState, user: HsmUserRef): boolean {
  const { state, clusterId, role } = cluster
  if (hasVerifiedHsm(cluster)) return false
  // A cluster that was never cold keeps its passwords, even if AWS has replaced all its HSMs.
  return role === 'cold' || userRecord(state.document, clusterId, user).generation === null
}
