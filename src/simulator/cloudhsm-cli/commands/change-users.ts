import { type HsmReply, type HsmStatus, OK, STATUS } from '../../hsm/status.js'
import { ROLE_TYPES } from '../runtime/cluster-connection.js'
import { CommandFailedError } from '../runtime/errors.js'
import type { CliCommand, SimulatedCli } from '../runtime/program.js'
import { checkAllSucceeded, failureFor, refusalsIn } from '../runtime/replies.js'
import { ASSUMED_CLI_TEXTS } from '../runtime/texts.js'
import { submitApproval } from '../runtime/token-files.js'
import { APPROVAL, CLUSTER_ID, PASSWORD, ROLE, USERNAME, userOf, userResponse } from './options.js'

/**
 * Changes a password on every HSM, without asking for the old one. Assumed: `--deregister-*`
 * changes nothing.
 */
export const userChangePasswordCommand: CliCommand = {
  name: 'user change-password',
  about: 'Change a user’s password',
  options: [
    CLUSTER_ID,
    USERNAME,
    ROLE,
    PASSWORD,
    APPROVAL,
    { name: 'deregister-mfa', about: 'Deregister the MFA public key, if present' },
    { name: 'deregister-quorum', about: 'Deregister the quorum public key, if present' },
  ],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const password = await readNewPassword(program, values['password'])
    const { name, role } = userOf(values)
    await submitApproval(program, cluster, values['approval'])
    const replies = await cluster.sendForRole(role, (type) => ({
      op: 'change',
      type,
      name,
      password,
    }))
    checkChanged(program, 'User change password', replies)
    return userResponse(values)
  },
}

/** Creates a user on every HSM. Assumed: repeating the command completes a partial one. */
export const userCreateCommand: CliCommand = {
  name: 'user create',
  about: 'Create a new user',
  options: [CLUSTER_ID, USERNAME, ROLE, PASSWORD, APPROVAL],
  run: async (program, values) => {
    const { name, role } = userOf(values)
    const [invalidCharacter] = /\W/.exec(name) ?? []
    if (invalidCharacter)
      throw new CommandFailedError(ASSUMED_CLI_TEXTS.invalidUsername(invalidCharacter))
    if (name.length < 1 || name.length > 31)
      throw new CommandFailedError(ASSUMED_CLI_TEXTS.usernameLength)
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const password = await readNewPassword(program, values['password'])
    await submitApproval(program, cluster, values['approval'])
    const replies = await cluster.send({ op: 'create', type: ROLE_TYPES[role][0], name, password })
    checkChanged(program, 'User create', replies, STATUS.nameTaken)
    return userResponse(values)
  },
}

/** Deletes a user on every HSM, even one that owns keys. */
export const userDeleteCommand: CliCommand = {
  name: 'user delete',
  about: 'Delete a user',
  options: [CLUSTER_ID, USERNAME, ROLE, APPROVAL],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const { name, role } = userOf(values)
    await submitApproval(program, cluster, values['approval'])
    const replies = await cluster.sendForRole(role, (type) => ({ op: 'delete', type, name }))
    checkChanged(program, 'User delete', replies, STATUS.noSuchUser)
    return userResponse(values)
  },
}

/**
 * Returns the value of `--password`, or asks for it twice. Assumed: the program itself checks the
 * length, before any HSM does.
 */
async function readNewPassword(
  { prompts }: SimulatedCli,
  optionValue: string | undefined,
): Promise<string> {
  const password = optionValue ?? (await prompts.askNewPassword())
  if (password.length < 8 || password.length > 32)
    throw new CommandFailedError(ASSUMED_CLI_TEXTS.passwordLength)
  if (password.includes(':')) throw new CommandFailedError(ASSUMED_CLI_TEXTS.passwordColon)
  return password
}

/**
 * Throws unless every HSM has made a change.
 * @param alreadyDone a status that counts as success if any HSM succeeded, so that repeating a
 *   command completes a partial one
 */
function checkChanged(
  { settings }: SimulatedCli,
  command: string,
  replies: readonly HsmReply[],
  alreadyDone?: HsmStatus,
): void {
  const anySucceeded = replies.some(({ ok }) => ok)
  const results = replies.map((reply) =>
    anySucceeded && !reply.ok && reply.status.code === alreadyDone?.code ? OK : reply,
  )
  checkAllSucceeded(results, (failures, connections) => {
    const [first] = refusalsIn(results)
    if (first && settings.cliPartialFailure === 'one-refusal') return failureFor(first).message
    return ASSUMED_CLI_TEXTS.changeFailed(command, failures, connections)
  })
}
