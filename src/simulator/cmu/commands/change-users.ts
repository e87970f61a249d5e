import { refused, STATUS } from '../../hsm/status.js'
import { type CmuCommand, syntaxOf } from '../runtime/program.js'
import { confirmAfterCaution, readNewPassword, runWithMenu } from '../runtime/prompts.js'
import { CMU_TEXTS, formatFailure } from '../runtime/texts.js'

/** Changes a password on one server after the other. `-2fa` isn't simulated. */
export const changePswdCommand: CmuCommand = {
  name: 'changePswd',
  syntax: '<user-type> <user-name> <new-password | -hpswd>',
  argumentCount: [3, 3],
  omitsBlankLines: true,
  run: async (program, [type = '', name = '', argument = '']) => {
    const prompts = [CMU_TEXTS.enterNewPassword, CMU_TEXTS.reenterNewPassword] as const
    const password = await readNewPassword(program, argument, prompts)
    if (password === null || !(await confirmAfterCaution(program))) return
    program.announce(`Changing password for ${name}(${type})`)
    await runWithMenu(program, async (server) => {
      const reply = await server.send({ op: 'change', type, name, password })
      program.printResult('changePswd', server, reply)
      return reply.ok ? null : `Changing password on node ${server.name} failed\n`
    })
  },
}

/** Creates a user on one server after the other, each of which chooses its own ID. */
export const createUserCommand: CmuCommand = {
  name: 'createUser',
  syntax: '<user-type> <user-name> <password | -hpswd>',
  argumentCount: [3, 3],
  omitsBlankLines: true,
  run: async (program, [type = '', name = '', argument = '']) => {
    const prompts = [CMU_TEXTS.enterPassword, CMU_TEXTS.reenterPassword] as const
    const password = await readNewPassword(program, argument, prompts)
    if (password === null || !(await confirmAfterCaution(program))) return
    program.announce(`Creating User ${name}(${type})`)
    await runWithMenu(program, async (server) => {
      const reply = await server.send({ op: 'create', type, name, password })
      program.printResult('createUser', server, reply)
      return reply.ok ? null : `creating user on server ${server.name} failed\n`
    })
  },
}

/** Deletes a user without asking. After a failure, it can't skip that server. */
export const deleteUserCommand: CmuCommand = {
  name: 'deleteUser',
  syntax: '<user-type> <user-name>',
  argumentCount: [2, 2],
  run: async (program, [type = '', name = '']) => {
    program.announce(`Deleting user ${name}(${type})`)
    await runWithMenu(
      program,
      async (server) => {
        const reply = await server.send({ op: 'delete', type, name })
        program.printResult('deleteUser', server, reply)
        return reply.ok ? null : `deleteUser failed on server ${server.name}\n`
      },
      { canIgnore: false },
    )
  },
}

/** Copies one user, with its password, from the selected server to another. */
export const syncUserCommand: CmuCommand = {
  name: 'syncUser',
  mode: 'server',
  syntax: '<UserID> <ServerID>',
  argumentCount: [2, 2],
  run: async (program, [userId = '', destinationId = '']) => {
    if (!/^\d+$/.test(userId)) return program.printError(CMU_TEXTS.usage(syntaxOf(syncUserCommand)))
    if (!(await confirmAfterCaution(program))) return
    const { selectedServer: source, settings } = program
    const destination = program.findServer(destinationId)
    if (!source || !destination)
      return program.printError(
        `syncUser failed: no server/node with the given id ${destinationId}\n`,
      )
    const extracted = await source.send<{ object: string }>({
      op: 'extract',
      userId: Number(userId),
    })
    if (!extracted.ok) {
      program.printError(formatFailure('extractObject failed : ', extracted.status))
      return program.printError('syncUser failed: unable to extract User Object\n')
    }
    const adminsDiffer =
      source.loggedInUser?.toLowerCase() !== destination.loggedInUser?.toLowerCase()
    const inserted =
      adminsDiffer && settings.syncUserOfficers === 'same'
        ? refused(STATUS.otherAdmin)
        : await destination.send({ op: 'insert', object: extracted.object })
    if (inserted.ok) return program.print('syncUser success\n')
    program.printFailure('insertObject', inserted)
    program.printError('syncUser failed: unable to insert User Object\n')
  },
}
