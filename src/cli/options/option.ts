/** Throws an `OperatorError` if the text is no value of the flag. */
export type Parser = (text: string, flag: string) => unknown

/** The groups of `--help GROUP`. `main` is what `--help` shows first. */
type HelpGroup = 'main' | 'pace' | 'failures' | 'approvals' | 'hooks' | 'client' | 'output'

/** One flag in the table. With neither `value` nor `choices` it's a switch. */
export interface Option {
  readonly commands: readonly string[]
  readonly group: HelpGroup
  readonly help: string
  /** How help shows the value. A trailing `FILE` marks a path. */
  readonly value?: string
  readonly choices?: readonly string[]
  /** Makes the value an integer. */
  readonly range?: readonly [min: number, max: number]
  readonly default?: string | number
  /** For the error that says the flag is missing. Without one, it's `prompt`. */
  readonly example?: string
  readonly multiple?: boolean
  /**
   * A value with `CLUSTER=` or `USER=` before it overrides the family's value for that one only.
   */
  readonly per?: 'CLUSTER' | 'USER'
  readonly char?: 'y'
  readonly env?: string
  /** Flags that can't be used with this one. */
  readonly exclusive?: readonly string[]
  /** Makes it a key of `lockstep.yaml`. Consent for one run is never a key. */
  readonly key?: boolean
  /** Loads what validates the value in `lockstep.yaml`. */
  readonly parser?: () => Promise<Parser>
  /** What differs in some commands. */
  readonly variants?: Readonly<Record<string, Partial<Option>>>
}

export type NamedOption = Option & { readonly name: string }

type Flag = Partial<Option> & Pick<Option, 'help'>

/** Flags that share their commands and group, unless a flag has its own. */
export const section = <
  const Commands extends readonly string[],
  const Flags extends Record<string, Flag>,
>(
  commands: Commands,
  group: HelpGroup,
  flags: Flags,
) =>
  Object.fromEntries(
    Object.entries(flags).map(([name, flag]) => [name, { commands, group, ...flag }]),
  ) as unknown as {
    readonly [Name in keyof Flags]: Omit<
      { commands: Commands; group: HelpGroup },
      keyof Flags[Name]
    > &
      Flags[Name]
  }

/**
 * Names parsers without loading their module, so that a command loads only the code of its own
 * flags.
 */
export const parsersIn =
  <Module>(load: () => Promise<Module>) =>
  (name: keyof Module) =>
  async () =>
    (await load())[name] as Parser
