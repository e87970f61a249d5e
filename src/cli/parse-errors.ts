// oclif's parse errors repeat what was typed, which may be a password. These name only what the
// command itself declares.
import type { Command, Interfaces } from '@oclif/core'
import { LockstepError } from '../common/errors.js'
import type { FlagValue, Mistake } from '../common/problems/command-line.js'
import { nearest } from '../common/text.js'

/** What an error needs to know of a flag, whether it comes from a class or from the manifest. */
interface Flag {
  readonly exclusive?: readonly string[]
  readonly dependsOn?: readonly string[]
  readonly options?: readonly string[]
  readonly helpValue?: string | string[]
  readonly min?: number
  readonly max?: number
}

type Flags = Readonly<Record<string, Flag>>

/** The fields of oclif's parse errors, whose classes it doesn't export. */
interface ParseError extends Error {
  readonly flags?: readonly string[]
  readonly parse?: {
    readonly input?: { readonly argv: readonly string[] }
    readonly output?: Interfaces.ParserOutput
  }
}

/**
 * oclif reads `--yes=false` as `--yes` and an argument `false`, which is the opposite of what it
 * says.
 * @throws {LockstepError} `USAGE`
 */
export const refuseSwitchValues = (argv: readonly string[], definition: Command.Class): void => {
  const command = definition.id.replaceAll(':', ' ')
  for (const [flag, { type }] of Object.entries({ ...definition.baseFlags, ...definition.flags })) {
    if (type === 'boolean' && argv.some((word) => word.startsWith(`--${flag}=`))) {
      throw new LockstepError({ code: 'USAGE', reason: 'switch-value', command, flag })
    }
  }
}

/** Returns an error that is safe to print for one of oclif's parser, and any other as it is. */
export const rewordParseError = (
  error: Error,
  command: Command.Class | Command.Loadable,
): Error => {
  if (error instanceof LockstepError) return error
  // oclif marks its own errors, and changes the message of one that a flag's `parse` throws.
  if (!('oclif' in error) && !error.message.startsWith('Parsing --')) return error
  return new LockstepError({ code: 'USAGE', ...mistakeOf(error, command) })
}

const mistakeOf = (error: ParseError, definition: Command.Class | Command.Loadable): Mistake => {
  const command = definition.id.replaceAll(':', ' ')
  const flags = { ...(definition as Command.Class).baseFlags, ...definition.flags } as Flags
  const [argument, { options = [] } = {}] = Object.entries(definition.args)[0] ?? []
  switch (error.constructor.name) {
    case 'NonExistentFlagsError':
      return unknownFlag(error, command, flags)
    case 'UnexpectedArgsError':
      return { reason: 'stray-argument', command, argument: argument ?? null }
    case 'RequiredArgsError':
    case 'ArgInvalidOptionError':
      return { reason: 'wrong-argument', command, argument: argument ?? '', options }
    case 'FailedFlagValidationError':
      return wrongCombination(error, command, flags)
    default:
      return wrongValue(error, command, flags)
  }
}

const unknownFlag = (error: ParseError, command: string, flags: Flags): Mistake => {
  const [word = ''] = error.flags ?? []
  const [similar = null] = nearest(word.replace(/^-+|=.*/gs, ''), Object.keys(flags))
  const typed = error.parse?.input?.argv.filter((other) => other.startsWith('-')) ?? []
  return { reason: 'unknown-flag', command, similar, place: Math.max(typed.indexOf(word), 0) + 1 }
}

const wrongCombination = ({ parse }: ParseError, command: string, flags: Flags): Mistake => {
  const { flags: values = {}, metadata } = parse?.output ?? {}
  const isGiven = (flag: string) => flag in values && !metadata?.flags[flag]?.setFromDefault
  for (const [flag, { exclusive = [], dependsOn = [] }] of Object.entries(flags)) {
    if (!isGiven(flag)) continue
    const [other, needed] = [exclusive.find(isGiven), dependsOn.find((name) => !isGiven(name))]
    if (other !== undefined) return { reason: 'exclusive-flags', command, flag, other }
    if (needed !== undefined) return { reason: 'dependent-flag', command, flag, other: needed }
  }
  return { reason: 'unparsable', command }
}

/** These errors have no fields, but their messages name the flag before anything that was typed. */
const wrongValue = ({ message }: Error, command: string, flags: Flags): Mistake => {
  const [, flag = '', rest = ''] = /^\w+ --([\w-]+)(.*)/.exec(message) ?? []
  const definition = flags[flag]
  if (definition === undefined) return { reason: 'unparsable', command }
  if (rest === ' can only be specified once') return { reason: 'repeated-flag', command, flag }
  const reason = rest.startsWith(' expects ') ? 'missing-value' : 'wrong-value'
  return { reason, command, flag, takes: flagValueOf(definition) }
}

const flagValueOf = ({ options, min, max, helpValue = 'VALUE' }: Flag): FlagValue => {
  if (min !== undefined && max !== undefined) return { min, max }
  return { oneOf: options ?? [helpValue].flat() }
}
