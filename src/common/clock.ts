import { setTimeout as sleep } from 'node:timers/promises'

/** Time, so that tests don't have to wait for it. */
export interface Clock {
  now(): Date
  /** Returns after `ms` milliseconds, or as soon as `signal` aborts. Never rejects. */
  wait(ms: number, signal?: AbortSignal): Promise<void>
}

export const systemClock: Clock = {
  now: () => new Date(),
  wait: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}
