// The rules for a crypto user that a whole cluster lacks. Keys belong to a user's ID. `syncUser`
// keeps that ID, while a user that is created again may get another one.

import type { ClusterId } from '../../core/ids.js'
import { canonicalUser, findUser, type HsmUserRef } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import { includesCredentials } from '../../family/secrets/credentials.js'
import { type RegionState, userRecord } from '../../family/state/document.js'
import { generationById } from '../../family/state/history.js'
import type { UserListing } from '../../hsm/api/hsm-client.js'
import type { Target } from '../../hsm/api/target.js'
import { canSyncUser } from '../../hsm/users/copy-rules.js'
import type { RegionWithUsers } from '../model/change-context.js'
import { rulesOf } from '../model/change-rules.js'
import type { Plan, TargetPlan } from './plan.js'

/** An HSM from which `syncUser` copies, with its cluster. */
export interface SyncSource {
  readonly cluster: ActiveClusterWithState
  readonly target: Target
}

/** The HSM of a clone from which a cluster gets back the `users` that it has lost. */
export interface RestoreSource extends SyncSource {
  readonly users: readonly HsmUserRef[]
}

/** A cluster that a change sets, with its passwords and the index of its stage. */
interface StagedCluster {
  readonly cluster: ActiveClusterWithState
  readonly stage: number
  readonly credentials: readonly Credential[]
  /** Those of the `credentials` whose users the whole cluster lacks. */
  readonly missing: readonly Credential[]
}

/**
 * Chooses a source for each cluster that has lost a crypto user, if one can be copied. The plan and
 * the run both call it, before the run writes its decision.
 *
 * A source is an HSM that the plan has listed, so it has answered, and the run takes its lease. A
 * copy brings the password along, so a login there must have verified the one that is being set.
 * Otherwise a kill could leave the cluster with a password that its state lacks.
 * @param accepts tells whether an HSM accepts a password before the first stage
 */
export function chooseRestoreSources(
  plan: Plan,
  stages: readonly (readonly (RegionWithUsers & Pick<StagedCluster, 'credentials'>)[])[],
  accepts: (listing: TargetPlan, credential: Credential) => boolean,
): Map<ClusterId, RestoreSource> {
  const listings = plan.regions.flatMap((regionPlan) => regionPlan.listings)
  const staged = stages.flatMap((regions, stage) =>
    regions.flatMap(({ clusters, credentials }) =>
      clusters.map((cluster): StagedCluster => {
        const missing = credentials.filter(({ user }) =>
          isMissingOnCluster(listings, cluster.clusterId, user),
        )
        return { cluster, stage, credentials, missing }
      }),
    ),
  )

  function canRestore(lacking: StagedCluster, from: TargetPlan, credential: Credential): boolean {
    const { clusterId, region, state } = lacking.cluster
    const destinations = listings.filter(({ target }) => target.clusterId === clusterId)
    if (!canCopyUser(credential.user, from, destinations)) return false
    const alike = staged.filter(({ credentials }) =>
      includesCredentials(credentials, lacking.credentials),
    )
    const clone = alike.find(({ cluster }) => cluster.clusterId === from.target.clusterId)
    const isSetFirst = clone !== undefined && isSetBefore(clone, lacking)
    // Every change copies from its first cluster anyway, so that one needs no further condition.
    if (isSetFirst && clone === alike[0]) return true
    if (!hadVerifiedUser(state.document, clusterId, credential.user)) return false
    if (rulesOf(plan.kind).isEmergency && from.target.region !== region) return false
    return isSetFirst || accepts(from, credential)
  }

  const sources = new Map<ClusterId, RestoreSource>()
  for (const lacking of staged) {
    const { clusterId } = lacking.cluster
    // A cluster's session has only one source, so take the first that restores the most users.
    for (const from of listings) {
      const users = lacking.missing
        .filter((credential) => canRestore(lacking, from, credential))
        .map(({ user }) => user)
      if (users.length > (sources.get(clusterId)?.users.length ?? 0))
        sources.set(clusterId, { cluster: from.cluster, target: from.target, users })
    }
  }
  return sources
}

/** Tells whether a clone gets its passwords first. Within a stage, restored clusters come last. */
function isSetBefore(clone: StagedCluster, lacking: StagedCluster): boolean {
  return clone.stage === lacking.stage ? clone.missing.length === 0 : clone.stage < lacking.stage
}

/**
 * Tells whether a change may use `syncUser` to copy a user to all of these HSMs. It may not if
 * another user has that ID there, or if a quorum is needed. CloudHSM CLI lists no IDs, so with that
 * utility it's always false.
 */
export function canCopyUser(
  user: HsmUserRef,
  from: UserListing,
  destinations: readonly TargetPlan[],
): boolean {
  const row = findUser(from.users, user)
  if (row === undefined || hasQuorum(destinations)) return false
  return destinations.every(({ users }) => canSyncUser(row, users))
}

/** Tells whether a quorum must approve a write on any of these targets. */
export function hasQuorum(listings: readonly TargetPlan[]): boolean {
  return listings.some(({ requiredSigners }) =>
    requiredSigners.some(({ kind }) => kind === 'quorum'),
  )
}

/** Tells whether a user is a crypto user that none of a cluster's listed HSMs has. */
export function isMissingOnCluster(
  listings: readonly UserListing[],
  clusterId: ClusterId,
  user: HsmUserRef,
): boolean {
  const ofCluster = listings.filter(({ target }) => target.clusterId === clusterId)
  if (user.type !== 'CU' || ofCluster.length === 0) return false
  return ofCluster.every(({ users }) => findUser(users, user) === undefined)
}

/** Tells whether a state has verified a user on a cluster, with whichever password. */
export function hadVerifiedUser(
  state: RegionState,
  clusterId: ClusterId,
  user: HsmUserRef,
): boolean {
  if (userRecord(state, clusterId, user).generation !== null) return true
  // A run that didn't finish has left the user's password marked as unknown.
  const published = generationById(state, state.lastPublished)?.passwords ?? {}
  return Boolean(state.clusters[clusterId]?.verifiedAt) && canonicalUser(user) in published
}
