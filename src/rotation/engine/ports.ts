import type { OpenApprovals } from '../../approvals/approvals.js'
import type { Inventory, KnownCluster } from '../../clusters/cluster.js'
import type { Clock } from '../../common/clock.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Owner } from '../../common/owner.js'
import type { Describe } from '../../common/recorded-problems.js'
import type { Secret } from '../../common/secret.js'
import type { OnSilence } from '../../common/silence.js'
import type { Stage } from '../../common/stages.js'
import type { HsmClient } from '../../hsm/hsm-client.js'
import type { ClusterLocks } from '../../locks/cluster-lock.js'
import type { FailedLogins } from '../../locks/failed-logins/failures.js'
import type { Store } from '../../store/store.js'
import type { RotationState } from '../history/state.js'
import type { Entry, Invocation } from '../journal/events.js'
import type { Journals } from '../journal/journal.js'
import type { PendingRecord } from '../record/pending-record.js'
import type { Plan } from '../record/plan.js'

/** Everything outside the engine that a run uses. */
export interface RotationPorts {
  readonly client: HsmClient
  readonly inventory: Inventory
  readonly store: Store
  readonly journals: Journals
  /** Words a general problem for the journal. Without it, the journal has only its code. */
  readonly describe?: Describe
  readonly locks: ClusterLocks
  readonly failedLogins: FailedLogins
  readonly openApprovals: OpenApprovals
  readonly clock: Clock
  /** This process. */
  readonly process: Pick<Owner, 'user' | 'host' | 'pid'>
  /**
   * Aborts at Ctrl-C, SIGTERM or SIGHUP. The run finishes the commands that it has sent, unless
   * they're silent, and pauses.
   */
  readonly signal: AbortSignal
  uuid(): string
  /** Is asked only about clusters that aren't skipped. */
  adminOf(clusterId: ClusterId): { readonly user: HsmUserRef; readonly password: Secret }
  /**
   * The operator's commands, for the applications of these clusters. Each returns why it failed, or
   * null.
   */
  readonly hooks: {
    readonly 'before-change'?: (
      record: PendingRecord,
      on: readonly KnownCluster[],
    ) => Promise<string | null>
    readonly 'after-change'?: (
      record: PendingRecord,
      on: readonly KnownCluster[],
      outcome: HookOutcome,
    ) => Promise<string | null>
  }
  /**
   * Shows what the question is about, and asks. Returns true with `confirmed`, and null if there is
   * no terminal.
   */
  confirm(question: Question): Promise<boolean | null>
  /**
   * Comes before a wait for late commands, if the clusters should have the current password by now.
   * @param until UTC, ISO 8601
   * @param waiting the record of a run that still has its locks, and will verify again
   */
  beforeQuietWait?(until: string, waiting?: PendingRecord): Promise<void>
  /** Comes after the labels have moved, and before each Region is asked for the current password. */
  afterVerify?(record: PendingRecord): Promise<void>
  /** Is told of a replica that is silent. The client and the inventory report their own waits. */
  readonly onSilence: OnSilence
  /** Called for each event, after `state` includes it. Must not throw. */
  onEvent(entry: Entry, state: RotationState): void
}

export type HookOutcome = 'completed' | 'completed-with-issues' | 'rolled-back'

export type Question =
  /** If the plan says that a rollback isn't possible, a yes also accepts that. */
  | { readonly about: 'start'; readonly plan: Plan }
  | { readonly about: 'takeover'; readonly owner: Owner }

/** What `start`, `resume` and `rollback` all take. */
export interface EngineOptions {
  readonly invocation: Invocation
  /** IDs of HSMs, clusters (`region/` may come first) and Regions. */
  readonly skip: readonly string[]
  /** The clusters that the settings list as cold. */
  readonly cold: readonly ClusterId[]
  /** The Regions that `skip` has because they're lost. */
  readonly lost: readonly string[]
  readonly createMissing: boolean
  readonly pauseBefore: Stage | null
  readonly bakeMs: number
  readonly drainMs: number
  readonly lockoutLimit: number
  /** Tries a password again that a target has refused in an earlier run. */
  readonly retry: boolean
  readonly dryRun: boolean
}
