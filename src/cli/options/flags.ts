import { Flags, type Interfaces } from '@oclif/core'
import { ALL_OPTIONS, type OPTIONS } from './table.js'

type Table = typeof OPTIONS
type Group = keyof Table
type Name = { [G in Group]: keyof Table[G] }[Group]
type NamesIn<Choice> = Choice extends Group ? keyof Table[Choice] : Choice
type Definition<N extends Name> = Extract<Table[Group], Record<N, unknown>>[N]

type Item<O> = O extends { choices: readonly (infer Choice)[] }
  ? Choice
  : O extends { range: unknown }
    ? number
    : string
type Value<O> = O extends { value: unknown } | { choices: unknown }
  ? (O extends { multiple: true } ? readonly Item<O>[] : Item<O>) | (O extends { default: unknown } ? never : undefined)
  : boolean

/** The parsed values of these options and groups. */
export type FlagValues<Choice extends Group | Name> = { readonly [N in NamesIn<Choice> & Name]: Value<Definition<N>> }

/** The same for code that several commands share, which need not have all of them. */
export type SomeFlagValues<Choice extends Group | Name> = Partial<FlagValues<Choice>>

/** The oclif flags of a command, from names of options and of whole groups. */
export const flagsOf = <const Choice extends Group | Name>(...chosen: Choice[]) => {
  const options = ALL_OPTIONS.filter(({ name, group }) => chosen.some((choice) => choice === name || choice === group))
  return Object.fromEntries(options.map((option) => [option.name, toFlag(option)])) as Interfaces.FlagInput<
    FlagValues<Choice>
  >
}

/** Like `flagsOf`, for a command that takes only one value of options that are usually repeatable. */
export const singleFlagsOf = <const N extends Name>(...chosen: N[]) => {
  const options = ALL_OPTIONS.filter(({ name }) => chosen.some((choice) => choice === name))
  const flags = options.map(({ multiple: _multiple, per: _per, ...option }) => [option.name, toFlag(option)])
  return Object.fromEntries(flags) as Interfaces.FlagInput<Record<N, string | undefined>>
}

const toFlag = (option: (typeof ALL_OPTIONS)[number]) => {
  const { help, group, value, choices, range, multiple, per, char, env, exclusive, dependsOn } = option
  const common = { description: help, helpGroup: group, char, env, exclusive, dependsOn }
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
