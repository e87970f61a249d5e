import { setTimeout as sleep } from 'node:timers/promises'

/** The source of time. Tests replace it, so that they don't have to wait. */
export interface Clock {
  /** Returns the milliseconds since 1970. */
  now(): number
  /** Returns after `ms` milliseconds, or as soon as `signal` aborts. It never rejects. */
  wait(ms: number, signal?: AbortSignal): Promise<void>
}

/** The host's real clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  wait: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

/** Formats milliseconds since 1970 as an ISO 8601 time in UTC. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString()
}
