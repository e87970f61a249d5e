import { type HsmUser, type HsmUserRef, normalizeUserType } from '../../core/model/hsm-user.js'
import type { Secret } from '../../core/text/secret.js'
import {
  type ApprovalToken,
  type ApproverSignature,
  type LoginOptions,
  type Quorum,
  TOKEN_LIFETIME_SECONDS,
  UnexpectedOutputError,
  type UtilityResult,
  type UtilitySession,
  type WriteOptions,
} from '../api/hsm-client.js'
import type { Target, TargetId } from '../api/target.js'
import type { DialogCommand, Question } from '../common/dialog.js'
import type { SessionFolder } from '../common/session-folder.js'
import { requireOneWord } from '../pty/safe-input.js'
import { parseLogin, parseResult, parseSyncUser } from './results.js'
import type { CmuPrompt } from './screens.js'
import type { CmuDialog, CmuServers } from './servers.js'
import {
  formatApprovalFile,
  parseMValue,
  parseTokenValidity,
  QUORUM_SERVICES,
  readCmuMfaToken,
  readCmuQuorumToken,
  signedCmuMfaToken,
} from './tokens.js'

/** The flag of `delToken` that deletes all tokens of the logged-in admin. */
const DELETE_ALL = 4
/** The answer to "Do you want to continue(y/n)?". CMU sends a write only after this answer. */
const CONFIRMATION: Question<CmuPrompt> = { prompts: ['continue'], answer: 'y' }

/**
 * A session of CMU. Each command goes to one HSM at a time, because CMU's messages for a failure
 * don't say which HSM it was. Passwords are typed at prompts.
 * `HsmSession` and `UtilitySession` describe the results and errors of its methods.
 */
export class CmuSession implements UtilitySession {
  readonly #folder: SessionFolder
  /** The HSMs that were sent a login since the last logout. */
  readonly #loginTargets = new Map<TargetId, Target>()

  /**
   * Wraps a CMU that is already connected.
   * @param shownServerId returns an HSM's server ID as people know it, for messages
   * @param beforeLogin is awaited before each login, and can prevent it by throwing
   */
  constructor(
    readonly dialog: CmuDialog,
    readonly servers: CmuServers,
    private readonly shownServerId: (target: Target) => number | null,
    private readonly beforeLogin: (target: Target) => Promise<void>,
  ) {
    this.#folder = dialog.options.folder
  }

  /** Lists one HSM's users with `listUsers`. */
  listUsers(target: Target): Promise<readonly HsmUser[]> {
    return this.dialog.read([target], () => this.servers.listUsers(target))
  }

  /** Checks that an HSM answers, by listing its users. */
  async ping(target: Target): Promise<void> {
    await this.listUsers(target)
  }

  /** Reads the quorums for changing and for copying users with `getMValue`. */
  readQuorum(target: Target): Promise<Quorum> {
    return this.dialog.read([target], async () => ({
      change: await this.#readMValue(target, QUORUM_SERVICES.change),
      replicate: await this.#readMValue(target, QUORUM_SERVICES.replicate),
    }))
  }

