import type { Interfaces } from '@oclif/core'
import { usageError } from '../domain/errors.js'
import { type CommandLine, formatCommand } from './advice/command-line.js'
import { isSecretHook } from '../domain/notification/notify-form.js'
import { absoluteValue } from './absolute-paths.js'
import { optionNamed } from './options/table.js'

/** A flag as it was typed, by its long name. A switch has no value. */
export interface TypedFlag {
  readonly name: string
  readonly value?: string
}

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

/**
 * The flags that oclif parsed, as words.
 * @throws {OperatorError} `LITERAL_SECRET` (exit 2), so that no secret gets into a journal or a printed command
 */
export const typedWords = (
  tokens: Interfaces.ParserOutput['raw'],
  definitions: Interfaces.FlagInput,
  line: Omit<CommandLine, 'flags'>,
): string[] => {
  const flags = tokens.flatMap((token): TypedFlag[] => {
    if (token.type !== 'flag') return []
    return [definitions[token.flag]?.type === 'option' ? { name: token.flag, value: token.input } : { name: token.flag }]
  })
  const [literal] = flags.filter(isLiteralSecret)
  if (literal === undefined) return wordsOf(flags)

  const { name } = literal
  const safe = { ...line, flags: wordsOf(flags.filter((flag) => !isLiteralSecret(flag))) }
  const using = (value: string) => `${formatCommand(safe, line.command)} --${name} ${value}`
  throw usageError('LITERAL_SECRET', `--${name} doesn't accept the secret itself`, [
    `${using('prompt')}   enter it at a prompt`,
    ...(name === 'new-password' ? [`${using('generate')}   or have one generated`] : []),
    'Or say where it is: env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY]',
  ])
}

const isLiteralSecret = ({ name, value = '' }: TypedFlag): boolean => {
  const option = optionNamed(name)
  if (!option?.value?.includes('SECRET') || typeof option.key !== 'function') return false
  try {
    option.key(value, `--${name}`)
    return false
  } catch {
    return true
  }
}
