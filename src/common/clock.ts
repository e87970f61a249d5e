import { setTimeout as sleep } from 'node:timers/promises'

/** Time, so that tests don't have to wait for it. */
export interface Clock {
  now(): Date
  /** Returns after `ms` milliseconds, or as soon as `signal` aborts. Never rejects. */
  wait(ms: number, signal?: AbortSignal): Promise<void>
}

/**
 * The longest delay of a timer, which is almost 25 days. A timer with a longer one fires at once.
 * Source: Node.js documentation, `setTimeout`.
 */
const MAX_DELAY_MS = 2 ** 31 - 1

/**
 * The real time. Every wait whose length a setting, a record or a journal decides goes through it.
 */
export const systemClock: Clock = {
  now: () => new Date(),
  async wait(ms, signal) {
    for (let leftMs = ms; leftMs > 0 && !signal?.aborted; leftMs -= MAX_DELAY_MS) {
      await sleep(Math.min(leftMs, MAX_DELAY_MS), undefined, { signal }).catch(() => undefined)
    }
  },
}
