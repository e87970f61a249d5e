import { closeSync } from 'node:fs'
import {
  getDefaultAutoSelectFamilyAttemptTimeout,
  setDefaultAutoSelectFamilyAttemptTimeout,
} from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { Config, Errors, type Interfaces, run, settings } from '@oclif/core'
import { getHelpFlagAdditions, normalizeArgv } from '@oclif/core/help'
import { EXIT, exitCodeOf, LockstepError } from '../core/errors/errors.js'
import { commandsAsText } from '../core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../core/steps/global-flags.js'
import { formatJson } from '../core/text/printable.js'
import { moveEarlyFlags } from './early-flags.js'
import { formatForStream } from './render/lines.js'
import { renderError, toErrorReport, unknownCommandError } from './views/errors.js'

/**
 * How long each address of a name gets to connect, before Node tries the next. Node's own 250 ms are
 * less than a round trip to a distant Region. With a whole second, a few silent addresses would use
 * up the five seconds that a call to STS may take.
 */
const CONNECT_ATTEMPT_MS = 750

/**
 * Runs the CLI and then exits the process. Without the explicit exit, a connection that never
 * answers would keep the process alive.
 */
export async function main(argv: string[]): Promise<never> {
  handleOutputErrors()
  // This is set for the whole process, so that it also applies to proxies and sign-ins.
  if (getDefaultAutoSelectFamilyAttemptTimeout() < CONNECT_ATTEMPT_MS)
    setDefaultAutoSelectFamilyAttemptTimeout(CONNECT_ATTEMPT_MS)
  // Node's default handler prints the error's message and properties, which may contain a password.
  process.on('uncaughtException', (error) => {
    reportError(error, argv)
    process.exit(EXIT.bug)
  })
  const config = await loadConfig()
  try {
    requireNoDiagnostics()
    await runCommandLine(moveEarlyFlags(argv, config), config)
  } catch (error) {
    reportError(error, argv)
  }
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve))
  }
  // A failed write emits its error a moment later. Wait for it, since it affects the exit code.
  await setImmediate()
  return process.exit()
}

/** Lets oclif run the command, or show the help. */
async function runCommandLine(argv: string[], config: Config): Promise<void> {
  const words = argv[0] === 'help' ? [...argv.slice(1), '--help'] : argv
  try {
    requireCommand(words, config)
    await run(words, config)
  } catch (error) {
    // Commands report their own errors, so an error from oclif means an unknown command. Its
    // message is replaced, because it quotes what was typed, which may be a password.
    if (!(error instanceof Errors.CLIError)) throw error
    throw unknownCommandError(words, config, await readFamilyNames())
  }
}

/**
 * Throws oclif's error if several words neither name a command nor ask for help. oclif itself would
 * ignore what follows a topic or `--version`, and exit with 0.
 */
function requireCommand(words: string[], config: Config): void {
  if (words.length < 2 || getHelpFlagAdditions(config).some((flag) => words.includes(flag))) return
  const [id = ''] = normalizeArgv(config, words)
  config.findCommand(id, { must: true })
}

/** Reads the families' names from lockstep.yaml, or returns none if it can't be read. */
async function readFamilyNames(): Promise<readonly string[]> {
  // Loaded here, so that the help starts without it.
  const { readSettingsFile } = await import('../family/settings/settings-file.js')
  return readSettingsFile(undefined).then(
    ({ names }) => names,
    () => [],
  )
}

/** Prints an error that no command has handled, and sets the exit code. */
function reportError(error: unknown, argv: readonly string[]): void {
  process.exitCode = exitCodeOf(error)
  if (argv.includes('--json'))
    process.stdout.write(
      formatJson({ error: toErrorReport(error) }, commandsAsText(NO_GLOBAL_FLAGS)),
    )
  else process.stderr.write(formatForStream(process.stderr, renderError(error), NO_GLOBAL_FLAGS))
}

/** Loads oclif's configuration, without its logger and without the user's plugins. */
function loadConfig(): Promise<Config> {
  // Otherwise, with NODE_ENV=test or development, oclif looks for sources and warns.
  settings.enableAutoTranspile = false
  // With DEBUG=*, oclif's own logger prints the arguments, and a misplaced password with them.
  const logger: Interfaces.Logger = {
    namespace: 'lockstep',
    child: () => logger,
    debug() {},
    error() {},
    info() {},
    trace() {},
    warn() {},
  }
  // A plugin from the home folder would run in this process, and could read every password.
  return Config.load({ root: import.meta.dirname, userPlugins: false, devPlugins: false, logger })
}

/**
 * Handles write errors on stdout and stderr, so that a closed pipe, a closed terminal or a full
 * disk can't end the program in the middle of a change.
 */
function handleOutputErrors(): void {
  let isResultLost = false
  process.stderr.removeAllListeners('error').on('error', () => {})
  process.stdout.removeAllListeners('error').on('error', (error) => {
    if (error.code === 'EPIPE' || process.stdout.isTTY) return
    isResultLost = true
    process.stderr.write(`Warning: can't write to stdout: ${error.message}\n`)
  })
  const terminals = [0, 1, 2].filter(isatty)
  process.on('exit', () => {
    if (isResultLost) process.exitCode ||= EXIT.doneWithIssues
    // At exit, Node restores the settings of its terminals, and aborts if a terminal is gone.
    // Closing the descriptor first prevents that.
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd)
  })
}

/**
 * Refuses to run with `NODE_DEBUG`, or with options that dump memory. Node writes that output
 * itself, so lockstep can't remove passwords from it.
 * @throws {LockstepError} `USAGE`
 */
function requireNoDiagnostics(): void {
  const { NODE_DEBUG, NODE_OPTIONS } = process.env
  const options = [...process.execArgv, NODE_OPTIONS].join(' ')
  const dumpOption = /--(heapsnapshot[\w-]*|abort.on.uncaught.exception)/.exec(options)?.[0]
  const setting = NODE_DEBUG ? 'NODE_DEBUG' : dumpOption
  if (setting === undefined) return
  throw new LockstepError(
    'USAGE',
    `with ${setting}, Node could expose passwords`,
    'Run lockstep without it.',
  )
}
