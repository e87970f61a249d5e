import type { FamilyCheck } from '../check/verdict.js'
import type { RegionName, RotationId } from '../common/ids.js'
import type { Owner } from '../common/owner.js'
import type { Problem } from '../common/problems/problem.js'
import type { Summary } from '../rotation/history/summary.js'

// A recovery is a failover or a failback.

/** The parts of a recovery. `primary` moves the primaries, and writes the notes. */
export type TaskName = 'primary' | 'rotation' | 'repair' | 'check'

/** What a recovery does to one secret in Secrets Manager. */
export interface SecretPlan {
  readonly name: string
  /** The Region whose copy has the passwords that count. */
  readonly from: RegionName
  /** The Region of the primary afterward. */
  readonly primary: RegionName
  /** Whether that copy is a replica now. */
  readonly promotes: boolean
  /** The Regions whose copy is replaced by a new replica. */
  readonly replaces: readonly RegionName[]
  /** In a failback: the Regions whose current version is newer than that of `from`, and is given up. */
  readonly newerIn: readonly RegionName[]
  /** Nothing but its name says that the copy in `from` was ever a replica. */
  readonly isUnproven: boolean
}

/** What a recovery will do. */
export interface RecoveryPlan {
  readonly action: 'failover' | 'failback'
  /** The Regions that are lost afterward. */
  readonly lost: readonly RegionName[]
  /** The Regions that a failback takes back. */
  readonly returning: readonly RegionName[]
  readonly secrets: readonly SecretPlan[]
  /** The open rotation or repair, and how it's ended. `owner` is set if that may still be running. */
  readonly rotation: {
    readonly rotationId: RotationId
    readonly repair: boolean
    readonly command: 'resume' | 'rollback'
    readonly owner: Owner | null
  } | null
  /** The Regions whose clusters are repaired. */
  readonly repairs: readonly RegionName[]
  /** What is left out besides the lost Regions: what was asked for, and clusters in trouble. */
  readonly skip: readonly string[]
  readonly tasks: readonly TaskName[]
  /** What the clusters showed, without the store and without a login. */
  readonly before: FamilyCheck
}

/** How one task has ended, and how long it took. */
export interface TaskResult {
  readonly name: TaskName
  readonly outcome: 'completed' | 'completed-with-issues' | 'stopped'
  readonly ms: number
}

/** How a recovery has ended. After `stopped`, the same action continues it, on any host. */
export interface RecoveryResult {
  readonly outcome: 'planned' | 'stopped' | 'completed'
  readonly plan: RecoveryPlan
  readonly tasks: readonly TaskResult[]
  /** The rollbacks and repairs that it has run. */
  readonly runs: readonly Summary[]
  /** Why it has stopped, and then the copies that it couldn't make replicas. */
  readonly problems: readonly Problem[]
  /** The last task's result. */
  readonly check: FamilyCheck | null
}

/** What a `Host` is told of a recovery, besides the progress of its runs. */
export type RecoveryEvent = Readonly<
  | { type: 'recovery-plan'; plan: RecoveryPlan }
  | { type: 'task-ended'; task: TaskResult }
  /** AWS has yet to make a secret's copies in these Regions replicas. It keeps failing in `failed`. */
  | { type: 'linking'; name: string; regions: readonly RegionName[]; failed: readonly RegionName[] }
  /** A check before the wait for late commands, which lasts `until` then: UTC, ISO 8601. */
  | { type: 'early-check'; check: FamilyCheck; until: string; isUnconfirmed: boolean }
>

/** Whether a Region runs, and nothing is wrong in any that isn't lost. */
export const isRecovered = ({ regions }: FamilyCheck): boolean =>
  regions.some(({ state }) => state === 'ready') &&
  regions.every(({ state }) => state === 'ready' || state === 'cold' || state === 'lost')
