import { setAwakeTimeout } from '../host/awake-time.js'

export class TimedOut extends Error {
  override readonly name = 'TimedOut'

  constructor(readonly ms: number) {
    super(`no answer within ${Math.round(ms / 100) / 10} s`)
  }
}

/**
 * Aborts `send` after `ms`, and doesn't wait for it to stop.
 * @throws {TimedOut}
 */
export const within = async <T>(
  ms: number,
  send: (signal: AbortSignal) => Promise<T>,
): Promise<T> => {
  const controller = new AbortController()
  let cancel = () => {}
  const timeout = new Promise<never>((_, reject) => {
    cancel = setAwakeTimeout(() => {
      reject(new TimedOut(ms))
      controller.abort()
    }, ms)
  })
  try {
    return await Promise.race([send(controller.signal), timeout])
  } finally {
    cancel()
  }
}
