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

/** Returns the result of `work`, or null if that takes longer than `ms`. The work then goes on. */
export function withinMs<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T | null> {
  const done = new AbortController()
  const timeout = clock.wait(ms, done.signal).then(() => null)
  return Promise.race([work, timeout]).finally(() => done.abort())
}

/** Formats milliseconds since 1970 as an ISO 8601 time in UTC. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString()
}
