import { exitCodeOf, formatNotice, wordsFor } from '../../src/cli/catalog/catalog.js'
import { formatFault } from '../../src/cli/catalog/file-faults.js'
import type { Advice } from '../../src/cli/error-report.js'
import { LockstepError } from '../../src/common/errors.js'
import type { Notify } from '../../src/common/problems/problem.js'
import { faultOf } from '../../src/host/files/file-error.js'

/** An error as the catalog words it. */
export interface Worded {
  readonly code: string
  readonly exitCode: number
  readonly message: string
  readonly next: readonly Advice[]
}

/** Words a `LockstepError`, and throws anything else. */
export const worded = (error: unknown): Worded => {
  if (!(error instanceof LockstepError)) throw error
  const [message, ...next] = wordsFor(error.problem)
  return { code: error.code, exitCode: exitCodeOf(error.problem), message, next }
}

/** The error that `work` throws, with its words. Any other result fails the test. */
export const operatorErrorOf = async (
  work: () => unknown,
): Promise<Worded & { readonly thrown: LockstepError }> => {
  try {
    await work()
  } catch (error) {
    // It isn't enumerable, so that a test can compare the words as a whole.
    return Object.defineProperty(worded(error), 'thrown', { value: error }) as Worded & {
      thrown: LockstepError
    }
  }
  throw new Error('a LockstepError was expected, and nothing was thrown')
}

/** The message of the error that `work` is rejected with. */
export const messageFrom = async (work: Promise<unknown>): Promise<string> =>
  (await operatorErrorOf(() => work)).message

/** What the catalog says about the file for which `work` throws. */
export const faultFrom = async (work: () => unknown): Promise<string> => {
  try {
    await work()
  } catch (error) {
    return formatFault(faultOf(error))
  }
  throw new Error('an error of a file was expected, and nothing was thrown')
}

/** Adds the text of each notice to `texts`. */
export const wordingInto =
  (texts: string[]): Notify =>
  (notice) => {
    texts.push(formatNotice(notice))
  }

/** Every part of an error that could reach a screen, a log or a caller of the library. */
export const shownParts = ({
  thrown,
  ...words
}: Worded & { readonly thrown: LockstepError }): string =>
  JSON.stringify([words, thrown.message, String(thrown.cause ?? ''), thrown.stack])
