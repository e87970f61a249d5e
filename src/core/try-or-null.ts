/**
 * Returns the result of `call`, or null if it throws. Use it if the error doesn't matter, or must
 * not be shown.
 */
export function tryOrNull<T>(call: () => T): T | null {
  try {
    return call()
  } catch {
    return null
  }
}
