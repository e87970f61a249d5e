import { Errors, type Hook } from '@oclif/core'
import { fail, leave } from '../fail.js'
import { rewordParseError } from '../parse-errors.js'

/**
 * Reports the errors that no `BaseCommand` has caught, such as a plugin's, and ends the process.
 * Otherwise a utility that was left in the middle of a write would keep it waiting.
 */
const hook: Hook.Finally = async ({ error, Command }) => {
  // That is `this.exit(code)`, which oclif carries out.
  if (error instanceof Errors.ExitError) return
  if (error === undefined) await leave()
  else await fail(Command === undefined ? error : rewordParseError(error, Command))
}

export default hook
