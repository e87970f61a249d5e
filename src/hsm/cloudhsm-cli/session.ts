import { LockstepError } from '../../core/errors/errors.js'
import { type HsmUser, type HsmUserRef, sameName } from '../../core/model/hsm-user.js'
import type { Secret } from '../../core/text/secret.js'
import {
  type ApprovalToken,
  type ApproverSignature,
  HsmFailure,
  type KeyCommands,
  type LoginOptions,
  type Quorum,
  type SendOptions,
  TOKEN_LIFETIME_SECONDS,
  type TokenKey,
  UnexpectedOutputError,
  type UtilityResult,
  type UtilitySession,
  type WriteOptions,
} from '../api/hsm-client.js'
import { hasSeveralHsms, type Target, type TargetId } from '../api/target.js'
import type { DialogCommand, Question } from '../common/dialog.js'
import type { SessionFolder } from '../common/session-folder.js'
import { type CliDialog, type CliPrompt, queryData, requireEveryHsmAnswers } from './commands.js'
import type { ConnectedHsms } from './connected-hsms.js'
import { type CliAnswer, parseAnswer } from './json-answer.js'
import { listKeys } from './list-keys.js'
import { parseUserList, toCliUser } from './list-users.js'
import { type CliProgram, findVersionError } from './program.js'
import { toChangeResult, toKeyResult, toLoginResult, toReplicateResult } from './results.js'
import {
  type ListedToken,
  parseQuorumValues,
  parseTokenList,
  readCliMfaToken,
  readCliQuorumToken,
  signedCliMfaToken,
  signedCliQuorumToken,
} from './tokens.js'

/** A login or a write. Both options are true by default. */
interface CliCommand extends Omit<DialogCommand<CliPrompt>, 'ends'> {
  /** Whether it's sent again while an HSM is busy. */
  readonly mayRepeat?: boolean
  /** Whether to check afterward that the session still has all its HSMs. */
  readonly countsHsms?: boolean
}

/**
 * A session of CloudHSM CLI in interactive mode. Every command names its cluster, and passwords are
 * typed at prompts. `HsmSession` and `UtilitySession` describe the results and errors of its
 * methods.
 */
