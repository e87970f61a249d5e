import { setTimeout as sleep } from 'node:timers/promises'
import type { Clock } from '../../src/core/io/clock.js'

/** The time at which every world begins, in milliseconds since 1970. */
export const BEGINNING = Date.UTC(2026, 11, 2, 3, 15)

/**
 * How much real time may pass without a timer before a command counts as stuck. Some has to be
 * allowed, since loading a module takes real time.
 */
const MAX_REAL_WAIT_MS = 20_000

/**
 * A clock that jumps to the next timer whenever everything waits. The same waits always end in the
 * same order.
 */
export class VirtualTime implements Clock {
  #now: number
  /** The pending timers, sorted so that the next to fire is last. */
  readonly #timers: { readonly at: number; readonly run: () => void }[] = []

  /** @param start the time at which it begins, in milliseconds since 1970 */
  constructor(start = BEGINNING) {
    this.#now = start
  }

  /** Returns the virtual time, in milliseconds since 1970. */
  now(): number {
    return this.#now
  }

  /**
   * Waits until `ms` have passed or the signal aborts. Unlike `pass`, it doesn't advance the clock.
   */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const cancel = this.after(ms, end)
      signal?.addEventListener('abort', end)
      function end(): void {
        cancel()
        signal?.removeEventListener('abort', end)
        resolve()
      }
    })
  }

  /** Sets a timer, and returns the function that cancels it. */
  after(ms: number, run: () => void): () => void {
    const timers = this.#timers
    const timer = { at: this.#now + Math.max(0, ms), run }
    timers.splice(timers.findLastIndex(({ at }) => at > timer.at) + 1, 0, timer)
    return () => {
      if (timers.includes(timer)) timers.splice(timers.indexOf(timer), 1)
    }
  }

  /** Advances the clock by `ms`. Meanwhile, running commands continue, and late calls arrive. */
  pass(ms: number): Promise<void> {
    let isOver = false
    this.after(ms, () => {
      isOver = true
    })
    return this.passUntil(() => isOver)
  }

  /**
   * Advances the clock, one timer at a time, until `isOver` returns true.
   * @throws {Error} if nothing is left that could make `isOver` true
   */
  async passUntil(isOver: () => boolean): Promise<void> {
    // From inside a promise job, the next tick comes after all other promise jobs.
    await Promise.resolve()
    for (let waitedMs = 0; waitedMs < MAX_REAL_WAIT_MS; ) {
      await new Promise((resolve) => process.nextTick(resolve))
      if (isOver()) return
      const timer = this.#timers.pop()
      if (timer === undefined) {
        await sleep(1)
        waitedMs += 1
      } else {
        this.#now = timer.at
        timer.run()
      }
    }
    throw new Error('the command waits for something that will never happen')
  }
}
