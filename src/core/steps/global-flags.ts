// The flags that say which settings and which AWS identity a run uses. A command that lacked one of
// them could act on another family or in another account. So every command that reads lockstep.yaml
// accepts them, every command that lockstep prints repeats them, and hooks get them as variables.
// All of that follows from the one table below.

interface GlobalFlag {
  /** The flag's line in the help. */
  readonly summary: string
  /** What the help calls its value. */
  readonly helpValue: string
  /** The form that a value must have, and how an error describes that form. */
  readonly form?: { readonly pattern: RegExp; readonly description: string }
}

/** The definition of each global flag, by its name. */
export const GLOBAL_FLAGS = {
  file: {
    summary: 'Read this file instead of lockstep.yaml',
    helpValue: 'FILE',
  },
  profile: {
    summary: 'Sign in with this AWS profile, whatever lockstep.yaml says',
    helpValue: 'NAME',
  },
  'role-name': {
    summary: 'Assume the role of this name in the account of each role-arn',
    helpValue: 'NAME',
    form: { pattern: /^[\w+=,.@-]{1,64}$/, description: "a role's name, such as lockstep-rotate" },
  },
} as const satisfies Record<string, GlobalFlag>

/** A global flag's name, without the leading hyphens. */
export type GlobalFlagName = keyof typeof GLOBAL_FLAGS

/** The values that one run has for `GLOBAL_FLAGS`. A flag that wasn't given is undefined. */
export type GlobalFlags = Readonly<Record<GlobalFlagName, string | undefined>>

/** Builds an object that has a value for each of `GLOBAL_FLAGS`. */
export function mapGlobalFlags<Value>(
  toValue: (name: GlobalFlagName, flag: GlobalFlag) => Value,
): Record<GlobalFlagName, Value> {
  const names = Object.keys(GLOBAL_FLAGS) as GlobalFlagName[]
  const entries = names.map((name) => [name, toValue(name, GLOBAL_FLAGS[name])])
  return Object.fromEntries(entries)
}

/** The values of a run that was given none of the flags, or hasn't parsed them. */
export const NO_GLOBAL_FLAGS: GlobalFlags = mapGlobalFlags(() => undefined)

/**
 * Returns the environment variable in which a hook gets a flag, such as `LOCKSTEP_ROLE_NAME`. It's
 * also that flag's default.
 */
export function envVariableOf(name: GlobalFlagName): string {
  return `LOCKSTEP_${name.toUpperCase().replaceAll('-', '_')}`
}

/**
 * Returns the environment variables in which a hook gets these values. A missing value unsets its
 * variable.
 */
export function toEnvVariables(values: GlobalFlags): NodeJS.ProcessEnv {
  const pairs = mapGlobalFlags((name) => [envVariableOf(name), values[name]])
  return Object.fromEntries(Object.values(pairs))
}
