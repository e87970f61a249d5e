import type { HsmUser } from '../../core/model/hsm-user.js'
import { UnexpectedOutputError } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import { hostnameOf } from '../client-config/addresses.js'
import type { Dialog, WaitingFor } from '../common/dialog.js'
import type { Reply } from '../pty/output.js'
import { isUserRow, parseListUsers } from './list-users.js'
import { findLostConnection, parseRefusal, type ServerName } from './results.js'
import { type CmuPrompt, parseBanner, parseInfoServer, serverIdOfPrompt } from './screens.js'

/** The dialog with a running CMU. */
export type CmuDialog = Dialog<CmuPrompt>

/**
 * Tracks the HSMs of a session, which CMU calls servers. In global mode a command goes to all
 * servers, and in server mode only to the selected one. A target's index in `targets` is its server
 * ID.
 */
export class CmuServers {
  /** The ID of the selected server, or null in global mode. */
  #selectedId: number | null = null

  constructor(
    private readonly dialog: CmuDialog,
    readonly targets: readonly Target[],
  ) {}

  /** Waits for the connections, and checks that each address leads to the HSM that AWS lists. */
  async connect(): Promise<void> {
    const { dialog, targets } = this
    const waitingFor: WaitingFor = (output) => {
      const { connecting } = parseBanner(output)
      return targets.filter((target) => addressOf(target) === connecting)
    }
    if (parseBanner((await dialog.begin(targets, waitingFor)).text).limited)
      throw dialog.failure(
        'not-understood',
        'CMU runs in limited commands mode. Check owner_cert_path in its client config.',
      )
    for (const target of targets) await dialog.read([target], () => this.#verifyIdentity(target))
  }

  /** Returns the server ID and the address of a target, which must be part of this session. */
  nameOf(target: Target): ServerName {
    const serverId = this.targets.findIndex(({ id }) => id === target.id)
    const sessionTarget = this.targets[serverId]
    if (sessionTarget === undefined) throw new Error(`${target.id} isn't part of this session`)
    return { serverId, label: addressOf(sessionTarget) }
  }

  /** Makes the next commands reach only this target, and returns the prompt that ends them. */
  async select(target: Target): Promise<'global' | 'server'> {
    if (this.targets.length === 1) return 'global'
    const { serverId } = this.nameOf(target)
    if (this.#selectedId === serverId) return 'server'
    await this.selectAll()
    const reply = await this.dialog.typeLine({ line: `server ${serverId}` }, ['server', 'global'])
    if (
      serverIdOfPrompt(reply.promptLine) !== serverId ||
      !/Server is in '[^']*' mode/.test(reply.text)
    ) {
      throw await this.dialog.explainFailure(
        'disconnected',
        `"server ${serverId}" didn't select that server`,
        [target],
      )
    }
    this.#selectedId = serverId
    return 'server'
  }

  /** Switches to global mode, in which the next commands reach all servers. */
  async selectAll(): Promise<void> {
    if (this.#selectedId === null) return
    await this.dialog.typeLine({ line: 'exit' }, ['global'])
    this.#selectedId = null
  }

  /**
   * Ends a command, and returns all that it has printed since its last input. If the command has
   * failed and waits at a menu, this aborts it, so that it goes to no other server.
   * @throws {UnexpectedOutputError} if the prompt no longer shows the selected server
   */
  async endCommand({ prompt, promptLine, text }: Reply<CmuPrompt>): Promise<string> {
    if (prompt === 'menu') {
      const aborted = await this.dialog.typeLine({ line: 'A' }, ['global', 'server'])
      return `${text}\n${await this.endCommand(aborted)}`
    }
    if (serverIdOfPrompt(promptLine) !== this.#selectedId)
      throw new UnexpectedOutputError("CMU's prompt shows a different server than the selected one")
    return text
  }

  /**
   * Runs a command that asks no questions, on one target.
   * @throws {HsmFailure} if the reply says that an HSM is busy or was lost
   */
  async query(line: string, target: Target): Promise<string> {
    return this.#queryAt(await this.select(target), line, target)
  }

  /** Runs a query at the prompt that CMU shows now. A failure names `target`. */
  async #queryAt(prompt: 'global' | 'server', line: string, target: Target): Promise<string> {
    const text = await this.endCommand(await this.dialog.typeLine({ line }, [prompt, 'menu']))
    await this.#throwIfBusyOrLost(text, target)
    return text
  }

  /**
   * Lists the users of one HSM. It needs no login, so it also shows that the HSM still answers.
   * @throws {HsmFailure}
   */
  async listUsers(target: Target): Promise<readonly HsmUser[]> {
    const prompt = await this.select(target)
    const reply = await this.dialog.typeLine({ line: 'listUsers' }, [prompt, 'menu'])
    const lines = (await this.endCommand(reply)).split('\n')
    await this.#throwIfBusyOrLost(lines.filter((line) => !isUserRow(line)).join('\n'), target)
    const users = parseListUsers(reply.verbatim, this.nameOf(target))
    if (users !== null) return users
    throw await this.dialog.explainFailure(
      'disconnected',
      'listUsers printed nothing for this HSM.',
      [target],
    )
  }

  /**
   * Throws an `HsmFailure` if `text` says that an HSM is busy or was lost. CMU's messages for that
   * name no server, so the failure names `target`.
   */
  async #throwIfBusyOrLost(text: string, target: Target): Promise<void> {
    const refusal = parseRefusal(text)
    if (refusal?.reason === 'busy') throw this.dialog.failure('busy', refusal.text, [target])
    const line = findLostConnection(text)
    if (line !== undefined) throw await this.dialog.explainFailure('disconnected', line, [target])
  }

  /**
   * Checks with `info server` that CMU is connected to the HSM that AWS lists at this address. That
   * command works only in global mode, in which CMU starts.
   */
  async #verifyIdentity(target: Target): Promise<void> {
    const { serverId, label } = this.nameOf(target)
    const text = await this.#queryAt('global', `info server ${serverId}`, target)
    const { hsmId, hostname } = parseInfoServer(text)
    if (hsmId !== target.id || hostname !== label) {
      const message = `CMU connected to ${hsmId} at ${hostname} instead.`
      throw this.dialog.failure('hsms-changed', message)
    }
  }
}

/**
 * Returns the address of a target's only HSM. Pass one of the session's own targets, because only
 * those have the address that `routeTargets` chose.
 */
function addressOf({ hsms: [hsm] }: Target): string {
  return hsm ? hostnameOf(hsm) : ''
}
