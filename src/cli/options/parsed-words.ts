import type { Interfaces } from '@oclif/core'
import { usageError } from '../../common/errors.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import { optionNamed } from './table.js'
import { type TypedFlag, wordsOf } from './typed-flags.js'

/**
 * The flags that oclif parsed, as words.
 * @throws {OperatorError} `LITERAL_SECRET` (exit 2), so that no secret gets into a journal or a printed command
 */
export const parsedWords = async (
  tokens: Interfaces.ParserOutput['raw'],
  definitions: Interfaces.FlagInput,
  line: Omit<CommandLine, 'flags'>,
): Promise<string[]> => {
  const flags = tokens.flatMap((token): TypedFlag[] => {
    if (token.type !== 'flag') return []
    return [
      definitions[token.flag]?.type === 'option' ? { name: token.flag, value: token.input } : { name: token.flag },
    ]
  })
  const isLiteral: boolean[] = []
  for (const flag of flags) isLiteral.push(await isLiteralSecret(flag))
  const literal = flags.find((_, index) => isLiteral[index])
  if (literal === undefined) return wordsOf(flags)

  const { name } = literal
  const safe = { ...line, flags: wordsOf(flags.filter((_, index) => !isLiteral[index])) }
  const using = (value: string) => `${formatCommand(safe, line.command)} --${name} ${value}`
  throw usageError('LITERAL_SECRET', `--${name} doesn't accept the secret itself`, [
    `${using('prompt')}   enter it at a prompt`,
    ...(name === 'new-password' ? [`${using('generate')}   or have one generated`] : []),
    'Or say where it is: env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY]',
  ])
}

const isLiteralSecret = async ({ name, value = '' }: TypedFlag): Promise<boolean> => {
  const option = optionNamed(name)
  if (!option?.value?.includes('SECRET') || option.parser === undefined) return false
  const parse = await option.parser()
  try {
    parse(value, `--${name}`)
    return false
  } catch {
    return true
  }
}
