import { Flags, type Interfaces } from '@oclif/core'
import { usageError } from '../../common/errors.js'
import { formatList } from '../../common/text.js'
import type { NamedOption } from './option.js'
import { type CommandName, type OPTIONS, optionNamed, optionsOf } from './table.js'

type Table = typeof OPTIONS
type Section = keyof Table
type Name = { [S in Section]: keyof Table[S] }[Section]
type Definition<N extends Name> = Extract<Table[Section], Record<N, unknown>>[N]

/** A command, a section of the table, or one flag. */
type Choice = CommandName | Section | Name

type NamesIn<C> = C extends Section
  ? keyof Table[C]
  : C extends CommandName
    ? {
        [N in Name]: Definition<N> extends { commands: readonly (infer Taker)[] }
          ? C extends Taker
            ? N
            : never
          : never
      }[Name]
    : C

type Variant<O, C> = O extends { variants: infer Variants }
  ? [C] extends [keyof Variants]
    ? Omit<O, keyof Variants[C]> & Variants[C]
    : O
  : O

type Item<O> = O extends { choices: readonly (infer Word)[] }
  ? Word
  : O extends { range: unknown }
    ? number
    : string

type Value<O> = O extends { value: unknown } | { choices: unknown }
  ?
      | (O extends { multiple: true } ? readonly Item<O>[] : Item<O>)
      | (O extends { default: unknown } ? never : undefined)
  : boolean

/** The parsed values of the chosen flags. */
export type FlagValues<C extends Choice> = {
  readonly [N in NamesIn<C> & Name]: Value<Variant<Definition<N>, C>>
}

/** The same for code that several commands share, which need not have all of them. */
export type SomeFlagValues<C extends Choice> = Partial<FlagValues<C>>

/** The oclif flags of a command. */
export const flagsOf = <C extends CommandName>(command: C) => {
  const flags = optionsOf(command).map((option) => [option.name, toFlag(option)])
  return Object.fromEntries(flags) as Interfaces.FlagInput<FlagValues<C>>
}

const toFlag = (option: NamedOption) => {
  const { help, group, value, choices, range, multiple, per, char, env, exclusive } = option
  const helpGroup = group === 'main' ? undefined : group
  const common = { summary: help, helpGroup, char, env, exclusive }
  if (value === undefined && choices === undefined) return { ...Flags.boolean(), ...common }
  return {
    ...(range === undefined ? Flags.string() : Flags.integer({ min: range[0], max: range[1] })),
    ...common,
    default: option.default,
    options: choices,
    helpValue: multiple && per && !value?.startsWith(per) ? `[${per}=]${value}` : value,
    ...((value?.includes('SECRET') || value === 'TIME') && { parse: checkerOf(option) }),
    // Otherwise a repeatable flag would take the FAMILY after it for another value.
    ...(multiple && { multiple, multipleNonGreedy: true }),
  }
}

/** Refuses a password before another error can print it as a part of the typed command. */
const checkerOf =
  ({ name, parser }: NamedOption) =>
  async (text: string) => {
    const parse = await parser?.()
    parse?.(text, `--${name}`)
    return text
  }

/**
 * Names all missing flags at once, and the command with their examples from the table.
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export function requireFlags<Flags extends object, Name extends keyof Flags & string>(
  flags: Flags,
  ...names: readonly Name[]
): asserts flags is Flags & { readonly [N in Name]-?: NonNullable<Flags[N]> } {
  const missing: readonly string[] = names.filter((name) => flags[name] === undefined)
  if (missing.length === 0) return
  const isOne = missing.length === 1
  const examples = Object.fromEntries(
    missing.map((name) => [name, optionNamed(name)?.example ?? 'prompt']),
  )
  const message = `${formatList(missing.map((name) => `--${name}`))} ${isOne ? 'is' : 'are'} missing`
  const add = `${isOne ? 'it' : 'them'}, for example`
  const next = missing.includes('source')
    ? [
        { text: 'Name a family. To see them', command: 'lockstep families list' },
        { text: `Or add ${add}`, flags: examples },
      ]
    : [{ text: `Add ${add}`, flags: examples }]
  throw usageError('FLAG_MISSING', message, next)
}

/**
 * For a flag that has values for other clusters or users.
 * @param scope the cluster or user that needs one
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export const requireValueFor = <T>(value: T | undefined, name: string, scope: string): T => {
  if (value !== undefined) return value
  const next = [`Add it, for example --${name} ${scope}=${optionNamed(name)?.example}.`]
  throw usageError('FLAG_MISSING', `--${name} for ${scope} is missing`, next)
}
