import type { NewFactor } from '../../hsm/hsm.js'
import type { HsmRequest } from '../../wire/messages.js'
import { ASSUMED } from '../assumed-texts.js'
import type { Command } from '../command.js'
import { choose, confirmed, newPassword } from '../questions.js'
import { factorPath, signedFactor } from '../second-factor.js'
import type { Server } from '../server.js'
import type { UtilitySession } from '../session.js'
import { RETRY_IGNORE_ABORT } from '../texts.js'

/** What a change prints around the request. */
interface ChangeWords {
  readonly announce: (servers: number) => string
  readonly succeed: (server: Server) => void
  readonly fail: (server: Server, reason: string) => string
}

/**
 * Sends a change to one server after the other. After a failure in global mode: R asks the same server again, I continues
 * with the next, A stops and leaves those before as they are.
 */
const changeEverywhere = async (
  session: UtilitySession,
  args: readonly string[],
  requestTo: (factor: NewFactor | undefined) => HsmRequest,
  words: ChangeWords,
): Promise<void> => {
  const { targets } = session
  session.print(words.announce(targets.length))
  const path = factorPath(args)
  const signed = path === null ? null : await signedFactor(session, path)
  if (path !== null && signed === null) return
  for (const server of targets) {
    const signature = signed?.signatures.get(server)
    const factor = signed && { publicKey: signed.publicKey, signature: signature ?? '', quorumToo: false }
    for (;;) {
      const reply = await server.ask(requestTo(factor ?? undefined))
      if (reply.ok) {
        words.succeed(server)
        break
      }
      session.print(words.fail(server, reply.status.text))
      if (session.only) return
      const choice = await choose(session, RETRY_IGNORE_ABORT, ['R', 'I', 'A'])
      if (choice === 'A' || choice === null) return
      if (choice === 'I') break
    }
  }
}

/** `changePswd`. */
export const changePassword: Command = {
  name: 'changePswd',
  mode: 'any',
  syntax: 'changePswd <user-type> <user-name> <new-password | -hpswd> [-2fa </path/to/authdata>]',
  arguments: [3, 5],
  run: async (session, args) => {
    const [type = '', name = '', argument = ''] = args
    const password = await newPassword(session, argument)
    if (password === null || !(await confirmed(session))) return
    await changeEverywhere(
      session,
      args,
      (factor) => ({ op: 'change', type, name, password, ...(factor && { factor }) }),
      {
        announce: (servers) => `Changing password for ${name}(${type}) on ${servers} nodes\n`,
        succeed: (server) => session.settings.successLines && session.printSuccess('changePswd', server),
        fail: ({ named }, reason) => `changePswd failed: ${reason}\nChanging password on node ${named} failed\n`,
      },
    )
  },
}

/** `createUser`. */
export const createUser: Command = {
  name: 'createUser',
  mode: 'any',
  syntax: 'createUser <user-type> <user-name> <password | -hpswd> [-2fa </path/to/authdata>]',
  arguments: [3, 5],
  run: async (session, args) => {
    const [type = '', name = '', argument = ''] = args
    if (factorPath(args) !== null) return session.print(ASSUMED.notImitated('createUser with -2fa'))
    const password = await newPassword(session, argument)
    if (password === null || !(await confirmed(session))) return
    await changeEverywhere(session, args, () => ({ op: 'create', type, name, password }), {
      announce: (servers) => `Creating User ${name}(${type}) on ${servers} nodes\n`,
      succeed: (server) => {
        if (!session.settings.successLines) return
        if (session.settings.createUserWording === 'command') session.printSuccess('createUser', server)
        else session.print(`creating user on server ${server.named} success\n`)
      },
      fail: ({ named }, reason) => `createUser failed: ${reason}\ncreating user on server ${named} failed\n`,
    })
  },
}
