import { setTimeout as sleep } from 'node:timers/promises'
import { type Notification, type Receiver, Undelivered } from './receiver.js'

/** The pause before a retry. */
const BACKOFF_MS = { first: 500, most: 60_000 } as const

/** How long the program waits for undelivered messages before it exits. */
const LAST_MS = 5_000

/** Delivers one target's messages in order, in the background. Each is retried until it's accepted or finally refused. */
export class Outbox {
  readonly #target: Receiver
  readonly #say: (text: string) => void
  readonly #left: Notification[] = []
  readonly #lost: Notification[] = []
  readonly #over = new AbortController()
  /** Ends the pause between two tries. */
  #wake = new AbortController()
  #work: Promise<void> = Promise.resolve()
  #isAtWork = false
  #isClosing = false
  #trouble: string | null = null

  constructor(target: Receiver, say: (text: string) => void) {
    this.#target = target
    this.#say = say
  }

  add(notification: Notification): void {
    this.#left.push(notification)
    if (!this.#isAtWork) this.#work = this.#deliver()
  }

  /** Waits until everything is delivered, but not for long. A target that doesn't answer gets one more try. */
  async end(): Promise<void> {
    this.#isClosing = true
    this.#wake.abort()
    const timeout = sleep(this.#target.waitAtExitMs ?? LAST_MS, undefined, this.#over)
    await Promise.race([this.#work, timeout.catch(() => undefined)])
    this.close()
  }

  /** Stops sending, and reports the notifications that the target hasn't confirmed. */
  close(): void {
    if (this.#over.signal.aborted) return
    this.#over.abort()
    this.#wake.abort()
    this.#target.close()
    const unconfirmed = [...this.#lost, ...this.#left].map(({ event }) => event)
    if (unconfirmed.length === 0) return
    const why = this.#trouble ?? 'no time was left'
    this.#say(`--notify ${this.#target.name} did not confirm: ${unconfirmed.join(', ')} (${why})`)
  }

  async #deliver(): Promise<void> {
    this.#isAtWork = true
    let pauseMs: number = BACKOFF_MS.first
    for (let next = this.#left[0]; next !== undefined && !this.#over.signal.aborted; next = this.#left[0]) {
      try {
        await this.#target.send(next, this.#over.signal)
        this.#left.shift()
        pauseMs = BACKOFF_MS.first
      } catch (error) {
        if (this.#over.signal.aborted) break
        this.#note(error)
        if (error instanceof Undelivered && error.isFinal) this.#lost.push(...this.#left.splice(0, 1))
        else if (this.#isClosing && !(error instanceof Undelivered && error.isAnswered)) break
        else pauseMs = await this.#pause(pauseMs)
      }
    }
    this.#isAtWork = false
  }

  /** @returns the length of the next pause */
  async #pause(ms: number): Promise<number> {
    this.#wake = new AbortController()
    await sleep(ms, undefined, this.#wake).catch(() => undefined)
    return this.#isClosing ? BACKOFF_MS.first : Math.min(2 * ms, BACKOFF_MS.most)
  }

  /** Reports the first failure, while the operator can still fix it. */
  #note(error: unknown): void {
    const isFirst = this.#trouble === null
    const { message, isFinal = false } = error as Partial<Undelivered> & Error
    this.#trouble = message
    if (!isFirst || this.#isClosing) return
    this.#say(`Can't notify ${this.#target.name}: ${message}. The run continues${isFinal ? '' : ', and retries'}.`)
  }
}
