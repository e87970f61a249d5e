import { type ListedUser, SERVICE } from '../../hsm/protocol.js'
import { type CmuCommand, syntaxOf } from '../runtime/program.js'
import { runWithMenu } from '../runtime/prompts.js'
import type { CmuServer } from '../runtime/servers.js'
import { CMU_TEXTS, WRITE_FAILED } from '../runtime/texts.js'

// None of these commands needs a login.

const USERS_HEADER =
  '    User Id    \t\tUser Type\tUser Name\t\t\t   MofnPubKey\t LoginFailureCnt\t 2FA'

/** Shows a table of users for each server, with their IDs and failed logins. */
export const listUsersCommand: CmuCommand = {
  name: 'listUsers',
  run: async (program) => {
    for (const server of program.targets) {
      const reply = await server.send<{ users: readonly ListedUser[] }>({ op: 'list' })
      if (reply.ok) {
        const table = `${USERS_HEADER}\n${reply.users.map(formatUser).join('\n')}`
        program.print(
          `Users on server ${server.name}:\nNumber of users found:${reply.users.length}\n\n${table}\n`,
        )
      } else program.printFailure('listUser', reply)
    }
  },
}

/** Shows a server's address, state and login. Its HSM ID is under `Partition`. The state is `Connected` even after a loss. */
export const infoCommand: CmuCommand = {
  name: 'info',
  mode: 'global',
  syntax: 'server <server ID>',
  argumentCount: [2, 2],
  run: (program, [subject, id = '']) => {
    const server = program.findServer(id)
    if (subject !== 'server') return program.printError(CMU_TEXTS.usage(syntaxOf(infoCommand)))
    if (!server) return program.printError(`No server with the given id ${id}\n`)
    const status = server.checkConnection()?.status
    if (status === WRITE_FAILED) program.printError(`sending request failed: ${status.text}\n`)
    if (status) program.printError(`getServerStatus failed: ${status.text}\n`)
    const { hostname, label, port } = server.config
    const login =
      server.loggedInUser === null ? 'Not logged in' : `Logged in as '${server.loggedInUser}'`
    program.print('Id\tName\t\t\tHostname\t Port\tState\t        Partition\t LoginState\n')
    program.print(
      `${id.padEnd(5)}\t${label.padEnd(20)}\t${hostname.padEnd(15)} ${port}\tConnected   \t${server.hsmId}\t ${login}\n`,
    )
  },
}

/** Describes the hardware of each server. */
export const getHsmInfoCommand: CmuCommand = {
  name: 'getHSMInfo',
  run: async (program) => {
    program.announce('Getting HSM Info')
    await runWithMenu(program, async (server) => {
      // Any read will do: the request only shows whether the HSM responds.
      const reply = await server.send({ op: 'quorum', service: SERVICE.userManagement })
      if (reply.ok) program.print(formatHsmInfo(server))
      else program.printFailure('getHSMInfo', reply)
      return reply.ok ? null : `Getting HSM Info on node ${server.name} failed\n`
    })
  },
}

/** Returns one server's part of `getHSMInfo`. The serial number and the temperature are made up. */
function formatHsmInfo({ id, hsmId }: CmuServer): string {
  return `\t\t*** Server ${id} HSM Info ***

\tLabel                :cavium
\tModel                :NITROX-III CNN35XX-NFBE

\tSerial Number        :simulated-${hsmId}
\tHSM Flags            :0
\tFIPS state           :2 [FIPS mode with single factor authentication]

\tFirmware Major       :2
\tFirmware Minor       :03
\tTemperature          :56 C

`
}

function formatUser(user: ListedUser): string {
  return [
    `${user.id}`.padStart(10),
    '',
    user.type.padEnd(5),
    '',
    user.name.padEnd(32),
    yesNo(user.mofnPubKey).padStart(3) + `${user.failures}`.padStart(16),
    ' ',
    yesNo(user.mfa).padStart(4),
  ].join('\t')
}

function yesNo(value: boolean): string {
  return value ? 'YES' : 'NO'
}
