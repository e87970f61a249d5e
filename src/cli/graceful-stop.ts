import { sharedAbortController } from '../common/shared-abort.js'
import { leaveOnInterrupt } from './interrupts.js'

/**
 * From now on, the first signal requests a stop, and only a second Ctrl-C ends the program. One
 * `systemctl stop`, or one closed terminal, sends several signals.
 * @param leave reports the state and exits
 * @returns a signal whose reason is the name of the first signal
 */
export const stopOnInterrupt = (onFirst: () => void, leave: () => void): AbortSignal => {
  const stop = sharedAbortController()
  let presses = 0
  leaveOnInterrupt((signal) => {
    if (signal === 'SIGINT' && ++presses > 1) return leave()
    if (stop.signal.aborted) return
    onFirst()
    stop.abort(signal)
  })
  return stop.signal
}
