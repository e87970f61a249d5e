import { formatDuration } from '../common/text.js'

/** Ends a call with its retries and pages. The error of `AbortSignal.timeout` wouldn't name the limit. */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(new NoAnswer(ms)), ms).unref()
  return controller.signal
}

/** The error of a request that got no answer in time. The SDK knows it by its name. */
export class NoAnswer extends Error {
  override readonly name = 'TimeoutError'

  constructor(ms: number) {
    super(`A request got no answer within ${formatDuration(ms)}.`)
  }
}
