import { secretVariables } from './secret-variables.js'

/**
 * The environment of an operator's command: ours, less the variables that passwords come from.
 * @param argv the command line, which names those variables
 */
export const childEnvironment = (
  env: Readonly<Record<string, string | undefined>>,
  argv: readonly string[] = process.argv,
): Record<string, string> => {
  const withheld = secretVariables(argv)
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) =>
      value === undefined || withheld.includes(name) ? [] : [[name, value]],
    ),
  )
}
