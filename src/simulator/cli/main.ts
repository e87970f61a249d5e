import { simulatorUsageError, suggestNames, toSimulatorError } from '../core/errors.js'
import { runCheckCommand, runEnvCommand, runStartCommand, runStateCommand } from './commands.js'
import { runFaultCommand } from './fault.js'
import { FAULT_HELP, HELP } from './help.js'
import { print } from './io.js'

const COMMANDS = new Map(
  Object.entries({
    start: runStartCommand,
    env: runEnvCommand,
    state: runStateCommand,
    check: runCheckCommand,
    fault: runFaultCommand,
  }),
)

/** Runs the program `lockstep-sim`, prints any error, and returns the exit code. */
export async function runSimulatorCli(argv: readonly string[]): Promise<number> {
  const [name, ...args] = argv
  try {
    if (name === undefined || name === 'help' || argv.includes('--help') || argv.includes('-h')) {
      await print((name === 'help' ? args[0] : name) === 'fault' ? FAULT_HELP : HELP)
      return name === undefined ? 2 : 0
    }
    const command = COMMANDS.get(name)
    if (!command)
      throw simulatorUsageError(
        `unknown command "${name}"`,
        ...suggestNames(name, [...COMMANDS.keys()]),
      )
    return await command(args)
  } catch (error) {
    const { code, exitCode, message, suggestions } = toSimulatorError(error)
    if (argv.includes('--json'))
      process.stdout.write(`${JSON.stringify({ error: { code, message, suggestions } })}\n`)
    else
      process.stderr.write(`${[`Error: ${message}`, ...suggestions, `Code: ${code}`].join('\n')}\n`)
    return exitCode
  }
}
