import type { KnownCluster, Listing } from '../../clusters/cluster.js'
import type { HsmUser, UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import type { Quorum } from '../../hsm/hsm-client.js'
import type { Target, TargetId } from '../../hsm/target.js'
import { clustersToWatch, reviewCold } from '../record/cold.js'
import type { PendingRecord, Skipped } from '../record/pending-record.js'
import { isClusterSkipped } from '../record/skips.js'
import {
  type Group,
  groupsOf,
  type PlannedTarget,
  readListing,
  repairGroupsOf,
} from '../record/targets.js'
import type { Progress } from './next-steps.js'
import type { RotationPorts } from './ports.js'
import type { Recorder } from './recorder.js'

/** What a target showed without a login. */
interface Inspection {
  readonly users: readonly HsmUser[]
  readonly quorum: Quorum
}

/** One user on one target, in this run. */
export interface UserProgress extends Progress {
  readonly user: UserKey
  /** The user as listed, or as the last write left it. Null if it's missing. */
  row: HsmUser | null
  /**
   * `replicated`: the last write was `syncUser`. `failed`: it didn't work, so `changePswd` is used.
   */
  sync: 'untried' | 'replicated' | 'failed'
  /** The user was found locked after a write. */
  wasLocked: boolean
  /** This run has created the user. */
  created: boolean
  retries: number
}

/** One target, in this run. */
export interface TargetState {
  target: PlannedTarget
  group: number
  /** Null until it's read, and again when it may be outdated. */
  inspection: Inspection | null
  /** The inspection that is under way. */
  inspecting: Promise<void> | null
  /** It didn't answer in time when the run began, so it comes last. */
  late: boolean
  /** A repair has found that applications may be unable to log in here. */
  hasDefect: boolean
  error: Problem | null
  /** How often the target was given another chance after `HSMS_CHANGED`. */
  changes: number
  /** Both alternating users were seen to have the same keys. */
  hasSameKeys: boolean
  readonly users: readonly UserProgress[]
}

/** How many admins must approve a password change. It's 0 until the target is inspected. */
export const changeQuorumOf = ({ inspection }: Pick<TargetState, 'inspection'>): number =>
  inspection?.quorum.change ?? 0

/**
 * A new serial number needs a new session once. If an address keeps leading to another HSM, the run
 * pauses.
 */
const MAX_CHANGES = 2

const newProgress = (user: UserKey): UserProgress => ({
  user,
  reached: [],
  verified: false,
  needsWrite: false,
  refused: false,
  failure: null,
  checkedFailure: false,
  error: null,
  row: null,
  sync: 'untried',
  wasLocked: false,
  created: false,
  retries: 0,
})

/** The targets of a run, kept in sync with AWS's list of HSMs. */
export class TargetStates {
  clusters: readonly KnownCluster[] = []
  groups: readonly Group[] = []
  /** In the order of their groups. */
  all: readonly TargetState[] = []
  /** Clusters and HSMs that are needed, but can't be targets. */
  unusable: readonly TargetProblem[] = []
  /**
   * Clusters that earlier runs may have changed: after a kill, usually all. A repeated run sets them
   * at once, so that a short run gets further than the last.
   */
  begun: readonly ClusterId[] = []
  readonly #listings = new Map<ClusterId, Listing>()
  #announced = ''

  constructor(
    private readonly inventory: RotationPorts['inventory'],
    private readonly recorder: Recorder,
    private readonly mayBeCold: readonly ClusterId[],
  ) {}

  get(id: TargetId | undefined): TargetState | undefined {
    return this.all.find(({ target }) => target.id === id)
  }

  /** Everything that keeps the run from using a target. */
  get problems(): readonly Problem[] {
    const errors = this.all.map(({ error }) => error).filter((error) => error !== null)
    return [...errors, ...this.unusable]
  }

  /** Whether AWS didn't answer when it was asked about a cluster. */
  isUnanswered(clusterId: ClusterId): boolean {
    return this.#listings.get(clusterId)?.kind === 'no-answer'
  }

  /**
   * Reads AWS's list. A Region that didn't answer isn't asked again.
   * @returns the record's skips, with the clusters that are cold now
   */
  async read(record: PendingRecord, needed = neededClusters(record)): Promise<readonly Skipped[]> {
    const asked = [...new Set([...needed, ...clustersToWatch(record, this.mayBeCold)])].filter(
      ({ clusterId }) => !this.isUnanswered(clusterId),
    )
    for (const [clusterId, listing] of await this.inventory.list(asked))
      this.#listings.set(clusterId, listing)

    this.clusters = (this.clusters.length > 0 ? this.clusters : record.clusters).map((cluster) => {
      const listing = this.#listings.get(cluster.clusterId)
      if (listing?.kind !== 'listed') return cluster
      return { ...cluster, hsmIds: listing.hsms.map(({ hsmId }) => hsmId) }
    })
    return reviewCold(record, this.mayBeCold, this.#listings)
  }

  /**
   * The HSMs that AWS is adding, also skipped ones. Each restores an earlier snapshot of its
   * cluster, so it misses what changes there meanwhile.
   */
  joining(record: PendingRecord): readonly TargetProblem[] {
    const state = 'CREATE_IN_PROGRESS'
    return neededClusters(record).flatMap(({ region, clusterId }) => {
      const listing = this.#listings.get(clusterId)
      const hsms = listing?.kind === 'listed' ? listing.hsms : []
      const hsmIds = hsms.filter((hsm) => hsm.state === state).map(({ hsmId }) => hsmId)
      if (hsmIds.length === 0) return []
      return [{ code: 'HSM_NOT_ACTIVE', where: { region, clusterId, hsmIds }, state } as const]
    })
  }

  /** Every password has to be set and verified again, as in a new run, but not by `syncUser`. */
  forgetPasswords(): void {
    for (const state of this.all) {
      state.inspection = null
      for (const progress of state.users)
        Object.assign(progress, newProgress(progress.user), { sync: 'failed' })
    }
  }

  /** Makes targets and groups from the last list. What the run has seen of a target stays. */
  async arrange(record: PendingRecord): Promise<void> {
    const unusable: TargetProblem[] = []
    const targets = neededClusters(record).flatMap((cluster) => {
      const { clusterId, region } = cluster
      const known = this.all
        .map(({ target }) => target)
        .filter((target) => target.clusterId === clusterId)
      const found = readListing(
        record.utility,
        cluster,
        this.#listings.get(clusterId) ?? { kind: 'not-found' },
        {
          skipped: record.skipped.map(({ hsmId }) => hsmId),
          inUse: known.flatMap(({ hsms }) => hsms.map(({ hsmId }) => hsmId)),
        },
      )
      for (const { hsmIds, ...facts } of found.unusable)
        unusable.push({ ...facts, where: { region, clusterId, hsmIds } })
      return found.targets ?? known.map(({ origin: _origin, ...target }) => target)
    })

    this.unusable = unusable
    const isLate = ({ id }: Target) => this.get(id)?.late ?? false
    const hasDefect = ({ id }: Target) => this.get(id)?.hasDefect ?? false
    this.groups = record.repair
      ? repairGroupsOf(record.utility, targets, isLate, hasDefect)
      : groupsOf(record.utility, targets, record.rollout, isLate, this.begun)
    this.all = this.groups.flatMap((group, index) =>
      group.targets.map((target) => {
        const known = this.get(target.id)
        if (known !== undefined) reconcile(known, target)
        const state = known ?? newTarget(target, record)
        state.target = target
        state.group = index
        return state
      }),
    )

    const event = { type: 'targets', clusters: this.clusters, groups: this.groups } as const
    const text = JSON.stringify(event)
    if (text !== this.#announced) await this.recorder.emit(event)
    this.#announced = text
  }
}

/**
 * A rollback needs only the clusters that were changed. A switch back to the former user concerns
 * all.
 */
const neededClusters = ({ clusters, skipped, direction, written, alternate }: PendingRecord) =>
  clusters.filter(
    ({ clusterId }) =>
      !isClusterSkipped(skipped, clusterId) &&
      (direction === 'forward' || alternate !== null || written.includes(clusterId)),
  )

const newTarget = (target: PlannedTarget, record: PendingRecord): TargetState => ({
  target,
  group: 0,
  inspection: null,
  inspecting: null,
  late: false,
  hasDefect: false,
  error: null,
  changes: 0,
  hasSameKeys: false,
  users: record.users.map(newProgress),
})

/**
 * Gives a target another chance if HSMs were added, deleted or moved, unless the ones at fault are
 * still there.
 */
const reconcile = (state: TargetState, now: Target): void => {
  const addressOf = (target: Target, id: string) =>
    target.hsms.find(({ hsmId }) => hsmId === id)?.eniIp
  const isSame = (id: string) => addressOf(state.target, id) === addressOf(now, id)
  const { error } = state

  const isReplaced = error?.code === 'HSMS_CHANGED' && state.changes++ < MAX_CHANGES
  if (!isReplaced && [...state.target.hsms, ...now.hsms].every(({ hsmId }) => isSame(hsmId))) return

  const named = error !== null && 'where' in error ? error.where.hsmIds : []
  const suspects = named.length > 0 ? named : state.target.hsms.map(({ hsmId }) => hsmId)
  if (isReplaced || !suspects.every(isSame)) state.error = null
  state.inspection = null
}
