import { Problem } from '../problem.js'

/**
 * Writes the answer of a command. A closed pipe isn't an error.
 * @throws {Problem} it could not be written for another reason
 */
export const print = async (text: string): Promise<void> => {
  const failure = await new Promise<NodeJS.ErrnoException | null | undefined>((resolve) =>
    process.stdout.write(text, resolve),
  )
  if (!failure || failure.code === 'EPIPE') return
  throw new Problem('OUTPUT_UNWRITABLE', `standard output cannot be written: ${failure.message}`, [], 1)
}
