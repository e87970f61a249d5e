// Checks a command line before oclif parses it, because oclif's errors repeat words that may be
// passwords.
import type { Command } from '@oclif/core'
import { type Advice, usageError } from '../../common/errors.js'
import { formatList, nearest } from '../../common/text.js'
import { formatCommand } from '../advice/command-line.js'
import { type NamedOption, VALUE_FORMS } from './option.js'
import { optionsOf } from './table.js'
import { type TypedFlag, wordsOf } from './typed-flags.js'

type Definition = Command.Class | Command.Cached

/** What is wrong with one flag. */
interface Mistake {
  readonly code?: string
  readonly message: string
  /** Flags that could take its place, or null to drop it. Each becomes a command to paste. */
  readonly fixes?: readonly (TypedFlag | null)[]
  /** Introduces the fixes. */
  readonly text?: string
  /** A sentence for when there's no command to paste. */
  readonly hint?: string | undefined
}

/**
 * A flag as it was typed. If it's unknown, `option` is the one with a similar name, if there is
 * one.
 */
interface Token {
  readonly word: string
  readonly option: NamedOption | undefined
  readonly isKnown: boolean
  readonly value: string | undefined
}

const tokenize = (argv: readonly string[], options: readonly NamedOption[]) => {
  const find = (word: string) =>
    options.find(({ name, char }) => word === `--${name}` || (char && word === `-${char}`))
  const tokens: Token[] = []
  const args: string[] = []
  const rest = [...argv]
  for (let next = rest.shift(); next !== undefined; next = rest.shift()) {
    if (next === '--') args.push(...rest.splice(0))
    else if (!/^-./.test(next)) args.push(next)
    else {
      const [, word = next, inline] = /^([^=]*)=(.*)$/s.exec(next) ?? []
      const option = find(word) ?? similarOption(word, options)
      const takesNext =
        inline === undefined &&
        (option?.value ?? option?.choices) &&
        !find(rest[0]?.split('=')[0] ?? '')
      tokens.push({
        word,
        option,
        isKnown: find(word) !== undefined,
        value: takesNext ? rest.shift() : inline,
      })
    }
  }
  return { tokens, args }
}

const similarOption = (word: string, options: readonly NamedOption[]): NamedOption | undefined => {
  const typed = word.replace(/^-+/, '')
  const names = options.map(({ name }) => name)
  const [meant = names.find((name) => name.split('-').includes(typed))] = nearest(typed, names, 1)
  return typed.length > 2 ? options.find(({ name }) => name === meant) : undefined
}

export const seeHelp = (command: string) => ({
  text: 'See the flags',
  command: `lockstep ${command} --help`,
})

/**
 * Returns the typed flags, and the whole command if it's safe to print.
 * @throws {OperatorError} exit 2: `USAGE`, `BAD_TIME`, `LITERAL_SECRET`
 */
export const checkFlags = async (
  command: string,
  argv: readonly string[],
  definition: Definition,
): Promise<{ readonly flags: readonly TypedFlag[]; readonly retyped: string | null }> => {
  const { tokens, args } = tokenize(argv, optionsOf(command))
  const mistakes: (Mistake | null)[] = []
  for (const token of tokens) mistakes.push(await mistakeIn(token, tokens, command))
  const flags = tokens.map(({ option, value }) => ({
    name: option?.name ?? '',
    ...(value !== undefined && { value }),
  }))
  const help = seeHelp(command)
  const argumentError = checkArguments(command, args, definition, help)
  // An argument after a flag may be the rest of a password with a space in it.
  const isRepeatable = argumentError === null && args.every((arg) => arg === argv[0])
  const retype = (typed: readonly TypedFlag[]) =>
    formatCommand({ command, family: args[0] ?? null, flags: wordsOf(typed) }, command)
  const mistake =
    mistakes.find((found) => found?.code === 'LITERAL_SECRET') ?? mistakes.find(Boolean)
  if (!mistake && argumentError !== null) throw argumentError
  if (!mistake) return { flags, retyped: isRepeatable ? retype(flags) : null }

  const { code = 'USAGE', message, fixes = [], text = 'You may have meant', hint } = mistake
  const hints = hint === undefined ? [] : [hint]
  const isFixable = isRepeatable && mistakes.every((other) => other === null || other.fixes?.length)
  if (!isFixable) throw usageError(code, message, [...hints, help])
  const next = fixes.map((fix) => {
    const fixed = mistakes.map((found, index) =>
      found === mistake ? fix : found ? found.fixes?.[0] : flags[index],
    )
    return { text, command: retype(fixed.flatMap((flag) => flag ?? [])) }
  })
  throw usageError(code, message, code === 'LITERAL_SECRET' ? [...next, ...hints] : next)
}

