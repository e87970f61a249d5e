import type { Hook } from '@oclif/core'
import { LockstepError } from '../../common/errors.js'
import { reportError } from '../fail.js'
import { leaveOnInterrupt } from '../interrupts.js'
import { prepareStreams } from '../terminal/output.js'

/** Prepares the process for whatever follows: a command, help or the version. */
const hook: Hook.Init = async () => {
  prepareStreams()
  // Commands that change something replace this before they do.
  leaveOnInterrupt(() => {
    reportError(new LockstepError({ code: 'INTERRUPTED', reason: 'before-changes' }))
    process.exit()
  })
}

export default hook
