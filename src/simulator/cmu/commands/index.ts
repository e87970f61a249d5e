import { type Command, syntaxOf } from '../program.js'
import { ASSUMED } from '../texts.js'
import { changePassword, createUser, deleteUser, syncUser } from './change-users.js'
import { getHsmInfo, info, listUsers } from './information.js'
import { approveToken, deleteToken, getMValue, getToken, listTokens } from './quorum.js'
import { enableE2e, enterServer, exitServer, login, logout, quit } from './session.js'

/** The real text isn't known. */
const help: Command = {
  name: 'help',
  syntax: '[command]',
  argumentCount: [0, 1],
  run: (program, [word]) => {
    const lines = word ? findCommands(word).map(syntaxOf) : SIMULATED.map(({ name }) => `  ${name}`)
    program.print(lines.length > 0 ? `${lines.join('\n')}\n` : ASSUMED.unknownCommand(word ?? ''))
  },
}

const SIMULATED: readonly Command[] = [
  approveToken,
  changePassword,
  createUser,
  deleteToken,
  deleteUser,
  enableE2e,
  exitServer,
  getHsmInfo,
  getMValue,
  getToken,
  help,
  info,
  listTokens,
  listUsers,
  login,
  logout,
  quit,
  enterServer,
  syncUser,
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

const COMMANDS: readonly Command[] = [...SIMULATED, ...NOT_SIMULATED.map((name) => ({ name }))]

/** The command with this name, or all that start with it. */
export function findCommands(word: string): readonly Command[] {
  const exact = COMMANDS.filter(({ name }) => name === word)
  return exact.length > 0 ? exact : COMMANDS.filter(({ name }) => name.startsWith(word))
}
