import type { Clock } from '../../src/common/clock.js'

interface Timer {
  readonly at: number
  readonly run: () => void
}

export const BEGINNING = Date.UTC(2026, 2, 1, 3, 15)

/** Time that passes only while everything waits. The same waits always end in the same order. */
export class VirtualTime implements Clock {
  /** Milliseconds since 1970. */
  ms = BEGINNING
  /** The next one is last. */
  readonly #timers: Timer[] = []

  now(): Date {
    return new Date(this.ms)
  }

  wait(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const end = () => {
        signal?.removeEventListener('abort', end)
        resolve()
      }
      signal?.addEventListener('abort', end)
      this.after(ms, end)
    })
  }

  after(ms: number, run: () => void): void {
    const at = this.ms + Math.max(0, ms)
    this.#timers.splice(this.#timers.findLastIndex((timer) => timer.at > at) + 1, 0, { at, run })
  }

  /** @throws {Error} if nothing is left that could make `isOver` true */
  async passUntil(isOver: () => boolean): Promise<void> {
    // From inside a promise job, the next tick comes after all other promise jobs. It's much faster
    // than setImmediate.
    await null
    for (;;) {
      await new Promise((resolve) => process.nextTick(resolve))
      if (isOver()) return
      const timer = this.#timers.pop()
      if (timer === undefined)
        throw new Error('the command waits for something that will never happen')
      this.ms = timer.at
      timer.run()
    }
  }

  pass(ms: number): Promise<void> {
    let isOver = false
    this.after(ms, () => {
      isOver = true
    })
    return this.passUntil(() => isOver)
  }
}
