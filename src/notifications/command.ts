import { childEnvironment } from '../host/shell/child-environment.js'
import { runShell } from '../host/shell/run-shell.js'
import { type Target, Undelivered } from './target.js'

/** How long a command may take, in milliseconds. */
const LONGEST_MS = 30_000

/** In bytes. More output ends the command. */
const MOST_OUTPUT = 64 * 1024

/** A command of the operator, which gets each message as JSON on its standard input. */
export const commandTarget = (command: string, env: NodeJS.ProcessEnv): Target => ({
  name: `command:${command}`,
  // Enough for the notification in progress and the last one.
  waitAtExitMs: 2 * LONGEST_MS,
  check: async () => {},
  send: async (notification) => {
    const { ending } = await runShell(command, {
      env: childEnvironment(env),
      input: `${JSON.stringify(notification)}\n`,
      timeoutMs: LONGEST_MS,
      largest: MOST_OUTPUT,
    })
    if (ending !== null) throw new Undelivered(`the command ${ending}`)
  },
  close: () => {},
})
