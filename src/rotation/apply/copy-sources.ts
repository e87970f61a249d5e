import type { Message } from '../../core/errors/errors.js'
import type { ClusterId } from '../../core/ids.js'
import type { Io } from '../../core/io/io.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import type { RestoreSource, SyncSource } from '../plan/lost-users.js'
import { goalOf, type RegionGoal } from './goal.js'

/** Chooses the target from which each cluster gets its copies of passwords and of lost users. */
export class CopySources {
  /**
   * @param goals the Regions' goals, in the order in which they will be set
   * @param mayCopyPasswords whether a verified HSM's password is copied to the others
   * @param restoreSources what `chooseRestoreSources` has chosen for clusters that have lost a user
   */
  constructor(
    private readonly goals: readonly RegionGoal[],
    private mayCopyPasswords: boolean,
    private readonly restoreSources = new Map<ClusterId, RestoreSource>(),
  ) {}

  /** Whether `syncUser` still copies passwords. */
  get copiesPasswords(): boolean {
    return this.mayCopyPasswords
  }

  /**
   * Returns the source of a cluster's copies. That is the first HSM on which the run sets the
   * same generation, unless the cluster has a source for a lost user. If no password is copied, it's
   * the cluster's own first HSM.
   */
  sourceOf(cluster: ActiveClusterWithState): SyncSource {
    const restoreSource = this.restoreSourceOf(cluster)
    if (restoreSource) return restoreSource
    if (!this.copiesPasswords) return { cluster, target: cluster.targets[0] }
    const { id } = goalOf(this.goals, cluster).generation
    const sameGeneration = this.goals.filter(({ generation }) => generation.id === id)
    const [first = cluster] = sameGeneration
      .flatMap(({ clusters }) => clusters)
      .filter((candidate) => !this.restoreSourceOf(candidate))
    return { cluster: first, target: first.targets[0] }
  }

  /** Returns the clone from which a cluster gets a lost user back, if there is one. */
  restoreSourceOf({ clusterId }: ActiveClusterWithState): RestoreSource | undefined {
    return this.restoreSources.get(clusterId)
  }

  /** Turns `syncUser` off for passwords from now on, so that only a lost user needs another cluster. */
  stopCopyingPasswords(): void {
    this.mayCopyPasswords = false
  }

  /** Forgets these clusters' sources for lost users. Returns false if none of them had one. */
  dropRestoreSources(clusters: readonly ActiveClusterWithState[]): boolean {
    return clusters.filter(({ clusterId }) => this.restoreSources.delete(clusterId)).length > 0
  }
}

/** Warns that a lost user won't be copied, and says why. */
export function warnOfNoCopy(io: Io, reason: Message): void {
  io.report({ type: 'warning', message: reason.withPrefix("lockstep couldn't copy a lost user: ") })
}
