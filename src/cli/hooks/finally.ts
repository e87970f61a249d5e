import { Errors, type Hook } from '@oclif/core'
import { LockstepError } from '../../common/errors.js'
import { faultOf } from '../../host/files/file-error.js'
import { fail, leave } from '../fail.js'
import { rewordParseError } from '../parse-errors.js'

/**
 * Reports the errors that no `BaseCommand` has caught, such as a plugin's, and ends the process.
 * Otherwise whatever is still open, such as a connection, would keep it running.
 */
const hook: Hook.Finally = async ({ error, Command }) => {
  // That is `this.exit(code)`, which oclif carries out.
  if (error instanceof Errors.ExitError) return
  if (error === undefined) await leave()
  else if (Command?.id.startsWith('autocomplete') && 'path' in error) await fail(cacheError(error))
  else await fail(Command === undefined ? error : rewordParseError(error, Command))
}

export default hook

/** The completion plugin passes on the errors of the file system, which aren't bugs. */
const cacheError = (error: Error & { readonly path: unknown }): LockstepError =>
  new LockstepError({
    code: 'OUT_UNWRITABLE',
    reason: 'completion',
    path: String(error.path),
    fault: faultOf(error),
  })
