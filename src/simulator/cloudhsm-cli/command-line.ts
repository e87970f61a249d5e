import { type Feature, type Settings, supports } from './config.js'
import { PlainOutput } from './errors.js'
import { ASSUMED } from './texts.js'

// Errors and help have the format of the argument parser that the real program appears to use.

export interface Option {
  readonly name: string
  /** The placeholder in the help. An option without one takes no value. */
  readonly value?: string
  readonly required?: boolean
  /** It takes all words up to the next option. */
  readonly isList?: boolean
  readonly choices?: readonly string[]
  readonly about: string
}

export interface Syntax {
  /** For example `user list`. */
  readonly name: string
  readonly about: string
  readonly options: readonly Option[]
  readonly feature?: Feature
}

/** The typed options by name. An option without a value has an empty string. */
export type Values = Readonly<Record<string, string>>

/** No argument can contain it. */
const SEPARATOR = '\0'

/** The words of an option with `isList`. */
export const listOf = (value: string | undefined): readonly string[] =>
  value?.split(SEPARATOR) ?? []

const CONFIG: Option = { name: 'config', value: 'CONFIG', about: 'Path of the configuration file' }

/** @throws {PlainOutput} for a usage error, the help or the version */
export const parseCommand = <T extends Syntax>(
  args: readonly string[],
  commands: readonly T[],
  settings: Settings,
) => {
  const available = commands.filter(
    ({ feature }) => feature === undefined || supports(settings, feature),
  )
  const find = (path: readonly string[]) => available.find(({ name }) => name === path.join(' '))
  const values: Record<string, string> = {}
  const path: string[] = []
  const rest = [...args]
  for (;;) {
    const found = find(path)
    if (found) {
      const command = takeSubcommand(commandsBelow(path, available), found, rest) ?? found
      readOptions(command, rest, values, settings)
      return { command, values: values as Values }
    }
    const word = rest.shift()
    if (word === undefined) throw new PlainOutput(groupHelp(path, available), 2)
    if (word === '--help' || word === '-h') throw new PlainOutput(groupHelp(path, available), 0)
    if (word === 'help') {
      const topic = find([...path, ...rest])
      throw new PlainOutput(
        topic ? commandHelp(topic, settings) : groupHelp([...path, ...rest], available),
        0,
      )
    }
    if ((word === '--version' || word === '-V') && path.length === 0) {
      throw new PlainOutput(ASSUMED.version(settings.cliVersion), 0)
    }
    if (word.startsWith('-'))
      readOption(path, settings.cliConfigOption ? [CONFIG] : [], word, rest, values)
    else if (commandsBelow([...path, word], available).length > 0) path.push(word)
    else throw usageError(`unrecognized subcommand '${word}'\n\n${usage(...path, '<COMMAND>')}`)
  }
}

const wordsOf = ({ name }: Syntax): string[] => name.split(' ')

const commandsBelow = <T extends Syntax>(path: readonly string[], commands: readonly T[]): T[] =>
  commands.filter((command) => path.every((word, index) => wordsOf(command)[index] === word))

/** A subcommand can follow its parent's options: `login --username … mfa-token-sign --token …`. */
const takeSubcommand = <T extends Syntax>(
  candidates: readonly T[],
  parent: T,
  rest: string[],
): T | undefined => {
  for (const command of candidates) {
    const index = rest.indexOf(wordsOf(command).at(-1) ?? '')
    const isOptionValue = /^--[^=]*$/.test(rest[index - 1] ?? '')
    if (command === parent || index < 0 || isOptionValue) continue
    rest.splice(index, 1)
    return command
  }
  return undefined
}

const optionsOf = ({ options }: Syntax, settings: Settings): readonly Option[] => [
  ...options.filter(({ name }) => name !== 'cluster-id' || supports(settings, 'multiCluster')),
  ...(settings.cliConfigOption ? [CONFIG] : []),
]

const readOptions = (
  command: Syntax,
  rest: string[],
  values: Record<string, string>,
  settings: Settings,
): void => {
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
const readOption = (
  path: readonly string[],
  options: readonly Option[],
  word: string,
  rest: string[],
  values: Record<string, string>,
): void => {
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

const usage = (...words: readonly string[]): string =>
  `Usage: ${['cloudhsm-cli', ...words].join(' ')}`

const usageError = (text: string): Error =>
  new PlainOutput(`error: ${text}\n\nFor more information, try '--help'.\n`, 2)

const formatOption = ({ name, value }: Option): string =>
  value === undefined ? `--${name}` : `--${name} <${value}>`

const commandHelp = (command: Syntax, settings: Settings): string => {
  const options = optionsOf(command, settings)
  const required = options.filter((option) => option.required).map(formatOption)
  const lines = options.map((option) => `      ${formatOption(option).padEnd(48)} ${option.about}`)
  const heading = `${command.about}\n\n${usage(command.name, '[OPTIONS]', ...required)}`
  return `${heading}\n\nOptions:\n${lines.join('\n')}\n  -h, --help${' '.repeat(43)} Print help\n`
}

const groupHelp = (path: readonly string[], commands: readonly Syntax[]): string => {
  const words = new Set(
    commandsBelow(path, commands).map((command) => wordsOf(command)[path.length] ?? ''),
  )
  const about = (word: string): string =>
    commands.find(({ name }) => name === [...path, word].join(' '))?.about ?? ''
  const lines = [...words, 'help'].map((word) => `  ${word.padEnd(20)} ${about(word)}`.trimEnd())
  return `${usage(...path, '<COMMAND>')}\n\nCommands:\n${lines.join('\n')}\n\nOptions:\n  -h, --help\n`
}

/**
 * Splits a line like a shell, with `'`, `"` and `\`. @throws {PlainOutput} if a quote isn't closed
 */
export const splitWords = (line: string): readonly string[] => {
  const words: string[] = []
  let word: string | null = null
  let quote: string | null = null
  for (let index = 0; index < line.length; index += 1) {
    const character = line.charAt(index)
    if (character === quote) quote = null
    else if (quote === null && (character === '"' || character === "'")) {
      quote = character
      word ??= ''
    } else if (quote === null && /\s/.test(character)) {
      if (word !== null) words.push(word)
      word = null
    } else {
      if (character === '\\' && quote !== "'" && index + 1 < line.length) index += 1
      word = (word ?? '') + line.charAt(index)
    }
  }
  if (quote !== null) throw new PlainOutput('error: a quote is not closed\n', 2)
  return word === null ? words : [...words, word]
}
