import type { Hook } from '@oclif/core'
import { LockstepError } from '../../common/errors.js'
import { takeSecretVariables } from '../../host/shell/secret-variables.js'
import { prepareStreams } from '../../host/terminal/output.js'
import { reportError } from '../fail.js'
import { leaveOnInterrupt } from '../interrupts.js'

/** Prepares the process for whatever follows: a command, help or the version. */
const hook: Hook.Init = async ({ argv }) => {
  prepareStreams()
  // Commands that change something replace this before they do.
  leaveOnInterrupt(() => {
    reportError(new LockstepError({ code: 'INTERRUPTED', reason: 'before-changes' }))
    process.exit()
  })
  // This comes before anything is loaded that could start a program.
  takeSecretVariables(argv)
  // The SDK's notice about future Node versions is of no use during a rotation.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
}

export default hook
