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

/** The option that selects a cluster of the config. */
export const CLUSTER_ID = optionalOption(
  'cluster-id',
  'Which of the clusters in the configuration file; the default of interactive mode where absent',
)
/** The option that names the user to log in or to act on. */
export const USERNAME = requiredOption('username', 'Name of the user')
/** The option with that user's role. */
export const ROLE = requiredOption('role', 'Role of the user', Object.keys(ROLE_TYPES))
/** The option that replaces the password prompt. */
export const PASSWORD = optionalOption(
  'password',
  'Optional: plain text password; asked for where absent',
)
/** The option that names a signed quorum token's file. */
export const APPROVAL = optionalOption('approval', 'File with a signed quorum token')
/** The option that says where to write an unsigned token, for a quorum or for MFA. */
export const TOKEN = requiredOption(
  'token',
  'Filepath where the unsigned token file will be written',
)

/** Returns the values of `USERNAME` and `ROLE`, which the parser has checked. */
export function userOf({ username = '', role }: OptionValues) {
  return { name: username, role: role as Role }
}

/** Returns the response of a command about one user. */
export function userResponse({ username = '', role }: OptionValues) {
  return {
    username: username.toLowerCase(),
    role,
  }
}
