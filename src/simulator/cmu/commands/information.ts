import { type ListedUser, SERVICE } from '../../hsm/protocol.js'
import { type CmuCommand, syntaxOf } from '../runtime/program.js'
import type { CmuServer } from '../runtime/servers.js'
import { ASSUMED_CMU_TEXTS } from '../runtime/texts.js'

// None of these commands needs a login.

const USERS_HEADER =
  '    User Id             User Type       User Name                          MofnPubKey    LoginFailureCnt         2FA'

/** Shows a table of users for each server, with their IDs and failed logins. */
export const listUsersCommand: CmuCommand = {
  name: 'listUsers',
  run: async (program) => {
    if (program.selectedServer && !program.settings.listUsersInServerMode)
      return program.printError(ASSUMED_CMU_TEXTS.wrongMode('listUsers', 'global'))
    for (const server of program.targets) {
      const reply = await server.send<{ users: readonly ListedUser[] }>({ op: 'list' })
      if (reply.ok) {
        const table = `${USERS_HEADER}\n${reply.users.map(formatUser).join('\n')}`
        program.print(
          `Users on server ${server.name}:\nNumber of users found:${reply.users.length}\n\n${table}\n`,
        )
      } else program.printFailure('listUsers', server, reply)
      program.print('\n')
    }
  },
}

/** Shows a server's address, state and login. Its HSM ID is under `Partition`. */
export const infoCommand: CmuCommand = {
  name: 'info',
  mode: 'global',
  syntax: 'server <server ID>',
  argumentCount: [2, 2],
  run: (program, [subject, id = '']) => {
    const server = program.findServer(id)
    if (subject !== 'server')
      return program.printError(ASSUMED_CMU_TEXTS.usage(syntaxOf(infoCommand)))
    if (!server) return program.printError(ASSUMED_CMU_TEXTS.unknownServer(id))
    const { hostname, label, port } = server.config
    const state = server.connection?.isOpen ? 'Connected' : 'Disconnected'
    const login =
      server.loggedInUser === null
        ? ASSUMED_CMU_TEXTS.notLoggedIn
        : `Logged in as '${server.loggedInUser}'`
    program.print('Id\tName\t\t\tHostname\t\tPort\tState\t\tPartition\t\tLoginState\n')
    program.print(
      `${id}\t${label}\t\t${hostname}\t\t${port}\t${state}\t${server.hsmId} \t${login}\n`,
    )
  },
}

/** Describes the hardware of each server. */
export const getHsmInfoCommand: CmuCommand = {
  name: 'getHSMInfo',
  run: async (program) => {
    program.print(`Getting HSM Info on ${program.targets.length} nodes\n`)
    for (const server of program.targets) {
      // Any read will do: the request only shows whether the HSM responds.
      const reply = await server.send({ op: 'quorum', service: SERVICE.userManagement })
      if (reply.ok) program.print(formatHsmInfo(server))
      else program.printError(ASSUMED_CMU_TEXTS.infoFailed(server.name, reply.status.text))
    }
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
    `${user.id}`.padStart(10).padEnd(25),
    user.type.padEnd(16),
    user.name.padEnd(41),
    yesNo(user.mofnPubKey).padEnd(17),
    `${user.failures}`.padEnd(17),
    yesNo(user.mfa),
  ].join('')
}

function yesNo(value: boolean): string {
  return value ? 'YES' : 'NO'
}
