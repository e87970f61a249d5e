import { errorText } from '../utility/error-text.js'
import { flushAndExit, type UtilityProcess } from '../utility/process.js'
import { UtilityTerminal } from '../utility/terminal.js'
import { INTERACTIVE, INTERACTIVE_COMMANDS, SHELL_COMMANDS } from './commands/index.js'
import { type CliCredentials, isRole } from './runtime/cluster-connection.js'
import { type OptionValues, parseCommand, splitWords } from './runtime/command-line.js'
import {
  readConfiguredClusters,
  readSettings,
  type SimulatedCliSettings,
} from './runtime/config.js'
import { CommandFailedError, fatalError, PlainOutput } from './runtime/errors.js'
import { LogNoise } from './runtime/log-noise.js'
import { type CliCommand, SimulatedCli } from './runtime/program.js'
import { Prompts } from './runtime/prompts.js'
import { ASSUMED_CLI_TEXTS } from './runtime/texts.js'

/**
 * Runs the program `cloudhsm-cli`. Its wrapper passes the settings file before the real program's
 * arguments. It loads neither zod nor the YAML parser, so that it starts quickly.
 */
export async function runCloudHsmCli(
  proc: UtilityProcess,
  [settingsPath = '', ...args]: readonly string[],
): Promise<void> {
  const settings = readSettings(settingsPath, proc)
  try {
    const { command, values } = parseCommand(args, SHELL_COMMANDS, settings)
    const mode = command === INTERACTIVE ? runInteractive : runSingleCommand
    flushAndExit(proc, await mode(proc, settings, values, command))
  } catch (error) {
    if (!(error instanceof PlainOutput)) throw error
    if (error.exitCode === 0) proc.stdout.write(error.message)
    else proc.stderr.write(errorText(settings, error.message))
    flushAndExit(proc, error.exitCode)
  }
}

/** Returns the help or the version that the arguments ask for, or an empty text. */
export function helpOrVersion(args: readonly string[], settings: SimulatedCliSettings): string {
  try {
    parseCommand(args, SHELL_COMMANDS, settings)
  } catch (error) {
    if (error instanceof PlainOutput && error.exitCode === 0) return error.message
  }
  return ''
}

/** Runs until `quit` or the end of the input, even if a command fails. */
async function runInteractive(
  proc: UtilityProcess,
  settings: SimulatedCliSettings,
  values: OptionValues,
): Promise<number> {
  const clusters = readConfiguredClusters(values, settings)
  const noise = new LogNoise(settings.cliLogNoise)
  const addNoise = noise.insertInto.bind(noise)
  const terminal = new UtilityTerminal(proc, addNoise)
  const program = new SimulatedCli(
    proc,
    settings,
    clusters,
    new Prompts(proc, settings.cliPromptStream, terminal, addNoise),
  )
  program.defaultClusterId = values['cluster-id']
  await program.connect()
  while (!program.hasQuit) {
    const line = await readLine(terminal, program)
    if (line === null) break
    await runLine(program, terminal, line)
  }
  program.close()
  return 0
}

/**
 * Reads a command, or returns null at the end of the input. A line that ends with `\` continues on
 * the next one.
 */
async function readLine(
  terminal: UtilityTerminal,
  { proc, settings, prompt }: SimulatedCli,
): Promise<string | null> {
  const repaints = settings.cliLineEditor === 'asks-cursor' && proc.stdin.isTTY
  if (repaints && !(await terminal.findCursor())) throw fatalError(ASSUMED_CLI_TEXTS.noCursor)
  let line = await (repaints ? terminal.askRepainting(prompt) : terminal.ask(prompt))
  while (line?.endsWith('\\')) {
    const next = await terminal.ask(ASSUMED_CLI_TEXTS.continuation)
    line = next === null ? line.slice(0, -1) : `${line.slice(0, -1)} ${next}`
  }
  return line
}

async function runLine(
  program: SimulatedCli,
  terminal: UtilityTerminal,
  line: string,
): Promise<void> {
  try {
    const words = splitWords(line)
    if (words.length === 0) return
    const { command, values } = parseCommand(words, INTERACTIVE_COMMANDS, program.settings)
    const { json } = await runForResponse(program.settings, () => command.run(program, values))
    if (!program.hasQuit) terminal.print(json)
  } catch (error) {
    if (!(error instanceof PlainOutput)) throw error
    if (error.exitCode === 0) terminal.print(error.message)
    else program.proc.stderr.write(errorText(program.settings, error.message))
  }
}

async function runSingleCommand(
  proc: UtilityProcess,
  settings: SimulatedCliSettings,
  values: OptionValues,
  command: CliCommand,
): Promise<number> {
  const clusters = readConfiguredClusters(values, settings)
  const program = new SimulatedCli(
    proc,
    settings,
    clusters,
    new Prompts(proc, settings.cliPromptStream),
  )
  if (settings.cliLogNoise > 0)
    proc.stderr.write(new LogNoise(settings.cliLogNoise).insertInto('\n'))
  const { errorCode, json } = await runForResponse(settings, () => {
    if (!command.name.startsWith('login')) {
      program.logins = { source: readLogin(proc, ''), destination: readLogin(proc, 'DESTINATION_') }
    }
    return command.run(program, values).finally(() => program.close())
  })
  proc.stdout.write(json)
  // Assumed: the exit code is the answer's `error_code`.
  return errorCode
}

/**
 * Returns the credentials in `CLOUDHSM_ROLE` and `CLOUDHSM_PIN` with this prefix, if they are set.
 * @throws {CommandFailedError} if only one of the two variables is set, or one is invalid
 */
function readLogin({ env }: UtilityProcess, prefix: string): CliCredentials | undefined {
  const [roleName, pinName] = [`${prefix}CLOUDHSM_ROLE`, `${prefix}CLOUDHSM_PIN`]
  const [role, pin] = [env[roleName], env[pinName]]
  if (role === undefined && pin === undefined) return undefined
  if (!isRole(role)) throw new CommandFailedError(ASSUMED_CLI_TEXTS.wrongRoleVariable(roleName))
  const [, username, password] = /^([^:]+):([^:]*)$/.exec(pin ?? '') ?? []
  if (username === undefined || password === undefined)
    throw new CommandFailedError(ASSUMED_CLI_TEXTS.wrongPinVariable(pinName))
  return { role, username, password }
}

async function runForResponse(settings: SimulatedCliSettings, runCommand: () => Promise<unknown>) {
  try {
    return response(0, await runCommand())
  } catch (error) {
    if (error instanceof CommandFailedError) return response(1, errorText(settings, error.message))
    throw error
  }
}

function response(errorCode: number, data: unknown) {
  return { errorCode, json: `${JSON.stringify({ error_code: errorCode, data }, null, 2)}\n` }
}
