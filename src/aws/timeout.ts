import { formatDuration } from '../common/text.js'

/** Returns a signal that ends a call with its retries and pages, as a Region that doesn't answer. */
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
