import { CommandFailedError } from '../runtime/errors.js'
import type { CliCommand } from '../runtime/program.js'
import { ASSUMED_CLI_TEXTS } from '../runtime/texts.js'
import { userChangePasswordCommand, userCreateCommand, userDeleteCommand } from './change-users.js'
import { generateAesCommand, generateEcPairCommand } from './generate-key.js'
import {
  keyDeleteCommand,
  keyListCommand,
  keyReplicateCommand,
  keyShareCommand,
  keyUnshareCommand,
} from './keys.js'
import { userListCommand, userReplicateCommand } from './list-and-replicate.js'
import { CLUSTER_ID } from './options.js'
import {
  listQuorumValuesCommand,
  tokenDeleteCommand,
  tokenGenerateCommand,
  tokenListCommand,
} from './quorum.js'
import {
  hsmInfoCommand,
  loginCommand,
  logoutCommand,
  mfaLoginCommand,
  quitCliCommand,
} from './session.js'

const COMMANDS: readonly CliCommand[] = [
  loginCommand,
  mfaLoginCommand,
  logoutCommand,
  userListCommand,
  userCreateCommand,
  userChangePasswordCommand,
  userDeleteCommand,
  userReplicateCommand,
  notSimulated('user change-mfa'),
  notSimulated('user change-quorum'),
  hsmInfoCommand,
  notSimulated('cluster activate'),
  notSimulated('cluster mtls'),
  listQuorumValuesCommand,
  tokenGenerateCommand,
  tokenListCommand,
  tokenDeleteCommand,
  notSimulated('quorum token-sign list-timeouts'),
  notSimulated('quorum token-sign set-quorum-value'),
  notSimulated('quorum token-sign set-timeout'),
  keyReplicateCommand,
  keyListCommand,
  keyShareCommand,
  keyUnshareCommand,
  keyDeleteCommand,
  generateAesCommand,
  generateEcPairCommand,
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
    run: () => Promise.reject(new CommandFailedError(ASSUMED_CLI_TEXTS.notSimulated)),
  }
}
