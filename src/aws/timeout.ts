import { formatDuration } from '../common/text.js'

/** Ends a call with its retries and pages. The error of `AbortSignal.timeout` wouldn't name the limit. */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(timeoutError(ms)), ms).unref()
  return controller.signal
}

/** Returns the error of a request that got no answer. The SDK knows it by its name. */
export function timeoutError(ms: number): Error {
  const error = new Error(`A request got no answer within ${formatDuration(ms)}.`)
  return Object.assign(error, { name: 'TimeoutError' })
}
