import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { Owner } from '../common/owner.js'
import type { Notice, Problem } from '../common/problems/problem.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import type { Silence } from '../common/silence.js'
import type { RecoveryEvent, RecoveryPlan } from '../dr/result.js'
import type { Transcript } from '../hsm/transcript/transcript.js'
import type { UnlockQuestion } from '../locks/force-unlock.js'
import type { RotationState } from '../rotation/history/state.js'
import type { Summary } from '../rotation/history/summary.js'
import type { Entry, Invocation } from '../rotation/journal/events.js'
import type { PendingRecord } from '../rotation/record/pending-record.js'
import type { Plan } from '../rotation/record/plan.js'
import type { SyncPlan } from '../users/sync-plan.js'

/** All that the library knows of its caller: events go out, and answers come in. */
export interface Host {
  /** Receives what happens, as it happens. It must neither throw nor block. */
  emit?(event: HostEvent): void
  /** Asks a person. Without it, whatever needs consent is refused, unless it's `confirmed`. */
  confirm?(question: Question): Promise<boolean>
  /** Asks a person for a secret whose setting is `prompt`, or for the code of an MFA device. */
  askSecret?(purpose: SecretPurpose): Promise<string>
  /** Wraps each hook, which writes to this process's stderr and may prompt on its terminal. */
  aroundHook?<T>(run: () => Promise<T>, hook: 'before-change' | 'after-change'): Promise<T>
  /** Receives the hooks' output in pieces, instead of stderr. Then they don't get the terminal. */
  onHookOutput?(output: Uint8Array): void
  /** Records the dialog with AWS's utility, for a bug report. */
  readonly transcript?: Transcript | undefined
  /** Words a problem for the journal, which otherwise keeps only its code. */
  describe?(problem: Problem): string
  /**
   * Once it aborts, a run finishes the commands that it has sent, unless they're silent, and
   * pauses. No person's answer is awaited then, except an MFA code for AWS.
   */
  readonly signal?: AbortSignal
  /**
   * What `env:NAME` and `LOCKSTEP_STORE_PASSPHRASE` are read from, instead of `process.env`. No
   * child process inherits it. AWS's variables, the state folder and the utility are the process's.
   */
  readonly env?: NodeJS.ProcessEnv
}

/** What a rotation will do. */
export interface Preview {
  readonly plan: Plan
  /** Where the clusters, the store and the lock table are, and which hooks will run. */
  readonly invocation: Invocation
  readonly warnings: readonly Notice[]
  /** The changes of admins that the same question covers, in their order. */
  readonly admins?: readonly AdminChange[]
}

/** One admin sets the password of the other, and creates it where it's missing. */
export interface AdminChange {
  readonly user: UserKey
  readonly by: UserKey
  readonly clusterIds: readonly ClusterId[]
}

/** What a `Host` is told. */
export type HostEvent = Readonly<
  | { type: 'notice'; notice: Notice }
  /** All who are silent for some seconds, and still awaited. It comes again at each change. */
  | { type: 'silence'; silences: readonly Silence[] }
  /** From now on the action may change something, so stop it by the signal instead of exiting. */
  | { type: 'begun' }
  /** The checks have passed. The question whether to start comes next, unless it's confirmed. */
  | { type: 'plan'; preview: Preview }
  /** The same for a replication. `accounts` are the AWS accounts of its clusters. */
  | { type: 'sync-plan'; plan: SyncPlan; accounts: readonly string[] }
  /** An entry of the rotation's journal, and the state that includes it. */
  | { type: 'progress'; entry: Entry; state: RotationState }
  /**
   * The rotation has ended like this. The action only waits until it may remove the record, and
   * returns at once if the signal aborts.
   */
  | { type: 'done'; summary: Summary; until: string }
  /** The same entries about signatures, from a replication, which has no journal. */
  | { type: 'signing'; entry: Entry }
  | RecoveryEvent
>

/** What a `Host` is asked. */
export type Question = Readonly<
  /** If the plan says that a rollback isn't possible, a yes also accepts that. */
  | { about: 'start'; plan: Plan }
  /** A process on another host has the rotation, and may still be running. */
  | { about: 'takeover'; owner: Owner }
  /** No family says what may change. Consent in advance never answers this. */
  | { about: 'scope'; record: PendingRecord }
  /** A yes also takes over from any other run on the family's clusters. */
  | { about: 'recovery'; plan: RecoveryPlan }
  /** A replication can't be rolled back. */
  | { about: 'sync'; plan: SyncPlan }
  /** Whether the process that has a lock has stopped. */
  | ({ about: 'unlock' } & UnlockQuestion)
>

/**
 * Waits for a person's answer. A run may have locks, so it can't wait for one who has left.
 * @throws {LockstepError} `INTERRUPTED` if the signal aborts first
 */
export const unlessAborted = async <Answer>(
  signal: AbortSignal | undefined,
  answer: () => Promise<Answer>,
): Promise<Answer> => {
  let interrupt = (): void => undefined
  try {
    return await new Promise((resolve, reject) => {
      interrupt = () => reject(new LockstepError({ code: 'INTERRUPTED', reason: 'at-prompt' }))
      if (signal?.aborted) return interrupt()
      signal?.addEventListener('abort', interrupt)
      Promise.resolve(answer()).then(resolve, reject)
    })
  } finally {
    signal?.removeEventListener('abort', interrupt)
  }
}
