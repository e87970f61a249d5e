import { systemClock } from '../common/clock.js'
import { type Answer, HsmFailure } from './hsm-client.js'

/**
 * A busy HSM has done nothing and hasn't counted a login. Both utilities show its code, 0xBB or
 * 187.
 * Source: AWS CloudHSM User Guide, `troubleshoot-hsm-throttling`.
 */
const BUSY =
  /could not queue the request|operation is already in progress|\b0x0*bb\b|response code: *187\b|HSM is (?:already )?busy/i
/** A command whose connection was lost may have been carried out. */
const LOST = /\blost\b|disconnect/i

const RETRY_FOR_MS = 30_000
const FIRST_WAIT_MS = 500

export const isBusy = (text: string): boolean => BUSY.test(text) && !LOST.test(text)

export const isBusyAnswer = (answer: Answer): boolean =>
  answer.kind === 'refused' && answer.reason === 'busy'

/** Repeats a command while it's refused as `busy`. @param signal ends the retries */
export const retryBusyAnswer = (
  attempt: () => Promise<Answer>,
  signal?: AbortSignal,
): Promise<Answer> => retry(attempt, isBusyAnswer, signal)

/** Repeats a read while it fails as `busy`. @param signal ends the retries */
export const retryBusyFailure = async <T>(
  attempt: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> => {
  const caught = () =>
    attempt().catch((error: unknown) => {
      if (error instanceof HsmFailure && error.kind === 'busy') return error
      throw error
    })
  const result = await retry(caught, (value) => value instanceof HsmFailure, signal)
  if (result instanceof HsmFailure) throw result
  return result
}

const retry = async <T>(
  attempt: () => Promise<T>,
  wasBusy: (result: T) => boolean,
  signal?: AbortSignal,
) => {
  let leftMs = RETRY_FOR_MS
  for (let waitMs = FIRST_WAIT_MS; ; waitMs *= 2) {
    const result = await attempt()
    if (!wasBusy(result) || leftMs <= 0 || signal?.aborted) return result
    await systemClock.wait(Math.min(waitMs, leftMs), signal)
    if (signal?.aborted) return result
    leftMs -= waitMs
  }
}
