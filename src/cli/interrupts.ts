/** Ctrl-C, a request to stop, and a closed terminal. */
export const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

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

/**
 * From now on, the first signal aborts `stop` with its name, and only a second Ctrl-C ends the
 * program. One `systemctl stop`, or one closed terminal, sends several signals.
 * @param leave reports the state and exits
 */
export const stopOnInterrupt = (
  stop: AbortController,
  note: (text: string) => void,
  leave: () => void,
): void => {
  let presses = 0
  leaveOnInterrupt((signal) => {
    if (signal === 'SIGINT' && ++presses > 1) return leave()
    if (stop.signal.aborted) return
    const hint = process.stdin.isTTY ? ' To exit now, press Ctrl-C again.' : ''
    note(`Stopping after the current command.${hint}`)
    stop.abort(signal)
  })
}
