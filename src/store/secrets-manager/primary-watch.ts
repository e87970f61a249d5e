import { failureOf, toFailure } from '../../aws/failure.js'
import { CALL_LIMIT_MS } from '../../aws/secrets-manager.js'
import { TimedOut } from '../../aws/timeout.js'
import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { beginSilence, SILENT_AFTER_MS, type SilenceWatch } from '../../common/silence.js'
import { setAwakeTimeout } from '../../host/awake-time.js'

/** The time of each call after one that stayed silent. It's enough for a Region that is back. */
const LAST_CHANCE_MS = 2_000

/** Makes one call to Secrets Manager, and may end it early. */
export type WatchCall = <T>(
  send: (abortSignal: AbortSignal) => Promise<T>,
  isThrottled?: () => boolean,
) => Promise<T>

/**
 * Names the Region of a secret when a call to it is silent, and from then on gives that call up at
 * the signal. The Region is waited for only once, until it answers again.
 */
export const watchPrimary = (region: RegionName, watch: SilenceWatch): WatchCall => {
  let isGivenUp = false
  return async (send, isThrottled) => {
    const call = new AbortController()
    const patienceMs = isGivenUp ? LAST_CHANCE_MS : SILENT_AFTER_MS
    const giveUp = () => call.abort(toFailure(new TimedOut(patienceMs)))
    let wasSilent = false
    const onSilent = () => {
      if (isThrottled?.()) return
      wasSilent = true
      if (isGivenUp) return giveUp()
      const leftMs = CALL_LIMIT_MS - patienceMs
      cleanups.push(beginSilence(watch, { kind: 'store', region }, leftMs, giveUp))
    }
    const cleanups = [setAwakeTimeout(onSilent, patienceMs)]
    try {
      const answer = await send(call.signal)
      isGivenUp = false
      return answer
    } catch (thrown) {
      const error = call.signal.aborted ? call.signal.reason : thrown
      // That comes from a write's guard, whose own call has decided this.
      if (error instanceof LockstepError) throw error
      isGivenUp = wasSilent && failureOf(error).kind === 'unreachable'
      throw error
    } finally {
      for (const cleanup of cleanups) cleanup()
    }
  }
}
