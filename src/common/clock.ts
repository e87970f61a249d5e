import { setTimeout as sleep } from 'node:timers/promises'

/** Time, so that tests don't have to wait for it. */
export interface Clock {
  /** Returns the milliseconds since 1970. */
  now(): number
  /** Returns after `ms` milliseconds, or as soon as `signal` aborts. It never rejects. */
  wait(ms: number, signal?: AbortSignal): Promise<void>
}

/** The real time. */
export const systemClock: Clock = {
  now: () => Date.now(),
  wait: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

/** Writes the milliseconds since 1970 as UTC, ISO 8601. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString()
}
