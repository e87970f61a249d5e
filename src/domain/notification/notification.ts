import type { UserKey } from '../hsm-user.js'
import type { ClusterId, HsmId, RegionName, RotationId } from '../ids.js'
import type { Coverage } from '../rotation/cell.js'
import type { RotationFacts } from '../rotation/journal-entry.js'
import type { RotationDocument } from '../rotation/outcome.js'
import type { OutcomeWord } from '../rotation/rotation.js'
import type { Stage } from '../rotation/stage.js'

/** What people are told of; where a rotation has come to an end, its outcome in the same word. */
export type NotifiedEvent =
  | 'started'
  | 'resumed'
  | 'rollback-started'
  | 'approval-needed'
  | 'paused'
  | 'completed'
  | 'completed-with-debt'
  | 'rolled-back'
  | 'debt-paid'
  | 'failed'

/**
 * One message to people who do not watch a run. Its keys are a contract: `docs/scripts.md` explains them,
 * `docs/notifications.schema.json` describes them. None holds a secret.
 */
export interface Notification {
  /** Stays the same however often it is sent. */
  readonly id: string
  readonly event: NotifiedEvent
  /** UTC, ISO 8601. */
  readonly at: string
  /** All that matters in one line, for people. */
  readonly text: string
  /** Name in the families file; null where it has none. */
  readonly family: string | null
  /** Null where there is no rotation yet. */
  readonly rotationId: RotationId | null
  /** The words of the command, e.g. `rotate start`. */
  readonly command: string
  readonly operator: Pick<RotationFacts['operator'], 'user' | 'host'>
  /** How it ended; null while it goes on. */
  readonly outcome: OutcomeWord | null
  /** The first stage not completed; null when all are, or none was begun. */
  readonly stage: Stage | null
  readonly users: readonly UserKey[]
  readonly coverage: readonly Coverage[]
  /** HSMs and clusters that are owed the credential. */
  readonly debts: RotationDocument['debts']
  /** Why it went no further, or what failed behind it; else null. */
  readonly error: { readonly code: string; readonly message: string; readonly suggestions: readonly string[] } | null
  /** What is to be signed; null but for `approval-needed`. */
  readonly approval: ApprovalNeeded | null
}

/** Something that people are asked to sign, and where it lies. */
export interface ApprovalNeeded {
  readonly packet: number
  /** Who is asked for what, in one sentence. */
  readonly request: string
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
  readonly approvers: readonly string[]
  /** How many of them have to sign. */
  readonly needed: number
  readonly places: readonly string[]
  /** UTC, ISO 8601. */
  readonly expiresAt: string
}
