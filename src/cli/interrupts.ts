/** Ctrl-C, a request to stop, and a closed terminal. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

type Listener = (signal: NodeJS.Signals) => void

let listener: Listener | null = null

/**
 * Calls `leave` at each signal, instead of the listener before it.
 * @param leave reports the state and exits
 */
export const leaveOnInterrupt = (leave: Listener): void => {
  if (listener === null) for (const signal of SIGNALS) process.on(signal, () => listener?.(signal))
  listener = leave
}
