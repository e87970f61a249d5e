import { CommandFailed } from '../runtime/errors.js'
import type { CliCommand } from '../runtime/program.js'
import { ASSUMED_CLI_TEXTS } from '../runtime/texts.js'
import { userChangePasswordCommand, userCreateCommand, userDeleteCommand } from './change-users.js'
import { generateAes, generateEcPair } from './generate-key.js'
import { deleteKey, keyListCommand, replicateKey, shareKey, unshareKey } from './keys.js'
import { replicateUser, userListCommand } from './list-and-replicate.js'
import { CLUSTER_ID } from './options.js'
import { generateToken, listQuorumValues, tokenDeleteCommand, tokenListCommand } from './quorum.js'
import { hsmInfo, loginCommand, loginWithMfa, logoutCommand, quitCliCommand } from './session.js'

const COMMANDS: readonly CliCommand[] = [
  loginCommand,
  loginWithMfa,
  logoutCommand,
  userListCommand,
  userCreateCommand,
  userChangePasswordCommand,
  userDeleteCommand,
  replicateUser,
  notSimulated('user change-mfa'),
  notSimulated('user change-quorum'),
  hsmInfo,
  notSimulated('cluster activate'),
  notSimulated('cluster mtls'),
  listQuorumValues,
  generateToken,
  tokenListCommand,
  tokenDeleteCommand,
  notSimulated('quorum token-sign list-timeouts'),
  notSimulated('quorum token-sign set-quorum-value'),
  notSimulated('quorum token-sign set-timeout'),
  replicateKey,
  keyListCommand,
  shareKey,
  unshareKey,
  deleteKey,
  generateAes,
  generateEcPair,
  notSimulated('key generate-asymmetric-pair rsa'),
  notSimulated('crypto'),
]

/** Selects interactive mode. Its `run` is never called. */
export const INTERACTIVE = {
  ...notSimulated('interactive'),
  about: 'Start in interactive mode',
  options: [CLUSTER_ID],
}

/** The commands that can be the program's arguments. */
export const SHELL_COMMANDS: readonly CliCommand[] = [INTERACTIVE, ...COMMANDS]

/** The commands that can be typed at its prompt. */
export const INTERACTIVE_COMMANDS: readonly CliCommand[] = [...COMMANDS, quitCliCommand]

function notSimulated(name: string): CliCommand {
  return {
    name,
    about: 'Not available in the simulator',
    options: [],
    run: () => Promise.reject(new CommandFailed(ASSUMED_CLI_TEXTS.notSimulated)),
  }
}
