import { split } from 'shlex'
import { type CliFeature, type SimulatedCliSettings, supports } from './config.js'
import { PlainOutput } from './errors.js'
import { ASSUMED_CLI_TEXTS } from './texts.js'

// Assumed: errors and help have the format of the parser that the real program appears to use.
// Node's `parseArgs` has neither that format, nor subcommands, nor options with several words.

/** An option of a command. Its name has no leading dashes. */
export interface CliOption {
  readonly name: string
  /** The placeholder in the help. An option without one takes no value. */
  readonly value?: string
  readonly required?: boolean
  /** Whether it takes all words up to the next option. */
  readonly isList?: boolean
  readonly choices?: readonly string[]
  readonly about: string
}

/** What the parser and the help know of a command. */
export interface CommandSyntax {
  /** The command's words, such as `user list`. */
  readonly name: string
  readonly about: string
  readonly options: readonly CliOption[]
  readonly feature?: CliFeature
}

/** The options that were typed, by name. An option without a value has an empty string. */
export type OptionValues = Readonly<Record<string, string>>

/** The character between the words of a list, which no argument can contain. */
const SEPARATOR = '\0'

const CONFIG: CliOption = {
  name: 'config',
  value: 'CONFIG',
  about: 'Path of the configuration file',
}

/**
 * Finds the command that the arguments name, and reads its options.
 * @throws {PlainOutput} for a usage error, the help or the version
 */
export function parseCommand<T extends CommandSyntax>(
  args: readonly string[],
  commands: readonly T[],
  settings: SimulatedCliSettings,
) {
  const available = commands.filter(
    ({ feature }) => feature === undefined || supports(settings, feature),
  )
  const values: Record<string, string> = {}
  const path: string[] = []
  const rest = [...args]
  let found = commandAt(path, available)
  while (found === undefined) {
    const word = rest.shift()
    if (word === undefined) throw new PlainOutput(groupHelp(path, available), 2)
    const text = helpOrVersion(word, { path, rest }, available, settings)
    if (text !== null) throw new PlainOutput(text, 0)
    if (word.startsWith('-')) readOption(path, globalOptions(settings), word, rest, values)
    else if (commandsBelow([...path, word], available).length > 0) path.push(word)
    else throw usageError(`unrecognized subcommand '${word}'\n\n${usage(...path, '<COMMAND>')}`)
    found = commandAt(path, available)
  }
  const command = takeSubcommand(commandsBelow(path, available), found, rest) ?? found
  readOptions(command, rest, values, settings)
  return { command, values: values as OptionValues }
}

/** Returns the help or version that a word in a subcommand's place asks for, or else null. */
function helpOrVersion(
  word: string,
  { path, rest }: { readonly path: readonly string[]; readonly rest: readonly string[] },
  commands: readonly CommandSyntax[],
  settings: SimulatedCliSettings,
): string | null {
  switch (word) {
    case '--help':
    case '-h':
      return groupHelp(path, commands)
    case 'help': {
      const topic = commandAt([...path, ...rest], commands)
      return topic ? commandHelp(topic, settings) : groupHelp([...path, ...rest], commands)
    }
    case '--version':
    case '-V':
      return path.length === 0 ? ASSUMED_CLI_TEXTS.version(settings.cliVersion) : null
    default:
      return null
  }
}

function commandAt<T extends CommandSyntax>(
  path: readonly string[],
  commands: readonly T[],
): T | undefined {
  return commands.find(({ name }) => name === path.join(' '))
}

function wordsOf({ name }: CommandSyntax): string[] {
  return name.split(' ')
}

function commandsBelow<T extends CommandSyntax>(
  path: readonly string[],
  commands: readonly T[],
): T[] {
  return commands.filter((command) => path.every((word, index) => wordsOf(command)[index] === word))
}

/**
 * Removes a subcommand's word from `rest`, and returns that subcommand. A subcommand can follow its
 * parent's options: `login --username … mfa-token-sign --token …`.
 */
function takeSubcommand<T extends CommandSyntax>(
  candidates: readonly T[],
  parent: T,
  rest: string[],
): T | undefined {
  for (const command of candidates) {
    const index = rest.indexOf(wordsOf(command).at(-1) ?? '')
    const isOptionValue = /^--[^=]*$/.test(rest[index - 1] ?? '')
    if (command === parent || index < 0 || isOptionValue) continue
    rest.splice(index, 1)
    return command
  }
  return undefined
}

