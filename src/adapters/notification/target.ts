import type { Notification } from '../../domain/notification/notification.js'

/** A place where people are told. */
export interface Target {
  /** As `--notify` names it; nothing of it is a secret. */
  readonly name: string
  /** How long the program waits for it before exiting, if a few seconds are too short. */
  readonly waitAtExitMs?: number
  /**
   * Finds out whether it is there, and tells nobody.
   * @throws {Undelivered}
   */
  check(signal: AbortSignal): Promise<void>
  /** @throws {Undelivered} */
  send(notification: Notification, signal: AbortSignal): Promise<void>
  close(): void
}

/** A message did not arrive; why, as the end of a sentence. */
export class Undelivered extends Error {
  override readonly name = 'Undelivered'
  /** Whether somebody is there, who may take it a moment later. */
  readonly isAnswered: boolean
  /** Whether the same message would be refused again. */
  readonly isFinal: boolean
  /** What mends it; commands to paste, or plain instructions. */
  readonly advice: readonly string[]

  constructor(message: string, { isFinal = false, isAnswered = false, advice = [] as readonly string[] } = {}) {
    super(message)
    this.isFinal = isFinal
    this.isAnswered = isAnswered
    this.advice = advice
  }
}
