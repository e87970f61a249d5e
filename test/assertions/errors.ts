import { LockstepError } from '../../src/core/errors/errors.js'

/** Returns the `LockstepError` that `work` throws. Any other outcome fails the test. */
export async function errorOf(work: Promise<unknown> | (() => unknown)): Promise<LockstepError> {
  try {
    await (typeof work === 'function' ? work() : work)
  } catch (error) {
    if (error instanceof LockstepError) return error
    throw error
  }
  throw new Error('expected a LockstepError, but nothing was thrown')
}
