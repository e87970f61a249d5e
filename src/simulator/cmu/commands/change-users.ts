import { type HsmReply, refused, STATUS } from '../../hsm/status.js'
import type { CmuCommand, SimulatedCmu } from '../runtime/program.js'
import { chooseFromMenu, confirmAfterCaution, readNewPassword } from '../runtime/prompts.js'
import type { CmuServer } from '../runtime/servers.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS } from '../runtime/texts.js'

const ABORT_MENU = [CMU_TEXTS.retryIgnoreAbort, 'RIA'] as const
const ROLLBACK_MENU = [CMU_TEXTS.retryRollBackIgnore, 'RBI'] as const

/** Changes a password on one server after the other. `-2fa` isn't simulated. */
export const changePswdCommand: CmuCommand = {
  name: 'changePswd',
  syntax: '<user-type> <user-name> <new-password | -hpswd>',
  argumentCount: [3, 3],
  run: async (program, [type = '', name = '', argument = '']) => {
    const password = await readNewPassword(program, argument)
    if (password === null || !(await confirmAfterCaution(program))) return
    program.print(`Changing password for ${name}(${type}) on ${program.targets.length} nodes\n`)
    await changeEachServer(program, ABORT_MENU, async (server) => {
      const reply = await server.send({ op: 'change', type, name, password })
      if (!reply.ok) {
        program.printError(
          `changePswd failed: ${reply.status.text}\nChanging password on node ${server.name} failed\n`,
        )
      } else if (program.settings.successLines) program.printSuccess('changePswd', server)
      return reply.ok
    })
  },
}

/** Creates a user on one server after the other, each of which chooses its own ID. */
export const createUserCommand: CmuCommand = {
  name: 'createUser',
  syntax: '<user-type> <user-name> <password | -hpswd>',
  argumentCount: [3, 3],
  run: async (program, [type = '', name = '', argument = '']) => {
    const { successLines, createUserWording } = program.settings
    const password = await readNewPassword(program, argument)
    if (password === null || !(await confirmAfterCaution(program))) return
    program.print(`Creating User ${name}(${type}) on ${program.targets.length} nodes\n`)
    await changeEachServer(program, ABORT_MENU, async (server) => {
      const reply = await server.send({ op: 'create', type, name, password })
      const sentence = `creating user on server ${server.name}`
      if (!reply.ok)
        program.printError(`createUser failed: ${reply.status.text}\n${sentence} failed\n`)
      else if (successLines && createUserWording === 'command')
        program.printSuccess('createUser', server)
      else if (successLines) program.print(`${sentence} success\n`)
      return reply.ok
    })
  },
}

/**
 * Deletes a user without asking. Assumed: after a failure, B restores it with its ID on the servers
 * that have deleted it.
 */
export const deleteUserCommand: CmuCommand = {
  name: 'deleteUser',
  syntax: '<user-type> <user-name>',
  argumentCount: [2, 2],
  run: async (program, [type = '', name = '']) => {
    program.print(`Deleting user ${name}(${type}) on ${program.targets.length} nodes\n`)
    const deleted = new Map<CmuServer, string>()
    const choice = await changeEachServer(program, ROLLBACK_MENU, async (server) => {
      const reply = await server.send<{ undo: string }>({ op: 'delete', type, name })
      if (reply.ok) deleted.set(server, reply.undo)
      program.printResult('deleteUser', server, reply)
      return reply.ok
    })
    if (choice !== 'B') return
    for (const [server, object] of deleted) {
      const reply = await server.send({ op: 'restore', object })
      if (reply.ok) program.print(ASSUMED_CMU_TEXTS.rolledBack(server.name))
      else program.printError(ASSUMED_CMU_TEXTS.rollBackFailed(server.name, reply.status.text))
    }
  },
}

/** Copies one user, with its password, from the selected server to another. */
export const syncUserCommand: CmuCommand = {
  name: 'syncUser',
  mode: 'server',
  syntax: '<user ID> <destination server ID>',
  argumentCount: [2, 2],
  run: async (program, [userId = '', destinationId = '']) => {
    const { selectedServer: source, settings } = program
    const destination = program.findServer(destinationId)
    if (!source || !destination)
      return program.printError(ASSUMED_CMU_TEXTS.unknownServer(destinationId))
    if (!/^\d+$/.test(userId)) return program.printError(ASSUMED_CMU_TEXTS.invalidUserId)
    const extracted = await source.send<{ object: string }>({
      op: 'extract',
      userId: Number(userId),
    })
    program.print(`ExtractMaskedObject: ${formatCode(extracted)} !\n`)
    if (!extracted.ok) return program.printError(ASSUMED_CMU_TEXTS.syncFailed)
    const adminsDiffer =
      source.loggedInUser?.toLowerCase() !== destination.loggedInUser?.toLowerCase()
    const inserted =
      adminsDiffer && settings.syncUserOfficers === 'same'
        ? refused(STATUS.otherAdmin)
        : await destination.send({ op: 'insert', object: extracted.object })
    program.print(`InsertMaskedObject: ${formatCode(inserted)} !\n`)
    if (inserted.ok)
      program.print(
        settings.syncUserWording === 'aws' ? 'syncUser success\n' : 'User sync Success\n',
      )
    else
      program.printError(
        `${settings.syncRefusalLine ? `${inserted.status.text}\n` : ''}${ASSUMED_CMU_TEXTS.syncFailed}`,
      )
  },
}

function formatCode(reply: HsmReply): string {
  return `0x${reply.ok ? 0 : reply.status.code.toString(16)}`
}

/**
 * Changes one server after the other. A failure opens a menu: R retries, and I skips the server.
 * Assumed: server mode has no menu, and A prints nothing.
 * @param change returns whether it succeeded
 * @returns the letter that stopped the command, if any
 */
async function changeEachServer(
  program: SimulatedCmu,
  [menu, letters]: readonly [string, string],
  change: (server: CmuServer) => Promise<boolean>,
): Promise<string | null> {
  for (const server of program.targets) {
    while (!(await change(server))) {
      const choice = program.selectedServer ? null : await chooseFromMenu(program, menu, letters)
      if (choice === 'I') break
      if (choice !== 'R') return choice
    }
  }
  return null
}
