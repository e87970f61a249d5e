import { OperatorError } from '../../src/common/errors.js'

/** The `OperatorError` that `work` throws. Any other result fails the test. */
export const operatorErrorOf = async (work: () => unknown): Promise<OperatorError> => {
  try {
    await work()
  } catch (error) {
    if (error instanceof OperatorError) return error
    throw error
  }
  throw new Error('an OperatorError was expected, and nothing was thrown')
}

/** Every part of an error that could reach a screen or a log. */
export const shownParts = (error: OperatorError): string =>
  JSON.stringify([error.message, error.code, error.next, String(error.cause ?? ''), error.stack])
