import { failureOf } from '../aws/failure.js'
import { LockstepError } from '../common/errors.js'
import type { DeliveryProblem } from '../common/problems/notifications.js'
import type { Problem } from '../common/problems/problem.js'

/**
 * One message, without secrets. It also has the keys of the rotation's document; see
 * `docs/notifications.md`.
 */
export interface Notification {
  /** The same in every retry. */
  readonly id: string
  readonly event: string
  /** One line for people. */
  readonly text: string
  /** It's from a rehearsal. */
  readonly simulator: boolean
  readonly family: string | null
  readonly rotationId: string | null
  readonly outcome: string | null
}

/** A webhook, a topic or a command that gets notifications. */
export interface Receiver {
  /** For messages; it has no secret. */
  readonly name: string
  /** How long the program waits for it before exiting, if a few seconds are too short. */
  readonly waitAtExitMs?: number
  /**
   * Checks that it can be reached, without sending a message.
   * @throws {Undelivered}
   */
  check(signal: AbortSignal): Promise<void>
  /** @throws {Undelivered} */
  send(notification: Notification, signal: AbortSignal): Promise<void>
  close(): void
}

/** A message didn't arrive. */
export class Undelivered extends LockstepError {
  /** The receiver answered, so a quick retry may succeed. */
  readonly isAnswered: boolean
  /** The same message would be refused again. */
  readonly isFinal: boolean

  constructor(problem: DeliveryProblem, { isFinal = false, isAnswered = false } = {}) {
    super(problem)
    this.isFinal = isFinal
    this.isAnswered = isAnswered
  }
}

/** Why a receiver failed. Even a bug becomes a problem, because a rotation has to continue. */
export const deliveryProblemOf = (error: unknown): Problem =>
  error instanceof LockstepError ? error.problem : failedRequest(error)

/** The problem for an error of the network or of AWS. */
export const failedRequest = (error: unknown): DeliveryProblem => ({
  code: 'NOTIFY_FAILED',
  reason: 'request',
  failure: failureOf(error),
})
