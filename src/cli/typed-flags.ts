import type { Interfaces } from '@oclif/core'
import { isSecretHook } from '../domain/notification/notify-form.js'
import { absoluteValue } from './absolute-paths.js'
import { PLAN_OPTIONS, RESUME_OPTIONS, ROLLBACK_OPTIONS, START_OPTIONS, STATUS_OPTIONS } from './options/commands.js'
import { ALL_OPTIONS, optionNamed } from './options/table.js'

/** A flag as it was typed, by its long name. A switch has no value. */
export interface TypedFlag {
  readonly name: string
  readonly value?: string
}

/** Options and groups. */
const ACCEPTED: Readonly<Record<string, readonly string[]>> = {
  'rotate start': START_OPTIONS,
  'rotate plan': PLAN_OPTIONS,
  'rotate resume': RESUME_OPTIONS,
  'rotate rollback': ROLLBACK_OPTIONS,
  'rotate status': STATUS_OPTIONS,
  report: STATUS_OPTIONS,
  'store get': ['STORE', 'AWS', 'file'],
}

/** In a later run these would replace the pending password, pause again or risk another failed login. */
const FOR_ONE_RUN = ['new-password', 'dry-run', 'pause-before', 'retry-admin']

/**
 * Flags as the words of a command line, without a webhook whose address is a secret.
 * @param folder makes paths absolute
 */
export const wordsOf = (flags: readonly TypedFlag[], folder?: string): string[] =>
  flags.flatMap(({ name, value }) => {
    if (value === undefined) return [`--${name}`]
    if (isSecretHook(value)) return []
    return [`--${name}`, folder === undefined ? value : absoluteValue(name, value, folder)]
  })

/** The inverse of `wordsOf`. */
export const flagsIn = (words: readonly string[]): TypedFlag[] => {
  const flags: TypedFlag[] = []
  for (let index = 0; index < words.length; index += 1) {
    const name = words[index]?.slice(2) ?? ''
    const option = optionNamed(name)
    flags.push(option?.value || option?.choices ? { name, value: words[++index] ?? '' } : { name })
  }
  return flags
}

/** The words of an earlier command that this command should repeat. */
export const flagsFor = (command: string, words: readonly string[]): string[] => {
  const accepted = ACCEPTED[command] ?? []
  const names = ALL_OPTIONS.filter(({ name, group }) => accepted.includes(name) || accepted.includes(group))
    .map(({ name }) => name)
    .filter((name) => command === 'rotate start' || !FOR_ONE_RUN.includes(name))
  return wordsOf(flagsIn(words).filter(({ name }) => names.includes(name) || name === 'json'))
}

/**
 * The flags that oclif parsed, as words.
 * @throws {OperatorError} `LITERAL_SECRET` (exit 2), so that no secret gets into a journal or a printed command
 */
export const typedWords = (tokens: Interfaces.ParserOutput['raw'], flags: Interfaces.FlagInput = {}): string[] =>
  wordsOf(
    tokens.flatMap((token): TypedFlag[] => {
      if (token.type !== 'flag') return []
      const { flag: name, input: value } = token
      if (flags[name]?.type !== 'option') return [{ name }]
      const option = optionNamed(name)
      if (option?.value?.includes('SECRET') && typeof option.key === 'function') option.key(value, `--${name}`)
      return [{ name, value }]
    }),
  )
