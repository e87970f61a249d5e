// Lets global flags stand before or inside a command's name, as they may in `aws` and `kubectl`.
// oclif itself accepts flags only after the name.

import type { Config } from '@oclif/core'
import { LockstepError } from '../core/errors/errors.js'
import { GLOBAL_FLAGS } from '../core/steps/global-flags.js'
import { missingCommandError } from './views/errors.js'

const FLAGS_WITH_VALUE = [...Object.keys(GLOBAL_FLAGS), 'transcript'].map((name) => `--${name}`)
const FLAGS_WITHOUT_VALUE = ['--json', '--verbose']

/** The early flags that a command lacks but ignores, so that it can be pasted under an alias. */
const IGNORED_FLAGS: Readonly<Record<string, readonly string[]>> = {
  approve: ['--file', '--profile'],
  'clusters:list': ['--file'],
}

/** A flag's name, such as `--file`, and the one or two words in which it was typed. */
interface TypedFlag {
  readonly name: string
  readonly words: readonly string[]
}

/**
 * Returns the command line with its early global flags moved behind the command's name. If such a
 * flag also comes after the name, only the later values remain, so that a printed step works under
 * an alias. The help, the version and `autocomplete` get none of the early flags.
 * @throws {LockstepError} `USAGE` if no word follows those flags, as in `--profile status`, or if
 *   they have two profiles
 */
export function moveEarlyFlags(argv: readonly string[], config: Config): string[] {
  const rest = [...argv]
  const earlyFlags = takeGlobalFlags(rest)
  const commandName = rest.splice(0, 1)
  if (config.commandIDs.some((id) => id.startsWith(`${commandName[0]}:`))) {
    earlyFlags.push(...takeGlobalFlags(rest))
    commandName.push(...rest.splice(0, 1))
  }

  const command = config.findCommand(commandName.join(':'))
  if (command?.pluginName !== config.name) return [...commandName, ...rest]
  const dropped = [...rest.map(flagNameOf), ...(IGNORED_FLAGS[command.id] ?? [])]
  const moved = earlyFlags.filter(({ name }) => !dropped.includes(name))
  // `aws` would use the last one, while some of our commands would search both accounts.
  if (moved.filter(({ name }) => name === '--profile').length > 1)
    throw new LockstepError(
      'USAGE',
      '--profile comes twice before the command',
      'Put your own --profile after the command, where it replaces that of an alias.',
    )
  return [...commandName, ...moved.flatMap(({ words }) => words), ...rest]
}

/**
 * Removes the global flags from the start of `words`, and returns them. It stops at any other flag,
 * since only that flag's command knows whether the next word is its value.
 */
function takeGlobalFlags(words: string[]): TypedFlag[] {
  const [word = ''] = words
  const name = flagNameOf(word)
  if (!FLAGS_WITH_VALUE.includes(name) && !FLAGS_WITHOUT_VALUE.includes(word)) return []
  const flag = { name, words: words.splice(0, FLAGS_WITH_VALUE.includes(word) ? 2 : 1) }
  if (words.length === 0) throw missingCommandError()
  return [flag, ...takeGlobalFlags(words)]
}

/** Returns a word without the value that `=` may join to it. */
function flagNameOf(word: string): string {
  return word.replace(/=.*/s, '')
}
