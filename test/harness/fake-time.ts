import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { jest } from '@jest/globals'
import { systemClock } from '../../src/core/io/clock.js'

/** How much time passes in one turn of the event loop. An answer over a socket takes a few turns. */
const TURN_MS = 5

/**
 * Runs commands and a simulator of this process with fake timers. Unlike in `fastForward`, time
 * stands still while a file is read or a hook runs, so that a busy host causes no timeout.
 */
export async function inFakeTime<T>(work: () => Promise<T>): Promise<T> {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
  const realWait = systemClock.wait
  systemClock.wait = wait
  let hasEnded = false
  const result = work()
  void Promise.allSettled([result]).then(() => {
    hasEnded = true
  })
  while (!hasEnded) {
    const resources = process.getActiveResourcesInfo().join()
    if (resources.includes('ProcessWrap')) await sleep(1)
    else if (!/FSReq|CloseReq/.test(resources)) jest.advanceTimersByTime(TURN_MS)
    await setImmediate()
  }
  systemClock.wait = realWait
  jest.useRealTimers()
  return result
}

/** Waits as `Clock.wait` does, but with the global timer, which Jest can fake. */
function wait(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const timer = setTimeout(end, ms)
    signal?.addEventListener('abort', end)
    function end(): void {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
  })
}
