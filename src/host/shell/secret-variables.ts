/** `env:NAME` alone, or after `--flag=`, `USER=`, `CLUSTER=` or `webhook:`. */
const ENV_FORM =
  /^(?:--[a-z][a-z-]*=)?(?:(?:CU|CO|PCO|PRECO|AU|crypto-user|admin):\w+=|(?:(?:[^:/=]+:)?[^:/=]+\/)?[\w-]{11,}=|webhook:)?env:([A-Za-z_][A-Za-z0-9_]*)$/

/**
 * The variables that secrets come from: those that these arguments name, and those that always have
 * one.
 */
export const secretVariables = (words: readonly string[]): readonly string[] => [
  'LOCKSTEP_STORE_PASSPHRASE',
  // AWS's utility and libraries log in with these. An application that a hook starts would try an
  // outdated password.
  ...Object.keys(process.env).filter((name) => name.endsWith('CLOUDHSM_PIN')),
  ...words.flatMap((word) => ENV_FORM.exec(word)?.[1] ?? []),
]

const taken = new Map<string, string>()

/**
 * Removes those variables from the environment and keeps their values. So no child process inherits
 * them, even if a library starts it, and Node's diagnostic reports don't list them.
 */
export const takeSecretVariables = (argv: readonly string[]): void => {
  taken.clear()
  takeMoreSecretVariables(argv)
}

/** The same for values that are read later, from lockstep.yaml. */
export const takeMoreSecretVariables = (words: readonly string[]): void => {
  for (const name of secretVariables(words)) {
    const value = process.env[name]
    if (value === undefined) continue
    taken.set(name, value)
    delete process.env[name]
  }
}

/** The value of a variable, even if it was removed from the environment. */
export const secretVariable = (name: string): string | undefined =>
  taken.get(name) ?? process.env[name]
