import { systemClock } from '../common/clock.js'
import type { Notify, Problem } from '../common/problems/problem.js'
import { deliveryProblemOf, type Notification, type Receiver, Undelivered } from './receiver.js'

/** The pause before a retry. */
const BACKOFF_MS = { first: 500, max: 60_000 } as const

/** How long the program waits for undelivered messages before it exits. */
const WAIT_AT_EXIT_MS = 5_000

const isFinalRefusal = (error: unknown): boolean => error instanceof Undelivered && error.isFinal

/**
 * Delivers one receiver's messages in order, in the background. Each is retried until it's accepted
 * or finally refused.
 */
export class Outbox {
  readonly #queue: Notification[] = []
  readonly #refused: Notification[] = []
  readonly #closed = new AbortController()
  /** Ends the pause between two attempts. */
  #wake = new AbortController()
  #work: Promise<void> = Promise.resolve()
  #isDelivering = false
  #isClosing = false
  #lastProblem: Problem | null = null
  #failuresInARow = 0

  constructor(
    private readonly receiver: Receiver,
    private readonly notify: Notify,
  ) {}

  add(notification: Notification): void {
    this.#queue.push(notification)
    if (!this.#isDelivering) this.#work = this.#deliver()
  }

  /**
   * Waits until everything is delivered, but not for long. A receiver that doesn't answer gets one
   * more attempt.
   */
  async end(): Promise<void> {
    this.#isClosing = true
    this.#wake.abort()
    await Promise.race([
      this.#work,
      systemClock.wait(this.receiver.waitAtExitMs ?? WAIT_AT_EXIT_MS, this.#closed.signal),
    ])
    this.close()
  }

  /** Stops sending, and reports the notifications that the receiver hasn't confirmed. */
  close(): void {
    if (this.#closed.signal.aborted) return
    this.#closed.abort()
    this.#wake.abort()
    this.receiver.close()
    const events = [...this.#refused, ...this.#queue].map(({ event }) => event)
    if (events.length === 0) return
    const receiver = this.receiver.name
    this.notify({ code: 'NOTIFICATIONS_LOST', receiver, events, problem: this.#lastProblem })
  }

  async #deliver(): Promise<void> {
    this.#isDelivering = true
    let pauseMs: number = BACKOFF_MS.first
    for (
      let next = this.#queue[0];
      next !== undefined && !this.#closed.signal.aborted;
      next = this.#queue[0]
    ) {
      try {
        await this.receiver.send(next, this.#closed.signal)
        this.#queue.shift()
        this.#failuresInARow = 0
        pauseMs = BACKOFF_MS.first
      } catch (error) {
        if (this.#closed.signal.aborted) break
        this.#noteError(error)
        if (isFinalRefusal(error)) this.#refused.push(...this.#queue.splice(0, 1))
        else if (this.#givesUp(error)) break
        else pauseMs = await this.#pause(pauseMs)
      }
    }
    this.#isDelivering = false
  }

  /**
   * At the end, a receiver is tried again if it answers, or after a single failure: a server may
   * close an idle connection just as it's used.
   */
  #givesUp(error: unknown): boolean {
    const isAnswered = error instanceof Undelivered && error.isAnswered
    return this.#isClosing && !isAnswered && this.#failuresInARow > 1
  }

  /** @returns the length of the next pause */
  async #pause(ms: number): Promise<number> {
    this.#wake = new AbortController()
    await systemClock.wait(ms, this.#wake.signal)
    return this.#isClosing ? BACKOFF_MS.first : Math.min(2 * ms, BACKOFF_MS.max)
  }

  /** Reports the first failure, while the operator can still fix it. */
  #noteError(error: unknown): void {
    this.#failuresInARow += 1
    const isFirst = this.#lastProblem === null
    const problem = deliveryProblemOf(error)
    this.#lastProblem = problem
    if (!isFirst || this.#isClosing) return
    const isFinal = isFinalRefusal(error)
    this.notify({ code: 'RECEIVER_FAILING', receiver: this.receiver.name, problem, isFinal })
  }
}
