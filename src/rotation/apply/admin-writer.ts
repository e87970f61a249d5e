import { LockstepError } from '../../core/errors/errors.js'
import { formatCluster, hsmIdsOf } from '../../core/model/cluster.js'
import { sameUser } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { FamilyContext } from '../../family/context/family.js'
import { logIn, loginRefusedError, recordRefusal } from '../../family/logins/login.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import { setUserRecord } from '../../family/state/document.js'
import { generationWith } from '../../family/state/history.js'
import type { HsmSession } from '../../hsm/api/hsm-client.js'
import type { Target } from '../../hsm/api/target.js'
import { forRegionOf } from '../plan/stages.js'
import type { ClusterTargets } from './hsm-ledger.js'
import { HsmWriter } from './hsm-writer.js'
import { setAndVerify } from './target-writer.js'

/**
 * The writer for `rotate admin`, in which two admins set each other's password. An admin never sets
 * its own: if that write reached only some HSMs, no admin might be able to log in. This way the
 * state always knows one admin's working password, wherever the run stops.
 */
export class AdminWriter extends HsmWriter {
  /**
   * Does nothing. The run has tried the logins already, and each admin logs in when its turn comes.
   */
  override async logInAdmins(): Promise<void> {}

  /**
   * Does nothing. One admin's password must stay known at all times, so `#setOtherAdmin` marks each
   * as unknown only just before setting it.
   */
  override markUnknown(): void {}

  /**
   * Returns all targets, because the state records an admin's password only for a whole cluster.
   */
  protected override firstTargets({ targets }: ClusterTargets): readonly Target[] {
    return targets
  }

  /** Sets the whole cluster, even if only an HSM that has joined is unverified. */
  protected override async setPasswordsOnTargets({ cluster }: ClusterTargets): Promise<void> {
    const session = await this.services.sessions.get('admin', cluster.targets)
    const first = await this.services.guard.logInAdmin(session, cluster)
    const second = await this.#setOtherAdmin(session, cluster, first)
    await requireNoNewHsm(this.services.family, cluster)
    // The second admin acts with the password that was just verified, so there is none to choose.
    for (const target of cluster.targets) {
      const failure = await logIn(this.services.family.io, session, target, second)
      if (failure === null) continue
      await recordRefusal(cluster, second, [target])
      throw loginRefusedError(target, second, failure)
    }
    await this.#setOtherAdmin(session, cluster, second)
    for (const target of cluster.targets) this.ledger.markVerified(target)
  }

  /**
   * Sets the other admin's password on the whole cluster, and returns that admin's new login.
   * `actor` must be logged in, and is logged out afterward.
   */
  async #setOtherAdmin(
    session: HsmSession,
    cluster: ActiveClusterWithState,
    actor: Credential,
  ): Promise<Credential> {
    const { state, clusterId, targets } = cluster
    const goal = forRegionOf(this.goals, cluster)
    const credential = goal.credentials.find(({ user }) => !sameUser(user, actor.user))
    if (credential === undefined) throw new Error('a generation of the admins lacks one of them')
    await state.update((draft) => {
      const generation = generationWith(draft, [actor])?.id ?? null
      setUserRecord(draft, clusterId, actor.user, { generation })
      setUserRecord(draft, clusterId, credential.user, { generation: null })
    })
    for (const target of targets) {
      const write = { ...this.context, session, goal, cluster, target, credential }
      await setAndVerify(write, this.retryPolicy)
    }
    // HSMs refuse to change a user who is logged in.
    await session.logout()
    return credential
  }
}

/**
 * Throws if AWS has added an HSM to the cluster. That HSM may lack the second admin's new password,
 * so the first admin must keep its old password for now.
 */
async function requireNoNewHsm(
  family: FamilyContext,
  cluster: ActiveClusterWithState,
): Promise<void> {
  const known = hsmIdsOf(cluster.targets)
  const listedRegion = await family.listClusters(cluster.region)
  const hsms = listedRegion.find(({ clusterId }) => clusterId === cluster.clusterId)?.hsms ?? []
  const added = hsms.find(({ hsmId }) => !known.includes(hsmId))
  if (added === undefined) return
  throw new LockstepError(
    'CLUSTER_UNUSABLE',
    `AWS has added ${added.hsmId} to ${formatCluster(cluster)}`,
    'Wait until the new HSM is ACTIVE.',
  )
}