const checkArguments = (
  command: string,
  typed: readonly string[],
  { args, strict, examples }: Definition,
  help: Advice,
) => {
  const [name, { required = false, options = [] } = {}] = Object.entries(args)[0] ?? []
  const arg = name?.toUpperCase()
  if (strict && typed.length > (arg === undefined ? 0 : 1)) {
    const message = `${command} takes ${arg === undefined ? 'no argument' : `only one argument, ${arg}`}`
    return usageError('USAGE', message, [
      'Give each value its own flag, and put quotes around one with spaces.',
      help,
    ])
  }
  const [first] = typed
  if (first === undefined ? !required : options.length === 0 || options.includes(first)) return null
  const message = `${command} needs ${options.length === 0 ? `its argument ${arg}` : formatList(options, 'or')}`
  return usageError('USAGE', message, [{ text: 'For example', command: String(examples?.[0]) }])
}

/** Values that evidently aren't passwords. */
const HARMLESS =
  /^(prompt|generate|(env|file|secretsmanager|CU):.+|\d{1,3}[smhd]|[a-z]{2}(-[a-z]+)+-\d|(\S+\/)?(cluster|hsm)-\w{11,})$/

const mistakeIn = async (
  token: Token,
  tokens: readonly Token[],
  command: string,
): Promise<Mistake | null> => {
  const { word, option, value } = token
  if (option === undefined) {
    return {
      message: `${command} has no ${/^(--[a-z-]+|-[a-zA-Z])$/.test(word) ? `flag ${word}` : 'such flag'}`,
    }
  }
  const { name, choices, multiple } = option
  const takesValue = (option.value ?? choices) !== undefined
  if (!token.isKnown) {
    const isHarmless =
      value === undefined
        ? !takesValue
        : takesValue && (HARMLESS.test(value) || choices?.includes(value))
    const fixes = isHarmless ? [{ name, ...(value !== undefined && { value }) }] : []
    return { message: `${command} has no flag ${word}`, fixes, hint: `Did you mean --${name}?` }
  }
  if (!takesValue) {
    return value === undefined
      ? null
      : { message: `${word} takes no value`, fixes: value === 'true' ? [{ name }] : [] }
  }
  if (value === undefined) {
    return {
      message: `${word} needs a value`,
      hint: `Add ${formatList(choices ?? formsOf(option), 'or')} after it.`,
    }
  }
  const mistake = await mistakeInValue(option, value)
  if (mistake !== null) return mistake
  const others = tokens.flatMap((other) => (other !== token && other.isKnown && other.option) || [])
  if (!multiple && others.includes(option)) return { message: `${word} can be used only once` }
  const conflicting = others.find(({ exclusive }) => exclusive?.includes(name))
  if (conflicting === undefined) return null
  return {
    message: `${word} can't be used with --${conflicting.name}`,
    fixes: [null],
    text: `To use --${conflicting.name}`,
  }
}

const formsOf = ({ value = '' }: NamedOption) =>
  value.split('|').flatMap((form) => VALUE_FORMS[form] ?? form)

const mistakeInValue = async (option: NamedOption, value: string): Promise<Mistake | null> => {
  const { name, choices, range } = option
  const fixesWith = (values: readonly string[]) => values.map((value) => ({ name, value }))
  if (choices !== undefined && !choices.includes(value)) {
    const similar = [
      ...choices.filter((choice) => choice.startsWith(value)),
      ...nearest(value, choices, 1),
    ].slice(0, 1)
    const hint = `Use ${formatList(choices, 'or')}.`
    return { message: `--${name} doesn't accept "${value}"`, fixes: fixesWith(similar), hint }
  }
  if (
    range !== undefined &&
    !(/^\d+$/.test(value) && Number(value) >= range[0] && Number(value) <= range[1])
  ) {
    return { message: `--${name} "${value}" isn't a whole number from ${range[0]} to ${range[1]}` }
  }
  const isSecret = option.value?.startsWith('SECRET')
  if (!isSecret && option.value !== 'TIME') return null
  const parse = await option.parser?.()
  try {
    parse?.(value, `--${name}`)
    return null
  } catch (error) {
    if (!isSecret) {
      // `5min` or `2 hours`.
      const [, count, unit] = /^(\d+) ?(s(?=ec)|m(?=in)|h(?=our|r)|d(?=ay))/.exec(value) ?? []
      const fixes = fixesWith(count === undefined ? [] : [`${count}${unit}`])
      const hint = `Use ${formatList(formsOf(option), 'or')}.`
      return { code: 'BAD_TIME', message: (error as Error).message, fixes, hint }
    }
    const [scope = ''] = /^(CU:\w+|(\S+\/)?cluster-\w+)=/.exec(value) ?? []
    const canGenerate = option.value?.includes('generate')
    return {
      code: 'LITERAL_SECRET',
      message: `--${name} doesn't accept the ${name.endsWith('password') ? 'password' : 'secret'} itself`,
      fixes: fixesWith(canGenerate ? [`${scope}prompt`, `${scope}generate`] : [`${scope}prompt`]),
      text: `Enter it at a prompt${canGenerate ? ', or have one generated' : ''}`,
      hint: `It takes ${formatList(VALUE_FORMS['SECRET'] ?? [], 'or')}. What you typed may be in your shell's history.`,
    }
  }
}
