import { isoTime, systemClock } from '../../core/io/clock.js'
import type { Io } from '../../core/io/io.js'
import { shortenList } from '../../core/text/format.js'
import { HsmFailure, type UtilityResult } from '../api/hsm-client.js'
import { formatTarget, type Target } from '../api/target.js'

/**
 * Matches the messages for a busy HSM, which has done nothing and hasn't counted a failed login.
 * The HSM's error code is 0xBB or 187, for which CMU 3.4.4 prints "HSM is already busy".
 * Source of the other messages: AWS CloudHSM User Guide, `troubleshoot-hsm-throttling`.
 */
const BUSY_MESSAGE =
  /could not queue the request|operation is already in progress|\b0x0*bb\b|response code: *187\b|HSM is (?:already )?busy/i
/**
 * Matches a message about a lost connection. Such a message never counts as busy, because the
 * command may have been carried out.
 */
const CONNECTION_LOST = /\blost\b|disconnect/i

/** The pauses between retries, 30 s in all. */
const RETRY_DELAYS_MS = [500, 1_000, 2_000, 4_000, 8_000, 14_500]

/**
 * The targets that are waited for, the `Io` that reports the wait, and the signal that ends the
 * wait.
 */
interface WaitOptions {
  readonly targets: readonly Target[]
  readonly io: Io
  readonly signal: AbortSignal
}

/**
 * Calls `attempt` again for as long as an HSM is busy. After the last pause, or after the signal,
 * `attempt` is called once more and its outcome is final. This doesn't use the package p-retry,
 * which would discard the result of a successful write once the signal has aborted.
 * @param wasBusy tells whether a result means "busy". Pass it for logins and writes, which are
 *   never retried after an error. Without it, a thrown `busy` failure is retried.
 */
export async function retryWhileBusy<T>(
  attempt: () => Promise<T>,
  wait: WaitOptions,
  wasBusy?: (result: T) => boolean,
): Promise<T> {
  for (const pauseMs of RETRY_DELAYS_MS) {
    try {
      const result = await attempt()
      if (!wasBusy?.(result)) return result
    } catch (error) {
      // With `wasBusy`, this is a login or a write. It may have taken effect before the failure, so
      // it isn't retried.
      if (wasBusy || !(error instanceof HsmFailure && error.kind === 'busy')) throw error
    }
    const endWait = announceWait(wait, 'a busy HSM:', pauseMs)
    await systemClock.wait(pauseMs, wait.signal)
    endWait()
    if (wait.signal.aborted) break
  }
  return attempt()
}

/**
 * Reports the start of a wait for HSMs, and returns a function that reports its end.
 * @param prefix the text before the targets' names, such as "an answer from"
 */
export function announceWait({ io, targets }: WaitOptions, prefix: string, ms: number): () => void {
  const what = `${prefix} ${shortenList(targets.map(formatTarget), ' or ', 2)}`
  io.report({ type: 'wait-started', what, until: isoTime(Date.now() + ms) })
  return () => io.report({ type: 'wait-ended', what })
}

/** Tells whether a utility's message says that an HSM was busy. */
export function isBusy(text: string): boolean {
  return BUSY_MESSAGE.test(text) && !CONNECTION_LOST.test(text)
}

/** Tells whether a command was refused because an HSM was busy. */
export function isBusyResult(result: UtilityResult): boolean {
  return result.kind === 'refused' && result.reason === 'busy'
}
