import type { Command } from '@oclif/core'
import { shellWord } from '../common/text.js'
import { FAMILIES_FILE } from '../family/file/read-families.js'

/** A flag as it was typed, by its long name. A switch has no value. */
export interface TypedFlag {
  readonly name: string
  readonly value?: string
}

/** How lockstep was called, for the commands that it prints. */
export interface CommandLine {
  /** For example `rotate start`. */
  readonly command: string
  readonly family: string | null
  /** The typed flags that are safe to repeat. */
  readonly flags: readonly TypedFlag[]
  /** The flags that a command declares. */
  flagsOf(command: string): Command.Cached['flags']
}

/** By flag: the values that replace the typed ones, `true` for a switch, or `false` to drop it. */
export type FlagChanges = Readonly<Record<string, string | readonly string[] | boolean>>

/** For words outside any command. */
export const NO_LINE: CommandLine = { command: '', family: null, flags: [], flagsOf: () => ({}) }

/** It isn't known whether a person or a script runs the next command. */
const NEVER_REPEATED = ['json', 'events', 'verbose']

/** They don't carry over to another command, where `--yes` would answer a different question. */
const ONE_COMMAND = ['yes', 'dry-run', 'due', 'to', 'out', 'format']

/** These are for one run by hand, so a command that gets one of them loses its `--due`. */
const BY_HAND = ['retry', 'discard-pending', 'new-password', 'current-password', 'no-rollback']

/** The values that were typed for a flag. */
export const typedValues = (line: CommandLine, flag: string): readonly string[] =>
  line.flags.flatMap(({ name, value }) => (name === flag && value !== undefined ? [value] : []))

/** Whether a flag was typed. */
export const hasFlag = (line: CommandLine, flag: string): boolean =>
  line.flags.some(({ name }) => name === flag)

const isList = (flag: Command.Flag.Cached | undefined): boolean =>
  flag?.type === 'option' && flag.multiple === true

/** A role from `doctor --print-policy --read-only` can run these, but not with `--admin-login`. */
const READ_ONLY = ['check', 'doctor', 'clusters list']

const mayNeedOtherRole = (line: CommandLine, next: string): boolean =>
  READ_ONLY.includes(line.command) && !hasFlag(line, 'admin-login') && !READ_ONLY.includes(next)

/** A command that can be pasted, with the family and those typed flags that it accepts. */
export const formatCommand = (
  line: CommandLine,
  command: string,
  changes: FlagChanges = {},
): string => {
  const [own, accepted] = [line.flagsOf(line.command), line.flagsOf(command)]
  const dropped = mayNeedOtherRole(line, command)
    ? [...NEVER_REPEATED, 'role-name']
    : NEVER_REPEATED
  const carriesOver = ({ name }: TypedFlag): boolean => {
    if (!(name in accepted) || name in changes || dropped.includes(name)) return false
    if (name === 'due' && BY_HAND.some((flag) => changes[flag])) return false
    if (command === line.command) return true
    // `--admin` is a switch of `store get`, and takes a name elsewhere.
    if (name in own && own[name]?.type !== accepted[name]?.type) return false
    // A command that takes only one user or admin gets it from `changes`.
    return !ONE_COMMAND.includes(name) && (isList(accepted[name]) || !isList(own[name]))
  }
  const changed = Object.entries(changes).flatMap(([name, change]): TypedFlag[] => {
    if (typeof change === 'boolean') return change ? [{ name }] : []
    return [change].flat().map((value) => ({ name, value }))
  })
  const flags = [...line.flags.filter(carriesOver), ...changed].flatMap(({ name, value }) =>
    value === undefined ? [`--${name}`] : [`--${name}`, value],
  )
  const words = line.family === null ? flags : [line.family, ...flags]
  return ['lockstep', command, ...words.map(shellWord)].join(' ')
}

/** The file of families that a command reads without `--file`. */
export const defaultFile = (): string => process.env['LOCKSTEP_FILE'] || FAMILIES_FILE

/** A command to paste that reads this file of families. */
export const commandWithFile = (command: string, path: string): string => {
  const isDefault = path === defaultFile()
  return isDefault ? `lockstep ${command}` : `lockstep ${command} --file ${shellWord(path)}`
}
