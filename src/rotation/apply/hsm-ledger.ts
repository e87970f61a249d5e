import { getOrCreate } from '../../core/collections.js'
import type { HsmId } from '../../core/ids.js'
import type { Clock } from '../../core/io/clock.js'
import { hsmIdsOf } from '../../core/model/cluster.js'
import { formatUser, type HsmUserRef } from '../../core/model/hsm-user.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import type { Target, TargetId } from '../../hsm/api/target.js'
import type { RegionGoal } from './goal.js'

/**
 * Some targets of one cluster, which are set in turn. A target is what one write reaches: a whole
 * cluster with CloudHSM CLI, or a single HSM with CMU.
 */
export interface ClusterTargets {
  readonly cluster: ActiveClusterWithState
  readonly targets: readonly Target[]
}

/** Remembers what a run, or one undo, has sent to each HSM, and what it has verified. It does no I/O. */
export class HsmLedger {
  readonly #verifiedAt = new Map<HsmId, number>()
  readonly #approvedBy = new Map<TargetId, string[]>()
  readonly #sentWrites = new Set<string>()

  constructor(private readonly clock: Clock) {}

  /**
   * Returns when the last of these targets was verified, in milliseconds since 1970. Null if any of
   * them hasn't accepted all its passwords yet.
   */
  verifiedAt(targets: readonly Target[]): number | null {
    const times = hsmIdsOf(targets).map((hsmId) => this.#verifiedAt.get(hsmId))
    return times.every((time) => time !== undefined) ? Math.max(...times) : null
  }

  /** Returns who has signed the writes on these targets, or undefined if there was no quorum. */
  approvedBy(targets: readonly Target[]): string[] | undefined {
    const names = new Set(targets.flatMap(({ id }) => this.#approvedBy.get(id) ?? []))
    return names.size > 0 ? [...names].sort() : undefined
  }

  /** Tells whether a command that changes this user was sent to a target, even if it failed. */
  hasSent(target: Target, user: HsmUserRef): boolean {
    return this.#sentWrites.has(`${target.id} ${formatUser(user)}`)
  }

  /** Returns the targets of these clusters that haven't accepted all their passwords yet. */
  unverifiedTargets(clusters: readonly ActiveClusterWithState[]): ClusterTargets[] {
    return clusters
      .map((cluster) => {
        const targets = cluster.targets.filter((target) => this.verifiedAt([target]) === null)
        return { cluster, targets }
      })
      .filter(({ targets }) => targets.length > 0)
  }

  /** Notes that a command that changes this user is being sent, and who has signed it. */
  noteSent(target: Target, user: HsmUserRef, approvedBy: readonly string[]): void {
    this.#sentWrites.add(`${target.id} ${formatUser(user)}`)
    getOrCreate(this.#approvedBy, target.id, () => []).push(...approvedBy)
  }

  /** Notes that a target has just accepted all its passwords. */
  markVerified({ hsms }: Target): void {
    for (const { hsmId } of hsms) this.#verifiedAt.set(hsmId, this.clock.now())
  }

  /**
   * Forgets that a cluster's HSMs were verified. Call it after a refusal, because recording the
   * cluster as verified would erase that refusal from the state.
   */
  forgetVerified(cluster: ActiveClusterWithState, goal: RegionGoal): void {
    // The goal may still list HSMs that AWS has replaced since.
    const goalClusters = goal.clusters.filter(({ clusterId }) => clusterId === cluster.clusterId)
    const targets = [cluster, ...goalClusters].flatMap(({ targets }) => targets)
    for (const hsmId of hsmIdsOf(targets)) this.#verifiedAt.delete(hsmId)
  }
}
