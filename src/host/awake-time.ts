const TICK_MS = 250

/**
 * If a tick is this late, the process was frozen: by Ctrl-Z, `docker pause`, or a snapshot of the
 * host.
 */
const FROZEN_MS = 1_000

let lastTickAt: number | null = null
let frozenMs = 0

/**
 * Like `performance.now()`, but it stops while this process is frozen, so that a timeout doesn't
 * count that time.
 */
export const awakeNow = (): number => {
  const now = performance.now()
  if (lastTickAt === null) setInterval(awakeNow, TICK_MS).unref()
  else if (now - lastTickAt > FROZEN_MS) frozenMs += now - lastTickAt
  lastTickAt = now
  return now - frozenMs
}

/**
 * Like `setTimeout`, by the time of `awakeNow`.
 * @returns the function that cancels it
 */
export const setAwakeTimeout = (onTimeout: () => void, ms: number): (() => void) => {
  const dueAt = awakeNow() + ms
  const check = () => {
    const leftMs = dueAt - awakeNow()
    if (leftMs > 0) timer = setTimeout(check, leftMs)
    else onTimeout()
  }
  let timer = setTimeout(check, ms)
  return () => clearTimeout(timer)
}
