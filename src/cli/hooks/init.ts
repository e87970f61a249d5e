import type { Hook } from '@oclif/core'
import { EXIT, NOTHING_CHANGED } from '../../common/errors.js'
import { takeSecretVariables } from '../../host/shell/secret-variables.js'
import { prepareStreams } from '../../host/terminal/output.js'
import { printError } from '../fail.js'
import { leaveOnInterrupt } from '../interrupts.js'

/** Prepares the process for whatever follows: a command, help or the version. */
const hook: Hook.Init = async ({ argv }) => {
  prepareStreams()
  // Commands that change something replace this before they do.
  leaveOnInterrupt(() => {
    // Nothing may be awaited here, or the command could begin to change something meanwhile.
    printError({ code: 'INTERRUPTED', message: NOTHING_CHANGED, next: [] })
    process.exit(EXIT.interrupted)
  })
  // This comes before anything is loaded that could start a program.
  takeSecretVariables(argv)
  // The SDK's notice about future Node versions is of no use during a rotation.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
}

export default hook
