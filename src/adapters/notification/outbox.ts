import { setTimeout as sleep } from 'node:timers/promises'
import type { Notification } from '../../domain/notification/notification.js'
import { type Target, Undelivered } from './target.js'

/** How long is waited before a message is sent again, at first and at most, in milliseconds. */
const BACKOFF_MS = { first: 500, most: 60_000 } as const

/** How long the program waits at its end for what is left, in milliseconds. */
const LAST_MS = 5_000

/**
 * What one target is still to be told, in order: each message is sent until it is taken or refused for good. Whoever adds one waits
 * for nothing.
 */
export class Outbox {
  readonly #target: Target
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

  /** @param say tells the operator */
  constructor(target: Target, say: (text: string) => void) {
    this.#target = target
    this.#say = say
  }

  /** Tells the operator early where nobody is there; nobody waits for it. */
  check(): void {
    this.#target.check(this.#over.signal).catch((error: unknown) => this.#note(error))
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
    const why = this.#trouble ?? 'there was no time for it'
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

  /** @returns how long the next one is */
  async #pause(ms: number): Promise<number> {
    this.#wake = new AbortController()
    await sleep(ms, undefined, this.#wake).catch(() => undefined)
    return this.#isClosing ? BACKOFF_MS.first : Math.min(2 * ms, BACKOFF_MS.most)
  }

  /** Says once what is wrong there, as long as something can still be done about it. */
  #note(error: unknown): void {
    if (this.#over.signal.aborted) return
    const isFirst = this.#trouble === null
    const { message, isFinal = false } = error as Partial<Undelivered> & Error
    this.#trouble = message
    if (!isFirst || this.#isClosing) return
    const next = isFinal ? '' : ', and it is tried again'
    this.#say(`--notify ${this.#target.name} cannot be told: ${message}; the work goes on${next}`)
  }
}