  /** Reads how many approvals a service needs. */
  async #readMValue(target: Target, service: number): Promise<number> {
    const value = parseMValue(await this.servers.query(`getMValue ${service}`, target), service)
    // A missing value counts as no quorum, unless `listUsers` finds that the HSM is lost.
    if (value === null) await this.servers.listUsers(target)
    return value ?? 0
  }

  /** Sends `loginHSM` to one HSM, with `-2fa` if `signMfa` is given. */
  async login(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    { signMfa, beforeSend }: LoginOptions,
  ): Promise<UtilityResult> {
    await this.beforeLogin(target)
    const token = this.#folder.newTokenName()
    const line = `loginHSM ${userArgs(user)} -hpswd${signMfa ? ` -2fa ${token}` : ''}`
    const questions: Question<CmuPrompt>[] = [{ prompts: ['password'], answer: password }]
    if (signMfa) {
      const addSignatures = async (file: Uint8Array) =>
        signedCmuMfaToken(file, await signMfa(readCmuMfaToken(file)))
      questions.push({
        prompts: ['filename'],
        answer: () => this.#folder.sign(token, addSignatures),
      })
    }
    this.#loginTargets.set(target.id, target)
    return this.#send([target], { line, questions, beforeSend }, (text, answered) =>
      parseLogin(text, this.servers.nameOf(target), answered > 0),
    )
  }

  /** Sends `logoutHSM` to each HSM that was sent a login, and stops if one is lost. */
  async logout(): Promise<void> {
    const { dialog } = this
    const logouts = [...this.#loginTargets.values()].map((target) =>
      dialog.runExclusive([target], () => dialog.retry(() => this.#logOutOf(target))),
    )
    this.#loginTargets.clear()
    await Promise.all(logouts)
  }

  /**
   * Sends `logoutHSM` to one HSM, and once more if the HSM refuses it. A login that stayed would
   * block a change of its user's password, and fail the session's next login. A second refusal is no
   * error, because an HSM may refuse every logout after a login that has failed.
   */
  async #logOutOf(target: Target): Promise<void> {
    const reply = await this.servers.query('logoutHSM', target)
    if (this.#parseResult(reply, 'logoutHSM', target).kind !== 'done')
      await this.servers.query('logoutHSM', target)
  }

  /** Sends `changePswd` to one HSM. */
  setPassword(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult> {
    return this.#sendWithPassword('changePswd', target, user, password, options)
  }

  /** Sends `createUser` to one HSM. */
  createUser(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult> {
    return this.#sendWithPassword('createUser', target, user, password, options)
  }

  /** Selects the server of `from`, and confirms a `syncUser` there that copies a user to `to`. */
  async replicate(
    from: Target,
    to: Target,
    { userId }: HsmUser,
    { beforeSend }: WriteOptions,
  ): Promise<UtilityResult> {
    if (userId === null) throw new Error("syncUser needs the user's ID")
    const line = `syncUser ${userId} ${this.servers.nameOf(to).serverId}`
    // This session's server IDs come from a temporary config, so show the ID that people know.
    const shownCommand = `syncUser ${userId} ${this.shownServerId(to) ?? to.id}`
    const command = { line, questions: [CONFIRMATION], beforeSend: () => beforeSend(shownCommand) }
    return this.#send([to, from], command, parseSyncUser, from)
  }

  /** Gets a token. If the admin still has one for this operation, all their tokens are deleted first. */
  async requestApproval(
    target: Target,
    operation: keyof Quorum,
    admin: HsmUserRef,
  ): Promise<ApprovalToken> {
    const name = requireOneWord(admin.name)
    const service = QUORUM_SERVICES[operation]
    const readValidity = async () =>
      parseTokenValidity(await this.servers.query('listTokens', target), name, service)
    return this.dialog.read([target], async () => {
      // If another run of the same admin is using the earlier token, deleting it pauses that run.
      if ((await readValidity()) !== null)
        await this.servers.query(`delToken ${DELETE_ALL}`, target)
      const id = this.#folder.newTokenName()
      const text = await this.servers.query(`getToken ${service} ${name} ${id}`, target)
      const result = this.#parseResult(text, 'getToken', target)
      if (result.kind !== 'done') {
        await this.servers.listUsers(target)
        throw new UnexpectedOutputError(`getToken failed: ${result.text}`)
      }
      const token = readCmuQuorumToken(this.#folder.read(id))
      return {
        ...token,
        id,
        leftMs:
          Math.min(TOKEN_LIFETIME_SECONDS, (await readValidity()) ?? TOKEN_LIFETIME_SECONDS) * 1000,
      }
    })
  }

  /** Writes the signatures to files, and submits them with `approveToken`. */
  async approve(
    target: Target,
    { id }: ApprovalToken,
    signatures: readonly ApproverSignature[],
  ): Promise<UtilityResult> {
    const approvals = signatures.map(({ name, signature }, index) => {
      const file = `${id}.sig${index + 1}`
      this.#folder.write(file, signature)
      return { name, file }
    })
    this.#folder.write(`${id}.txt`, formatApprovalFile(id, approvals))
    const command = {
      line: `approveToken ${id}.txt`,
      questions: [],
      beforeSend: async () => undefined,
    }
    return this.#send([target], command, (text) => this.#parseResult(text, 'approveToken', target))
  }

  /** Leaves server mode if necessary, and ends CMU. */
  async close(): Promise<void> {
    // Only global mode understands `quit`.
    if (this.dialog.driver.prompt() === 'server') {
      await this.dialog
        .runExclusive(this.servers.targets, () => this.servers.selectAll())
        .catch(() => undefined)
    }
    await this.dialog.close()
  }

  /** Sends a command that takes a new password, types that password twice, and confirms. */
  async #sendWithPassword(
    command: 'changePswd' | 'createUser',
    target: Target,
    user: HsmUserRef,
    password: Secret,
    { beforeSend }: WriteOptions,
  ): Promise<UtilityResult> {
    const line = `${command} ${userArgs(user)} -hpswd`
    const questions: Question<CmuPrompt>[] = [
      { prompts: ['newPassword', 'password'], answer: password },
      { prompts: ['repeatPassword'], answer: password },
      CONFIRMATION,
    ]
    const dialogCommand = { line, questions, beforeSend: () => beforeSend(command) }
    return this.#send([target], dialogCommand, (text) => this.#parseResult(text, command, target))
  }

  /**
   * Sends a login or a write.
   * @param selectedTarget the target whose server is selected for the command: the source, for
   *   `syncUser`
   */
  #send(
    targets: readonly [Target, ...Target[]],
    command: Omit<DialogCommand<CmuPrompt>, 'ends'>,
    interpret: (text: string, answered: number) => UtilityResult,
    selectedTarget = targets[0],
  ): Promise<UtilityResult> {
    const work = async () => {
      const mode = await this.servers.select(selectedTarget)
      const { reply, answered } = await this.dialog.sendCommand({
        ...command,
        ends: [mode, 'menu'],
      })
      const result = interpret(await this.servers.endCommand(reply), answered)
      if (
        result.kind !== 'done' ||
        (answered === command.questions.length && reply.prompt === mode)
      )
        return result
      throw new UnexpectedOutputError('the command ended early without an error')
    }
    return this.dialog.runLoginOrWrite(targets, work, (target) => this.servers.listUsers(target))
  }

  #parseResult(text: string, command: string, target: Target): UtilityResult {
    return parseResult(text, command, this.servers.nameOf(target))
  }
}

/** Returns a user's type and name for a command. CMU 3.4.4 rejects the type PCO, and takes CO. */
function userArgs({ type, name }: HsmUserRef): string {
  return `${requireOneWord(normalizeUserType(type))} ${requireOneWord(name)}`
}