export class CliSession implements UtilitySession {
  readonly keys: KeyCommands = {
    list: (target, beforePage) =>
      this.#listKeys(target, beforePage).catch((error) => {
        throw this.explainKeyList(error, target)
      }),
    replicate: (from, to, key, options) =>
      this.#sendForKey([to, from], `key replicate ${keyFlag(key)} ${copyFlags(from, to)}`, options),
    share: (target, key, user, options) => {
      const line = `key share ${keyFlag(key)} ${userFlags(user)} --cluster-id ${target.clusterId}`
      return this.#sendForKey([target], line, options)
    },
  }
  readonly #loggedIn = new Map<TargetId, Target>()
  readonly #folder: SessionFolder

  constructor(
    readonly dialog: CliDialog,
    private readonly connectedHsms: ConnectedHsms,
    private readonly program: CliProgram,
    /** Returns the error to throw for a failed `key list`, which the client config may explain. */
    private readonly explainKeyList: (error: unknown, target: Target) => unknown,
  ) {
    this.#folder = dialog.options.folder
  }

  /** Lists a cluster's users with `user list`, and checks that no HSM was lost meanwhile. */
  listUsers(target: Target): Promise<readonly HsmUser[]> {
    return this.dialog.read([target], async () => {
      const users = parseUserList(await queryData(this.dialog, target, 'user list'))
      // `user list` silently leaves out an HSM whose connection was lost.
      await this.connectedHsms.confirm(target)
      return users
    })
  }

  /** Checks that every HSM of a cluster answers, by reading the quorum values. */
  async ping(target: Target): Promise<void> {
    await this.readQuorum(target)
  }

  /**
   * Reads the quorum for changes to users. `replicate` is always 0, because AWS documents no quorum
   * for `user replicate`, and the command takes no approval.
   */
  async readQuorum(target: Target): Promise<Quorum> {
    const data = await this.dialog.read([target], () => requireEveryHsmAnswers(this.dialog, target))
    return { change: parseQuorumValues(data), replicate: 0 }
  }

  /** Sends `login` to a cluster, with `mfa-token-sign` if `signMfa` is given. */
  async login(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: LoginOptions,
  ): Promise<UtilityResult> {
    const { signMfa, beforeSend } = options
    const cliUser = toCliUser(user)
    const token = this.#folder.newTokenName()
    const mfaArgs = signMfa ? ` mfa-token-sign --token ${token}` : ''
    const line = `login ${userFlags(user)}${mfaArgs} --cluster-id ${target.clusterId}`
    const questions: Question<CliPrompt>[] = [{ prompts: ['password'], answer: password }]
    if (signMfa) {
      const addSignatures = async (file: Uint8Array) =>
        signedCliMfaToken(file, await signMfa(readCliMfaToken(file)))
      questions.push({
        prompts: ['tokenFile'],
        answer: () => this.#folder.sign(token, addSignatures),
      })
    }
    // One HSM's "busy" can hide that the other HSMs rejected the password. Each retry would then
    // count as another failed login on those HSMs.
    const mayRepeat = !hasSeveralHsms(target)
    const result = await this.#send(
      [target],
      { line, questions, beforeSend, mayRepeat },
      (answer, answered) => toLoginResult(answer, cliUser, answered > 0),
    )
    if (result.kind === 'done') this.#loggedIn.set(target.id, target)
    return result
  }

  /** Sends `logout` to each cluster on which this session has logged in. */
  async logout(): Promise<void> {
    for (const target of this.#loggedIn.values()) {
      await this.dialog.runExclusive([target], () =>
        this.dialog.retry(() => queryData(this.dialog, target, 'logout')),
      )
      this.#loggedIn.delete(target.id)
    }
  }

  /** Sends `user change-password` to a cluster. */
  setPassword(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult> {
    return this.#sendWithPassword('user change-password', target, user, password, options)
  }

  /** Sends `user create` to a cluster. */
  createUser(
    target: Target,
    user: HsmUserRef,
    password: Secret,
    options: WriteOptions,
  ): Promise<UtilityResult> {
    return this.#sendWithPassword('user create', target, user, password, options)
  }

  /**
   * Sends `user replicate` to copy a user from one cluster to another.
   * @throws {LockstepError} `UTILITY_FAILED` if this CloudHSM CLI is too old for that command
   */
  async replicate(
    from: Target,
    to: Target,
    user: HsmUser,
    { beforeSend }: WriteOptions,
  ): Promise<UtilityResult> {
    const versionError = findVersionError(this.program, 'user replicate')
    if (versionError !== null) throw versionError
    const line = `user replicate ${userFlags(user)} ${copyFlags(from, to)}`
    return this.#send(
      [to, from],
      { line, questions: [], beforeSend: () => beforeSend('user replicate') },
      (answer) => toReplicateResult(answer, toCliUser(user)),
    )
  }

  /**
   * Deletes the admin's earlier quorum tokens, and generates one for a change to users.
   * @throws {LockstepError} `APPROVAL_NEEDED` if another admin's token may have blocked that
   */
  async requestApproval(
    target: Target,
    _: keyof Quorum,
    admin: HsmUserRef,
  ): Promise<ApprovalToken> {
    const isOwn = ({ username }: ListedToken) => sameName(username, admin.name)
    const result = await this.dialog.read([target], async () => {
      const earlierTokens = await this.#listTokens(target)
      if (earlierTokens?.some(isOwn) ?? true) await this.#deleteOwnTokens(target)
      const id = this.#folder.newTokenName()
      try {
        await queryData(
          this.dialog,
          target,
          `quorum token-sign generate --service user --token ${id}`,
        )
      } catch (error) {
        const otherAdminToken = earlierTokens?.find((token) => !isOwn(token))
        const wasRefused = error instanceof HsmFailure && error.kind === 'not-understood'
        if (!wasRefused || (earlierTokens !== null && otherAdminToken === undefined)) throw error
        // Return the error and throw it outside `read`. Throwing it here would close the session,
        // which still works.
        return new LockstepError(
          'APPROVAL_NEEDED',
          `${target.clusterId} didn't generate a quorum token`,
          `An open quorum token of ${otherAdminToken?.username ?? 'another admin'} may be blocking a new one. Wait until that token is used or expires.`,
          error,
        )
      }
      const token = readCliQuorumToken(this.#folder.read(id))
      const listedToken = (await this.#listTokens(target))?.find(isOwn)
      return {
        ...token,
        id,
        leftMs: (listedToken?.['token-timeout-seconds'] ?? TOKEN_LIFETIME_SECONDS) * 1000,
      }
    })
    if (result instanceof LockstepError) throw result
    return result
  }

  /**
   * Checks that no other admin's token blocks a new one. It generates and deletes a test token,
   * unless the list shows that no other admin has a token. AWS's pages disagree on whether several
   * admins can have tokens at the same time, so trying is the only way to know.
   */
  async requireNoBlockingToken(target: Target, admin: HsmUserRef): Promise<void> {
    const tokens = await this.dialog.read([target], () => this.#listTokens(target))
    if (tokens?.every(({ username }) => sameName(username, admin.name))) return
    await this.requestApproval(target, 'change', admin)
    await this.dialog.read([target], () => this.#deleteOwnTokens(target))
  }

  /**
   * Writes the signatures to the token's file, and sends nothing. The HSMs check them later, when
   * they get the approved command.
   */
  async approve(
    _: Target,
    { id, file }: ApprovalToken,
    signatures: readonly ApproverSignature[],
  ): Promise<UtilityResult> {
    this.#folder.write(id, signedCliQuorumToken(file, signatures))
    return { kind: 'done' }
  }

  /** Ends CloudHSM CLI, and removes the session's folder. */
  close(): Promise<void> {
    return this.dialog.close()
  }

  #listKeys(target: Target, beforePage?: () => Promise<void>): Promise<readonly TokenKey[]> {
    return this.dialog.read([target], async () => {
      const keys = await listKeys(this.dialog, target, beforePage)
      await this.connectedHsms.confirm(target)
      return keys
    })
  }

  /**
   * Sends a command for one key without counting the HSMs afterward. That would double the time for
   * each key, and the listing that follows counts them.
   */
  #sendForKey(
    targets: readonly Target[],
    line: string,
    { beforeSend }: SendOptions,
  ): Promise<UtilityResult> {
    return this.#send(targets, { line, questions: [], beforeSend, countsHsms: false }, toKeyResult)
  }

  /**
   * Lists the open quorum tokens for changes to users. Returns null if CloudHSM CLI can't list
   * them, since a rotation also works without the list.
   */
  async #listTokens(target: Target): Promise<readonly ListedToken[] | null> {
    if (findVersionError(this.program, 'quorum token-sign list') !== null) return null
    return parseTokenList(await queryData(this.dialog, target, 'quorum token-sign list', null))
  }

  /**
   * Deletes all quorum tokens of the admin who is logged in. If another run of the same admin is
   * using one of them, that run pauses.
   */
  #deleteOwnTokens(target: Target): Promise<unknown> {
    return queryData(this.dialog, target, 'quorum token-sign delete --scope user', null)
  }

  /** Sends a command that takes a new password, and types that password twice. */
  async #sendWithPassword(
    command: 'user change-password' | 'user create',
    target: Target,
    user: HsmUserRef,
    password: Secret,
    { approval, beforeSend }: WriteOptions,
  ): Promise<UtilityResult> {
    const approvalFlag = approval ? ` --approval ${approval.id}` : ''
    const line = `${command} ${userFlags(user)}${approvalFlag} --cluster-id ${target.clusterId}`
    const questions: Question<CliPrompt>[] = [
      { prompts: ['password'], answer: password },
      { prompts: ['confirmation'], answer: password },
    ]
    const dialogCommand = { line, questions, beforeSend: () => beforeSend(command) }
    return this.#send([target], dialogCommand, (answer) => toChangeResult(answer, toCliUser(user)))
  }

  /** Sends a login or a write, and checks that every HSM was still there afterward. */
  #send(
    targets: readonly Target[],
    { mayRepeat = true, countsHsms = true, ...command }: CliCommand,
    interpret: (answer: CliAnswer, answered: number) => UtilityResult,
  ): Promise<UtilityResult> {
    const work = async () => {
      const { reply, answered } = await this.dialog.sendCommand({ ...command, ends: ['command'] })
      const result = interpret(parseAnswer(reply.verbatim), answered)
      if (result.kind === 'done' && answered < command.questions.length) {
        throw new UnexpectedOutputError(
          'the command reported success before lockstep had answered all its prompts',
        )
      }
      if (countsHsms) {
        for (const target of targets) await this.connectedHsms.confirm(target)
      }
      return result
    }
    return this.dialog.runLoginOrWrite(
      targets,
      work,
      (target) => requireEveryHsmAnswers(this.dialog, target),
      mayRepeat,
    )
  }
}

function userFlags(user: HsmUserRef): string {
  const { name, role } = toCliUser(user)
  return `--username ${name} --role ${role}`
}

function keyFlag({ reference }: TokenKey): string {
  return `--filter key-reference=${reference}`
}

function copyFlags(from: Target, to: Target): string {
  return `--source-cluster-id ${from.clusterId} --destination-cluster-id ${to.clusterId}`
}
