import type { Hook } from '@oclif/core'
import { LockstepError } from '../../common/errors.js'
import { checkWorkingFolder } from '../../host/folders.js'
import { fail } from '../fail.js'

/** Refuses to run a command in a process that can't run it safely. */
const hook: Hook.Prerun = async () => {
  try {
    refuseDiagnostics()
    checkWorkingFolder()
  } catch (error) {
    await fail(error as Error)
  }
}

export default hook

/** Node's options that write the memory of this process to a file. */
const MEMORY_DUMP = /^--(heapsnapshot[\w-]*|abort[-_]on[-_]uncaught[-_]exception)(=.*)?$/

/**
 * Node itself prints streams and dumps memory, so this program can't remove passwords from them.
 * Diagnostic reports are safe: they have no memory, and the variables with passwords are gone
 * before one can be written.
 * @throws {LockstepError} `DIAGNOSTICS_SHOW_SECRETS`
 */
const refuseDiagnostics = (): void => {
  const { NODE_DEBUG, NODE_OPTIONS = '' } = process.env
  const code = 'DIAGNOSTICS_SHOW_SECRETS'
  if (NODE_DEBUG) throw new LockstepError({ code, reason: 'node-debug', value: NODE_DEBUG })
  const options = [...process.execArgv, ...NODE_OPTIONS.split(/\s+/)]
  const option = options.find((word) => MEMORY_DUMP.test(word))
  if (option !== undefined) throw new LockstepError({ code, reason: 'memory-dump', option })
}
