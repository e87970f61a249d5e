import type { Host } from '../host.js'
import { Terminal } from '../terminal.js'
import { filesBelow } from '../working-files.js'
import { type Answer, failed, PlainError, Shown, shownAnswer, UsageError } from './answer.js'
import type { CliCommand, Values } from './command.js'
import { type Parsed, parseCommand } from './command-line.js'
import { COMMANDS } from './commands/index.js'
import { CLUSTER_ID } from './commands/options.js'
import { readConfig } from './config.js'
import { lineFrom } from './connection.js'
import { answerOf, runInteractive } from './interactive.js'
import { credentialsFrom } from './log-in.js'
import { LogNoise } from './log-noise.js'
import { Program } from './program.js'
import { PasswordPrompt } from './secrets.js'
import { type CliSettings, readSettings } from './settings.js'

/** Exit codes. None is documented; 2 is usual for the real program's argument parser. */
const EXIT_CODE = { done: 0, failed: 1, usage: 2 } as const

/** Represents the word `interactive`; never run as a command. */
const INTERACTIVE: CliCommand = {
  path: ['interactive'],
  about: 'Start in interactive mode',
  options: [CLUSTER_ID],
  run: async () => failed(''),
}

/**
 * The program `cloudhsm-cli`. Its wrapper passes the simulator's settings first; what follows are the real program's
 * arguments. Uses nothing but Node's own modules, so that it starts at once.
 */
export const run = async (host: Host, [settingsPath = '', ...words]: readonly string[]): Promise<void> => {
  const code = await exitCodeOf(host, readSettings(settingsPath, host.env), words)
  // Once everything printed has been handed over.
  host.stdout.write('', () => host.exit(code))
}

/** What the real program says without connecting anywhere; null where these words want more of it. */
export const saidAtOnce = (words: readonly string[], settings: CliSettings): string | null => {
  try {
    parseCommand(words, [INTERACTIVE, ...COMMANDS], settings)
  } catch (error) {
    if (error instanceof Shown) return error.message
  }
  return null
}

const exitCodeOf = async (host: Host, settings: CliSettings, words: readonly string[]): Promise<number> => {
  try {
    const parsed = parseCommand(words, [INTERACTIVE, ...COMMANDS], settings)
    return parsed.command === INTERACTIVE
      ? await interactive(host, settings, parsed.values)
      : await single(host, settings, parsed)
  } catch (error) {
    if (error instanceof Shown) {
      host.stdout.write(error.message)
      return EXIT_CODE.done
    }
    if (error instanceof UsageError) {
      host.stderr.write(error.message)
      return EXIT_CODE.usage
    }
    if (error instanceof PlainError) {
      host.stderr.write(error.shown)
      return EXIT_CODE.failed
    }
    throw error
  }
}

const interactive = async (host: Host, settings: CliSettings, values: Values): Promise<number> => {
  const clusters = readConfig(values.get('config') ?? settings.cliConfigPath, settings)
  const defaultClusterId = values.get('cluster-id') ?? null
  const noise = new LogNoise(settings.cliLogNoise)
  const withNoise = (text: string): string => noise.into(text)
  const terminal = new Terminal(host, withNoise)
  const passwords = new PasswordPrompt(host, settings.cliPromptStream, terminal, withNoise)
  const program = new Program({
    settings,
    clusters,
    passwords,
    lineTo: lineFrom(host),
    files: filesBelow(host.cwd),
    defaultClusterId,
    environment: null,
  })
  await program.connect(null)
  await runInteractive(program, terminal)
  program.close()
  return EXIT_CODE.done
}

const single = async (host: Host, settings: CliSettings, { command, values }: Parsed): Promise<number> => {
  const clusters = readConfig(values.get('config') ?? settings.cliConfigPath, settings)
  const passwords = new PasswordPrompt(host, settings.cliPromptStream, null)
  if (settings.cliLogNoise > 0) host.stderr.write(new LogNoise(settings.cliLogNoise).into('\n'))
  const answer = await answerOf(
    (async (): Promise<Answer> => {
      const environment =
        command.path[0] === 'login'
          ? { own: null, destination: null }
          : { own: credentialsFrom(host.env, ''), destination: credentialsFrom(host.env, 'DESTINATION_') }
      const program = new Program({
        settings,
        clusters,
        passwords,
        lineTo: lineFrom(host),
        files: filesBelow(host.cwd),
        defaultClusterId: null,
        environment,
      })
      try {
        return await command.run(program, values)
      } finally {
        program.close()
      }
    })(),
  )
  host.stdout.write(shownAnswer(answer))
  return settings.cliExitStatus === 'zero' ? EXIT_CODE.done : answer.error_code
}
