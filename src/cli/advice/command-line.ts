import type { FlagChanges } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import { optionsOf } from '../options/table.js'
import { flagsIn, type TypedFlag, wordsOf } from '../options/typed-flags.js'

/** How lockstep was called. */
export interface CommandLine {
  /** For example `rotate start`. */
  readonly command: string
  readonly family: string | null
  /** The flags that were typed, as `wordsOf` writes them. */
  readonly flags: readonly string[]
}

/** It isn't known whether a person or a script runs the next command. */
const NEVER_REPEATED = ['json', 'events', 'verbose']

/** They don't carry over to another command, where `--yes` would answer a different question. */
const ONE_COMMAND = ['yes', 'dry-run', 'due', 'to', 'out', 'format']

/** These are for one run by hand, so a command that gets one of them loses its `--due`. */
const BY_HAND = ['retry', 'discard-pending', 'new-password', 'current-password', 'no-rollback']

/** The values that were typed for a flag. */
export const typedValues = (line: CommandLine, flag: string): readonly string[] =>
  flagsIn(line.flags).flatMap(({ name, value }) =>
    name === flag && value !== undefined ? [value] : [],
  )

/** Whether a command has a flag. */
export const takesFlag = (command: string, flag: string): boolean =>
  optionsOf(command).some(({ name }) => name === flag)

/** A command that can be pasted, with the family and those typed flags that it accepts. */
export const formatCommand = (
  line: CommandLine,
  command: string,
  changes: FlagChanges = {},
): string => {
  const carriesOver = ({ name }: TypedFlag): boolean => {
    const option = optionsOf(command).find((option) => option.name === name)
    if (option === undefined || name in changes || NEVER_REPEATED.includes(name)) return false
    if (name === 'due' && BY_HAND.some((flag) => changes[flag])) return false
    // Another command that takes only one user or admin gets it from `changes`.
    return command === line.command || (option.multiple !== false && !ONE_COMMAND.includes(name))
  }
  const repeated = flagsIn(line.flags).filter(carriesOver)
  const changed = Object.entries(changes).flatMap(([name, change]): TypedFlag[] => {
    if (typeof change === 'boolean') return change ? [{ name }] : []
    return [change].flat().map((value) => ({ name, value }))
  })
  const words = [
    ...(line.family === null ? [] : [line.family]),
    ...wordsOf([...repeated, ...changed]),
  ]
  return ['lockstep', command, ...words.map(shellWord)].join(' ')
}
