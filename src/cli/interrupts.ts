import { sharedAbortController } from '../common/shared-abort.js'

/** Ctrl-C, a request to end, and a terminal that was closed. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

type Listener = (signal: NodeJS.Signals) => void

/** Each listener replaces the one before it. */
let listener: Listener | null = null

const listen = (next: Listener): void => {
  if (listener === null) for (const signal of SIGNALS) process.on(signal, () => listener?.(signal))
  listener = next
}

/**
 * From now on, the first signal ends the program.
 * @param leave reports the state and exits
 */
export const leaveOnInterrupt = (leave: () => void): void => listen(leave)

/**
 * From now on, the first signal asks the work to stop, and only a second Ctrl-C ends the program. One `systemctl stop`,
 * or one closed terminal, sends several signals.
 * @param leave reports the state and exits
 */
export const stopOnInterrupt = (onFirst: () => void, leave: () => void): AbortSignal => {
  const stop = sharedAbortController()
  let presses = 0
  listen((signal) => {
    if (signal === 'SIGINT' && ++presses > 1) return leave()
    if (stop.signal.aborted) return
    onFirst()
    stop.abort()
  })
  return stop.signal
}
