import type { CmuCommand } from '../runtime/program.js'
import { askMfa, readOrAskPassword } from '../runtime/prompts.js'
import { CMU_TEXTS } from '../runtime/texts.js'

/** Logs in to each server. A refusal opens no menu, and the next server is tried. */
export const loginHsmCommand: CmuCommand = {
  name: 'loginHSM',
  syntax: '<user-type> <user-name> <password | -hpswd> [-2fa </path/to/authdata>]',
  argumentCount: [3, 5],
  omitsBlankLines: true,
  run: async (program, args) => {
    const [type = '', name = '', argument = ''] = args
    const password = await readOrAskPassword(program, argument, CMU_TEXTS.enterPassword)
    if (password === null) return
    const signatures = await askMfa(program, args)
    if (signatures === null) return
    for (const server of program.targets) {
      const signature = signatures.get(server)
      const reply = await server.send({ op: 'login', type, name, password, signature })
      if (reply.ok) server.loggedInUser = `${name}(${type})`
      program.printResult('loginHSM', server, reply)
    }
  },
}

/** Logs out of each server, which deletes that login's tokens. */
export const logoutHsmCommand: CmuCommand = {
  name: 'logoutHSM',
  run: async (program) => {
    for (const server of program.targets) {
      server.loggedInUser = null
      program.printResult('logoutHSM', server, await server.send({ op: 'logout' }))
    }
  },
}

/** Ends limited commands mode if it can. It's harmless otherwise. */
export const enableE2eCommand: CmuCommand = {
  name: 'enable_e2e',
  run: async (program) => {
    for (const server of program.targets) {
      const reply = await server.send<{ limited: boolean }>({ op: 'e2e' })
      server.isLimited =
        !reply.ok || reply.limited || server.isOwnerCertificateMissing(program.settings)
      if (server.isLimited)
        program.printError(CMU_TEXTS.e2eHandshakeFailed + CMU_TEXTS.e2eFailed(server.name))
      else program.print(CMU_TEXTS.e2eEnabled(server.name))
    }
  },
}

/** Enters server mode, in which commands reach only one HSM. */
export const serverCommand: CmuCommand = {
  name: 'server',
  mode: 'global',
  syntax: '<server ID>',
  argumentCount: [1, 1],
  run: (program, [id = '']) => {
    const server = program.findServer(id)
    if (!server) return program.printError('Server id is invalid\n')
    program.selectedServer = server
    program.print("Server is in 'E2E' mode...\n")
  },
}

/** Returns to global mode. */
export const exitCommand: CmuCommand = {
  name: 'exit',
  mode: 'server',
  run: (program) => {
    program.selectedServer = null
  },
}

/** Ends the utility. */
export const quitCmuCommand: CmuCommand = {
  name: 'quit',
  mode: 'global',
  run: (program) => {
    program.hasQuit = true
  },
}
