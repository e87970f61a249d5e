import type { Advice } from '../common/errors.js'

/**
 * One message, without secrets. It also has the keys of the rotation's document; see
 * `docs/scripts.md`.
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

/** One value of `--notify`. */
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
export class Undelivered extends Error {
  override readonly name = 'Undelivered'
  /** The receiver answered, so a quick retry may succeed. */
  readonly isAnswered: boolean
  /** The same message would be refused again. */
  readonly isFinal: boolean
  readonly next: readonly Advice[]

  constructor(
    message: string,
    { isFinal = false, isAnswered = false, next = [] as readonly Advice[] } = {},
  ) {
    super(message)
    this.isFinal = isFinal
    this.isAnswered = isAnswered
    this.next = next
  }
}
