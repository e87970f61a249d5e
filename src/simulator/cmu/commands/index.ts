import { type CmuCommand, syntaxOf } from '../runtime/program.js'
import { CMU_TEXTS } from '../runtime/texts.js'
import {
  changePswdCommand,
  createUserCommand,
  deleteUserCommand,
  syncUserCommand,
} from './change-users.js'
import { getHsmInfoCommand, infoCommand, listUsersCommand } from './information.js'
import {
  approveTokenCommand,
  delTokenCommand,
  getMValueCommand,
  getTokenCommand,
  listTokensCommand,
} from './quorum.js'
import {
  enableE2eCommand,
  exitCommand,
  loginHsmCommand,
  logoutHsmCommand,
  quitCmuCommand,
  serverCommand,
} from './session.js'

/** Lists the commands, or shows the syntax of one. The real help says more. */
const helpCommand: CmuCommand = {
  name: 'help',
  syntax: '[command]',
  argumentCount: [0, 1],
  run: (program, [word]) => {
    const lines = word ? findCommands(word).map(syntaxOf) : SIMULATED.map(({ name }) => `  ${name}`)
    program.print(lines.length > 0 ? `${lines.join('\n')}\n` : CMU_TEXTS.invalidCommand(word ?? ''))
  },
}

const SIMULATED: readonly CmuCommand[] = [
  approveTokenCommand,
  changePswdCommand,
  createUserCommand,
  delTokenCommand,
  deleteUserCommand,
  enableE2eCommand,
  exitCommand,
  getHsmInfoCommand,
  getMValueCommand,
  getTokenCommand,
  helpCommand,
  infoCommand,
  listTokensCommand,
  listUsersCommand,
  loginHsmCommand,
  logoutHsmCommand,
  quitCmuCommand,
  serverCommand,
  syncUserCommand,
]

const NOT_SIMULATED = [
  'findAllKeys',
  'getAttribute',
  'getCert',
  'getKeyInfo',
  'listAttributes',
  'registerQuorumPubKey',
  'setAttribute',
  'setMValue',
  'shareKey',
  'syncKey',
]

const COMMANDS: readonly CmuCommand[] = [...SIMULATED, ...NOT_SIMULATED.map((name) => ({ name }))]

/** Returns the command with this name or, if there is none, all whose names start with it. */
export function findCommands(word: string): readonly CmuCommand[] {
  const exact = COMMANDS.filter(({ name }) => name === word)
  return exact.length > 0 ? exact : COMMANDS.filter(({ name }) => name.startsWith(word))
}
