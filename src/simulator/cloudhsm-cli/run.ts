import { errorText } from '../utility/error-text.js'
import { flushAndExit, type Host } from '../utility/host.js'
import { UtilityTerminal } from '../utility/terminal.js'
import { INTERACTIVE, INTERACTIVE_COMMANDS, SHELL_COMMANDS } from './commands/index.js'
import { isRole, type LoggedInUser } from './runtime/cluster-connection.js'
import { parseCommand, splitWords, type Values } from './runtime/command-line.js'
import { clustersFor, readSettings, type Settings } from './runtime/config.js'
import { CommandFailed, fatal, PlainOutput } from './runtime/errors.js'
import { LogNoise } from './runtime/log-noise.js'
import { type CliCommand, SimulatedCli } from './runtime/program.js'
import { Prompts } from './runtime/prompts.js'
import { ASSUMED_CLI_TEXTS } from './runtime/texts.js'

/**
 * The program `cloudhsm-cli`. Its wrapper passes the settings file before the real program's
 * arguments. It loads neither zod nor the YAML parser, so that it starts quickly.
 */
export async function runCloudHsmCli(
  host: Host,
  [settingsPath = '', ...args]: readonly string[],
): Promise<void> {
  const settings = readSettings(settingsPath, host)
  try {
    const { command, values } = parseCommand(args, SHELL_COMMANDS, settings)
    const mode = command === INTERACTIVE ? runInteractive : runSingleCommand
    flushAndExit(host, await mode(host, settings, values, command))
  } catch (error) {
    if (!(error instanceof PlainOutput)) throw error
    if (error.exitCode === 0) host.stdout.write(error.message)
    else host.stderr.write(errorText(settings, error.message))
    flushAndExit(host, error.exitCode)
  }
}

/** Returns the help or the version that the arguments ask for, or an empty text. */
export function helpOrVersion(args: readonly string[], settings: Settings): string {
  try {
    parseCommand(args, SHELL_COMMANDS, settings)
  } catch (error) {
    if (error instanceof PlainOutput && error.exitCode === 0) return error.message
  }
  return ''
}

/** Runs until `quit` or the end of the input, even if a command fails. */
async function runInteractive(host: Host, settings: Settings, values: Values): Promise<number> {
  const clusters = clustersFor(values, settings)
  const noise = new LogNoise(settings.cliLogNoise)
  const addNoise = noise.insertInto.bind(noise)
  const terminal = new UtilityTerminal(host, addNoise)
  const program = new SimulatedCli(
    host,
    settings,
    clusters,
    new Prompts(host, settings.cliPromptStream, terminal, addNoise),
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

/** A line that ends with `\` continues on the next one. */
async function readLine(
  terminal: UtilityTerminal,
  { host, settings, prompt }: SimulatedCli,
): Promise<string | null> {
  const repaints = settings.cliLineEditor === 'asks-cursor' && host.stdin.isTTY
  if (repaints && !(await terminal.findCursor())) throw fatal(ASSUMED_CLI_TEXTS.noCursor)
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
    const { json } = await toResponse(program.settings, () => command.run(program, values))
    if (!program.hasQuit) terminal.print(json)
  } catch (error) {
    if (!(error instanceof PlainOutput)) throw error
    if (error.exitCode === 0) terminal.print(error.message)
    else program.host.stderr.write(errorText(program.settings, error.message))
  }
}

async function runSingleCommand(
  host: Host,
  settings: Settings,
  values: Values,
  command: CliCommand,
): Promise<number> {
  const clusters = clustersFor(values, settings)
  const program = new SimulatedCli(
    host,
    settings,
    clusters,
    new Prompts(host, settings.cliPromptStream),
  )
  if (settings.cliLogNoise > 0)
    host.stderr.write(new LogNoise(settings.cliLogNoise).insertInto('\n'))
  const { errorCode, json } = await toResponse(settings, () => {
    if (!command.name.startsWith('login')) {
      program.logins = { source: readLogin(host, ''), destination: readLogin(host, 'DESTINATION_') }
    }
    return command.run(program, values).finally(() => program.close())
  })
  host.stdout.write(json)
  // Assumed: the exit code is the answer's `error_code`.
  return errorCode
}

/** @throws {CommandFailed} if only one of the two variables is set, or one is invalid */
function readLogin({ env }: Host, prefix: string): LoggedInUser | undefined {
  const [roleName, pinName] = [`${prefix}CLOUDHSM_ROLE`, `${prefix}CLOUDHSM_PIN`]
  const [role, pin] = [env[roleName], env[pinName]]
  if (role === undefined && pin === undefined) return undefined
  if (!isRole(role)) throw new CommandFailed(ASSUMED_CLI_TEXTS.wrongRoleVariable(roleName))
  const [, username, password] = /^([^:]+):([^:]*)$/.exec(pin ?? '') ?? []
  if (username === undefined || password === undefined)
    throw new CommandFailed(ASSUMED_CLI_TEXTS.wrongPinVariable(pinName))
  return { role, username, password }
}

async function toResponse(settings: Settings, runCommand: () => Promise<unknown>) {
  try {
    return response(0, await runCommand())
  } catch (error) {
    if (error instanceof CommandFailed) return response(1, errorText(settings, error.message))
    throw error
  }
}

function response(errorCode: number, data: unknown) {
  return { errorCode, json: `${JSON.stringify({ error_code: errorCode, data }, null, 2)}\n` }
}
