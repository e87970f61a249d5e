import { LockstepError } from '../errors/errors.js'
import type { Io } from './io.js'

/** The error for a typed password that an HSM refuses before anything has been changed. */
export class MistypedPasswordError extends LockstepError {}

/**
 * Runs `work`, and runs it again if it throws `MistypedPasswordError`. Five failed logins lock a
 * user, so the admin's password and the user's password each get only one more try.
 * @param work receives the last typo, or null at first, and must ask for that password again
 */
export async function withReprompt<T>(
  io: Io,
  work: (typo: MistypedPasswordError | null) => Promise<T>,
): Promise<T> {
  const typos: MistypedPasswordError[] = []
  for (;;) {
    try {
      return await work(typos.at(-1) ?? null)
    } catch (error) {
      if (
        !(error instanceof MistypedPasswordError) ||
        typos.some(({ code }) => code === error.code)
      )
        throw error
      typos.push(error)
      const message = error.text.withDetails(
        'Type the password again, carefully: about five failed logins lock a user.',
      )
      io.report({ type: 'warning', message })
    }
  }
}
