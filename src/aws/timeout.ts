import { formatDuration } from '../common/text.js'

/** Ends a call with its retries and pages. The error of `AbortSignal.timeout` wouldn't name the limit. */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(new Timeout(ms)), ms).unref()
  return controller.signal
}

/** The error of a request that got no answer in time. The SDK knows it by its name. */
class Timeout extends Error {
  override readonly name = 'TimeoutError'

  constructor(ms: number) {
    super(`A request got no answer within ${formatDuration(ms)}.`)
  }
}

/** The SDK's own requests have timed out, and not merely the shorter limit of an optional call. */
export class NoAnswer extends Timeout {}
