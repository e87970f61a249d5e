import { setTimeout as sleep } from 'node:timers/promises'

/** In milliseconds. A lease uses both clocks, because each can miss time that has passed. */
export interface LeaseClock {
  /** Advances while the host sleeps, but may be set back. */
  wall(): number
  /** Never goes back, but stops while the host sleeps. */
  steady(): number
  /** Returns early if the signal aborts. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}

/** The clocks of this host. */
export const systemLeaseClock: LeaseClock = {
  wall: () => Date.now(),
  steady: () => performance.now(),
  sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}
