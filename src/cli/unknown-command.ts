import { type OperatorError, usageError } from '../common/errors.js'
import { nearest } from '../common/text.js'

/**
 * The error for a command line that names no command.
 * @param words the command line up to its first flag
 * @param ids all commands, as `rotate:start`
 */
export const unknownCommand = (words: readonly string[], ids: readonly string[]): OperatorError => {
  const names = ids.map((id) => id.replaceAll(':', ' '))
  const meant = nearest(words.slice(0, 2).join(' '), names, 1).map((name) => `did you mean lockstep ${name}?`)
  return usageError('USAGE', `there is no command "${words.join(' ')}"`, [...meant, 'lockstep --help'])
}
