import { Flags, type Interfaces } from '@oclif/core'
import type { Option } from './option.js'
import { type CommandName, type OPTIONS, optionsOf } from './table.js'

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

type Item<O> = O extends { choices: readonly (infer Word)[] } ? Word : O extends { range: unknown } ? number : string

type Value<O> = O extends { value: unknown } | { choices: unknown }
  ? (O extends { multiple: true } ? readonly Item<O>[] : Item<O>) | (O extends { default: unknown } ? never : undefined)
  : boolean

/** The parsed values of the chosen flags. */
export type FlagValues<C extends Choice> = { readonly [N in NamesIn<C> & Name]: Value<Variant<Definition<N>, C>> }

/** The same for code that several commands share, which need not have all of them. */
export type SomeFlagValues<C extends Choice> = Partial<FlagValues<C>>

/** The oclif flags of a command. */
export const flagsOf = <C extends CommandName>(command: C) => {
  const flags = optionsOf(command).map((option) => [option.name, toFlag(option)])
  return Object.fromEntries(flags) as Interfaces.FlagInput<FlagValues<C>>
}

const toFlag = (option: Option) => {
  const { help, value, choices, range, multiple, per, char, env, exclusive } = option
  const common = { description: help, char, env, exclusive }
  if (value === undefined && choices === undefined) return { ...Flags.boolean(), ...common }
  return {
    ...(range === undefined ? Flags.string() : Flags.integer({ min: range[0], max: range[1] })),
    ...common,
    default: option.default,
    options: choices,
    helpValue: per === undefined || value?.startsWith(per) ? value : `[${per}=]${value}`,
    // Otherwise a repeatable flag would take the FAMILY after it for another value.
    ...(multiple && { multiple, multipleNonGreedy: true }),
  }
}
