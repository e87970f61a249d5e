import { systemClock } from '../../src/core/io/clock.js'

/**
 * The longest wait that isn't skipped. The loop that renews leases waits this long. It would never
 * rest if its waits were skipped. A bake time passes in waits of the same length, so it isn't
 * skipped either.
 */
const LONGEST_REAL_WAIT_MS = 60_000

/** Moves lockstep's clock in this process past each long wait. Dispose of the result to stop. */
export function skipLongWaits(): Disposable {
  const { now, wait } = systemClock
  let skippedMs = 0
  systemClock.now = () => now() + skippedMs
  systemClock.wait = async (ms, signal) => {
    if (ms > LONGEST_REAL_WAIT_MS) skippedMs += ms
    else await wait(ms, signal)
  }
  return { [Symbol.dispose]: () => Object.assign(systemClock, { now, wait }) }
}
