// What a command does at Ctrl-C and at other signals.

import { EXIT } from '../core/errors/errors.js'
import { LockstepCommand } from '../core/steps/command.js'
import type { Block } from './render/blocks.js'
import type { TerminalIo } from './terminal/terminal-io.js'

/** What a command prints if it's canceled after its change has begun. */
export interface CancelMessages {
  /** Printed at the first signal. */
  readonly canceling: readonly Block[]
  /** Printed once the command has stopped in an orderly way. */
  readonly canceled: readonly Block[]
  /** Printed if a second Ctrl-C ends the process. */
  readonly exited: readonly Block[]
}

/** The messages of the commands that change a family's passwords. */
export const DEFAULT_CANCEL_MESSAGES: CancelMessages = {
  canceling: [
    'Canceling. Where needed, lockstep first tries to restore a working password, and to start the applications again.',
  ],
  // The run may have taken over from another run, so it can't claim that nothing has changed.
  canceled: [
    'Canceled before any password was set. To see the state of each Region:',
    new LockstepCommand('status'),
  ],
  exited: [
    'Exited in the middle of a change, so HSMs may refuse the password in use, and applications may be stopped. To see how far it got:',
    new LockstepCommand('status'),
  ],
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * The time within which a second SIGINT counts as the same Ctrl-C. One key press can arrive twice:
 * from the terminal, and from a wrapper such as `timeout` or `npx`.
 */
const SAME_CTRL_C_MS = 1000

interface SignalOptions {
  readonly io: TerminalIo
  /** The controller of `io.signal`. */
  readonly controller: AbortController
  readonly messages: CancelMessages
  /** Called before a second Ctrl-C ends the process, when the exit code is already set. */
  beforeExit(): void
}

/**
 * Installs the signal handlers. The first signal aborts the controller, which asks the run to
 * cancel and leave applications working. Only a second Ctrl-C exits at once. Other signals don't
 * count for that, because a single `systemctl stop` or a closed terminal sends several of them.
 * @returns a function that removes the handlers
 */
export function handleSignals({ io, controller, messages, beforeExit }: SignalOptions): () => void {
  let firstCtrlCAt: number | undefined

  async function onSignal(signal: NodeJS.Signals): Promise<void> {
    const { hasBegun } = io
    if (hasBegun && !controller.signal.aborted) {
      const { canceling } = messages
      // The terminal has just printed "^C", without a line break.
      if (signal === 'SIGINT')
        io.note('', ...canceling, 'To exit now without that, press Ctrl-C again.')
      else io.note(...canceling)
    }
    controller.abort(signal)
    if (signal !== 'SIGINT') return
    firstCtrlCAt ??= performance.now()
    if (performance.now() - firstCtrlCAt < SAME_CTRL_C_MS) return
    void io.endProgress()
    process.exitCode = hasBegun ? EXIT.paused : EXIT.nothingChanged
    beforeExit()
    if (hasBegun) io.note('', ...messages.exited)
    await io.endProgress()
    process.exit()
  }

  for (const signal of SIGNALS) process.on(signal, onSignal)
  return () => {
    for (const signal of SIGNALS) process.off(signal, onSignal)
  }
}
