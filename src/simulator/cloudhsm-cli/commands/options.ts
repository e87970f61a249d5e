import { ROLE_TYPES, type Role } from '../runtime/cluster-connection.js'
import type { CliOption, OptionValues } from '../runtime/command-line.js'

/** Returns an option with a value. Its placeholder is its name in capitals. */
export function optionalOption(name: string, about: string): CliOption {
  return { name, value: name.toUpperCase().replaceAll('-', '_'), about }
}

/** Returns an option that must be given. */
export function requiredOption(
  name: string,
  about: string,
  choices?: readonly string[],
): CliOption {
  return { ...optionalOption(name, about), required: true, ...(choices && { choices }) }
}

/** Returns an option that takes several words. */
export function listOption(name: string, about: string): CliOption {
  return {
    ...optionalOption(name, about),
    isList: true,
  }
}

// Several commands share these options.

export const CLUSTER_ID = optionalOption(
  'cluster-id',
  'Which of the clusters in the configuration file; the default of interactive mode where absent',
)
export const USERNAME = requiredOption('username', 'Name of the user')
export const ROLE = requiredOption('role', 'Role of the user', Object.keys(ROLE_TYPES))
export const PASSWORD = optionalOption(
  'password',
  'Optional: plain text password; asked for where absent',
)
export const APPROVAL = optionalOption('approval', 'File with a signed quorum token')
export const TOKEN = requiredOption(
  'token',
  'Filepath where the unsigned token file will be written',
)

/** The values of `USERNAME` and `ROLE`, which the parser has checked. */
export function userOf({ username = '', role }: OptionValues) {
  return { name: username, role: role as Role }
}

/** The response of a command about one user. */
export function userResponse({ username = '', role }: OptionValues) {
  return {
    username: username.toLowerCase(),
    role,
  }
}
