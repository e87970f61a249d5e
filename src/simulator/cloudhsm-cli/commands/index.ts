import { CommandFailed } from '../errors.js'
import type { Command } from '../program.js'
import { ASSUMED } from '../texts.js'
import { changePassword, createUser, deleteUser } from './change-users.js'
import { generateAes, generateEcPair } from './generate-key.js'
import { deleteKey, listKeys, replicateKey, shareKey, unshareKey } from './keys.js'
import { listUsers, replicateUser } from './list-and-replicate.js'
import { CLUSTER_ID } from './options.js'
import { deleteTokens, generateToken, listQuorumValues, listTokens } from './quorum.js'
import { hsmInfo, login, loginWithMfa, logout, quit } from './session.js'

const COMMANDS: readonly Command[] = [
  login,
  loginWithMfa,
  logout,
  listUsers,
  createUser,
  changePassword,
  deleteUser,
  replicateUser,
  notSimulated('user change-mfa'),
  notSimulated('user change-quorum'),
  hsmInfo,
  notSimulated('cluster activate'),
  notSimulated('cluster mtls'),
  listQuorumValues,
  generateToken,
  listTokens,
  deleteTokens,
  notSimulated('quorum token-sign list-timeouts'),
  notSimulated('quorum token-sign set-quorum-value'),
  notSimulated('quorum token-sign set-timeout'),
  replicateKey,
  listKeys,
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
export const SHELL_COMMANDS: readonly Command[] = [INTERACTIVE, ...COMMANDS]

/** The commands that can be typed at its prompt. */
export const INTERACTIVE_COMMANDS: readonly Command[] = [...COMMANDS, quit]

function notSimulated(name: string): Command {
  return {
    name,
    about: 'Not available in the simulator',
    options: [],
    run: () => Promise.reject(new CommandFailed(ASSUMED.notSimulated)),
  }
}
