import { setTimeout as sleep } from 'node:timers/promises'
import { isThrottled, isTransient } from '../../aws/failure.js'
import { TimedOut, within } from '../../aws/timeout.js'
import { awakeNow } from '../../host/awake-time.js'

export interface CallLimits {
  /** One request and its response. */
  readonly callMs: number
  /** All requests to one place, with retries and pages. */
  readonly placeMs: number
  /** Requests for each call, the first one included. */
  readonly attempts: number
  /** The pause before the second attempt. It doubles each time, and triples if AWS throttles. */
  readonly pauseMs: number
}

export const DEFAULT_LIMITS: CallLimits = { callMs: 10_000, placeMs: 30_000, attempts: 4, pauseMs: 150 }

/**
 * Replaces the SDK's retries, which don't know the deadline that all calls to a Region share.
 * @param deadlineAt as `awakeNow()` counts
 * @throws the last attempt's error, or `TimedOut`
 */
export const callWithRetry = async <T>(
  send: (signal: AbortSignal) => Promise<T>,
  limits: CallLimits,
  deadlineAt: number,
): Promise<T> => {
  for (let attempt = 1; ; attempt++) {
    const leftMs = deadlineAt - awakeNow()
    if (leftMs <= 0) throw new TimedOut(limits.placeMs)
    try {
      return await within(Math.min(limits.callMs, leftMs), send)
    } catch (error) {
      const pauseMs = limits.pauseMs * 2 ** (attempt - 1) * (isThrottled(error) ? 3 : 1) * (0.75 + Math.random() / 2)
      if (attempt >= limits.attempts || !isTransient(error) || awakeNow() + pauseMs >= deadlineAt) throw error
      await sleep(pauseMs)
    }
  }
}