function globalOptions(settings: SimulatedCliSettings): readonly CliOption[] {
  return settings.cliConfigOption ? [CONFIG] : []
}

function optionsOf(
  { options }: CommandSyntax,
  settings: SimulatedCliSettings,
): readonly CliOption[] {
  return [
    ...options.filter(({ name }) => name !== 'cluster-id' || supports(settings, 'multiCluster')),
    ...globalOptions(settings),
  ]
}

function readOptions(
  command: CommandSyntax,
  rest: string[],
  values: Record<string, string>,
  settings: SimulatedCliSettings,
): void {
  const options = optionsOf(command, settings)
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--help' || word === '-h') throw new PlainOutput(commandHelp(command, settings), 0)
    readOption([command.name], options, word, rest, values)
  }
  const missing = options.filter(({ name, required }) => required && !(name in values))
  if (missing.length === 0) return
  const list = missing.map((option) => `  ${formatOption(option)}\n`).join('')
  throw usageError(
    `the following required arguments were not provided:\n${list}\n${usage(command.name, '[OPTIONS]')}`,
  )
}

/** Reads `--name`, `--name value` or `--name=value`. */
function readOption(
  path: readonly string[],
  options: readonly CliOption[],
  word: string,
  rest: string[],
  values: Record<string, string>,
): void {
  const [, name, inlineValue] =
    /^--([a-z-]+)(?:=(.*))?$/s.exec(word === '-v' ? '--verbose' : word) ?? []
  const option = options.find((option) => option.name === name)
  if (!option)
    throw usageError(`unexpected argument '${word}' found\n\n${usage(...path, '[OPTIONS]')}`)
  const label = formatOption(option)
  if (option.name in values)
    throw usageError(`the argument '${label}' cannot be used multiple times`)
  const value = option.value === undefined ? '' : (inlineValue ?? rest.shift())
  if (value === undefined)
    throw usageError(`a value is required for '${label}' but none was supplied`)
  if (option.choices && !option.choices.includes(value)) {
    throw usageError(
      `invalid value '${value}' for '${label}'\n  [possible values: ${option.choices.join(', ')}]`,
    )
  }
  const words = [value]
  while (option.isList && rest[0]?.startsWith('-') === false) words.push(...rest.splice(0, 1))
  values[option.name] = words.join(SEPARATOR)
}

function usage(...words: readonly string[]): string {
  return `Usage: ${['cloudhsm-cli', ...words].join(' ')}`
}

function usageError(text: string): Error {
  return new PlainOutput(`error: ${text}\n\nFor more information, try '--help'.\n`, 2)
}

function formatOption({ name, value }: CliOption): string {
  return value === undefined ? `--${name}` : `--${name} <${value}>`
}

function commandHelp(command: CommandSyntax, settings: SimulatedCliSettings): string {
  const options = optionsOf(command, settings).filter(
    (option) => option !== CONFIG || settings.cliConfigInHelp,
  )
  const required = options.filter((option) => option.required).map(formatOption)
  const lines = options.map((option) => `      ${formatOption(option).padEnd(48)} ${option.about}`)
  const heading = `${command.about}\n\n${usage(command.name, '[OPTIONS]', ...required)}`
  return `${heading}\n\nOptions:\n${lines.join('\n')}\n  -h, --help${' '.repeat(43)} Print help\n`
}

function groupHelp(path: readonly string[], commands: readonly CommandSyntax[]): string {
  const words = new Set(
    commandsBelow(path, commands).map((command) => wordsOf(command)[path.length] ?? ''),
  )
  const lines = [...words, 'help'].map((word) => {
    const about = commandAt([...path, word], commands)?.about ?? ''
    return `  ${word.padEnd(20)} ${about}`.trimEnd()
  })
  return `${usage(...path, '<COMMAND>')}\n\nCommands:\n${lines.join('\n')}\n\nOptions:\n  -h, --help\n`
}

/**
 * Splits a line of interactive mode. Assumed: it's split as in a shell.
 * @throws {PlainOutput} if a quote isn't closed
 */
export function splitWords(line: string): readonly string[] {
  try {
    return split(line)
  } catch {
    throw new PlainOutput('error: a quote is not closed\n', 2)
  }
}

/** Returns the words of an option with `isList`. */
export function splitListOption(value: string | undefined): readonly string[] {
  return value?.split(SEPARATOR) ?? []
}
