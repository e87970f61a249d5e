/** A wait reads the clock this often. */
export const TICK_MS = 250

/**
 * If a tick is this late, the process was frozen: by Ctrl-Z, `docker pause`, or a snapshot of the
 * host.
 */
export const FROZEN_MS = 1_000

/**
 * Like `setTimeout`, but the time in which this process is frozen doesn't count.
 * @returns the function that cancels it
 */
export const setAwakeTimeout = (onTimeout: () => void, ms: number): (() => void) => {
  let leftMs = ms
  let lastTickAt = performance.now()
  const tick = () => {
    const now = performance.now()
    if (now - lastTickAt <= FROZEN_MS) leftMs -= now - lastTickAt
    lastTickAt = now
    if (leftMs > 0) timer = setTimeout(tick, Math.min(leftMs, TICK_MS))
    else onTimeout()
  }
  let timer = setTimeout(tick, Math.min(leftMs, TICK_MS))
  return () => clearTimeout(timer)
}
