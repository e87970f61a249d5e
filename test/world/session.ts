import type { HsmUser, HsmUserRef } from '../../src/core/model/hsm-user.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { sha256 } from '../../src/core/sha256.js'
import type { Secret } from '../../src/core/text/secret.js'
import {
  type ApprovalToken,
  type ApproverSignature,
  HsmFailure,
  type HsmFailureKind,
  type KeyCommands,
  type LoginOptions,
  type Quorum,
  type SendOptions,
  type TokenKey,
  type UtilityResult,
  type UtilitySession,
  type WriteOptions,
} from '../../src/hsm/api/hsm-client.js'
import { locationOf, type Target } from '../../src/hsm/api/target.js'
import type { ListedKey } from '../../src/simulator/hsm/key.js'
import { type HsmRequest, type ListedUser, SERVICE } from '../../src/simulator/hsm/protocol.js'
import { requiredApprovals } from '../../src/simulator/hsm/quorum.js'
import { handleRequest } from '../../src/simulator/hsm/requests.js'
import { type HsmReply, refused, STATUS } from '../../src/simulator/hsm/status.js'
import type { Session } from '../../src/simulator/hsm/user.js'
import { loginAnswer, mergeKeyListings, mergeUserListings, writeAnswer } from './answers.js'
import type { Call, CallDetails } from './calls.js'
import type { Hsms, PlacedHsm } from './hsms.js'
import type { Process } from './process.js'

/** How long a utility waits for an answer that never comes. */
const SILENCE_MS = 60_000

interface Connection {
  readonly to: PlacedHsm
  readonly session: Session
}

/**
 * A session that stands in for both a utility and its driver, and sends requests straight to the
 * simulator's HSMs. `UtilitySession` documents its commands.
 */
export class MemorySession implements UtilitySession {
  readonly keys?: KeyCommands
  readonly #connections = new Map<string, readonly Connection[]>()
  /**
   * When each connection's quorum token expires, by the run's clock. The simulator's own expiry is
   * of no use here, since it's in real time.
   */
  readonly #tokenEnds = new Map<Connection, number>()
  readonly #isCmu: boolean
  #queue: Promise<unknown> = Promise.resolve()
  #isBroken = false
  /** How long the utility takes to notice that its connections are gone, or null if they aren't. */
  #noticeMs: number | null = null
  readonly #closed = new AbortController()

  constructor(
    utility: UtilityName,
    private readonly hsms: Hsms,
    private readonly process: Process,
    private readonly targets: readonly Target[],
    private readonly signal: AbortSignal,
  ) {
    this.#isCmu = utility === 'cmu'
    if (!this.#isCmu)
      this.keys = {
        list: (target, beforePage) => this.#listKeys(target, beforePage),
        replicate: (from, to, key, options) => this.#replicateKey(from, to, key, options),
        share: (target, { reference }, { name }, options) =>
          this.#write(
            target,
            { op: 'share', reference, name },
            { name: 'shareKey', user: name, ...options },
          ),
      }
    process.sessions.add(this)
  }

  /** Connects as `HsmClient.open` does. */
  async connect(): Promise<this> {
    try {
      for (const target of this.targets) {
        this.#connections.set(target.id, await this.#connectOrRecord(target))
        await this.#run(target, { name: 'open' }, () => true)
      }
      return this
    } catch (error) {
      await this.close()
      throw error
    }
  }

  listUsers(target: Target): Promise<readonly HsmUser[]> {
    return this.#run(target, { name: 'listUsers' }, (connections) => {
      const lists = connections.map(({ to }): readonly ListedUser[] => to.hsm.users)
      return mergeUserListings(lists, this.#isCmu)
    })
  }

  async ping(target: Target): Promise<void> {
    await this.#run(target, { name: 'ping' }, () => true)
  }

  readQuorum(target: Target): Promise<Quorum> {
    return this.#run(target, { name: 'quorum' }, (connections) => ({
      change: quorumOf(connections, SERVICE.userManagement),
      replicate: this.#isCmu ? quorumOf(connections, SERVICE.cloning) : 0,
    }))
  }

  login(target: Target, user: HsmUserRef, password: Secret, options: LoginOptions) {
    const { switches } = this.hsms.fleet
    const request = { op: 'login', ...user, password: password.reveal() } as const
    const allConnections = this.#connectionsOf(target)
    let signatures: string[] = []
    async function beforeSend(): Promise<void> {
      if (options.signMfa) {
        const digests = allConnections.map((connection) =>
          bytesOf(send(connection, { op: 'challenge' }), 'digest'),
        )
        signatures = (await options.signMfa({ file: Buffer.concat(digests), digests })).map(base64)
      }
      await options.beforeSend()
    }
    function logIn(connection: Connection): HsmReply {
      return send(connection, {
        ...request,
        signature: signatures[allConnections.indexOf(connection)],
      })
    }
    const details = { name: 'login', user: user.name, password, beforeSend }
    return this.#run(target, details, (connections, call) => {
      if (connections.some(({ session }) => session.user !== null))
        throw new Error(`a second login on ${target.id} without a logout`)
      if (call.fault === 'deny')
        return recordOutcome(call, loginAnswer([refused(STATUS.busy)], switches))
      const replies = connections.slice(0, 1).map(logIn)
      if (replies[0]?.ok || switches.cliWrongPasswordCounts === 'every-hsm')
        replies.push(...connections.slice(1).map(logIn))
      const answer = loginAnswer(replies, switches)
      if (answer.kind !== 'done') sendAll(connections, { op: 'logout' })
      return recordOutcome(call, answer)
    })
  }

  async logout(): Promise<void> {
    await this.#queue
    if (this.#isBroken) throw failure('disconnected', this.targets[0] as Target)
    sendAll([...this.#connections.values()].flat(), { op: 'logout' })
  }

  setPassword(target: Target, user: HsmUserRef, password: Secret, options: WriteOptions) {
    const request = { op: 'change', ...user, password: password.reveal() } as const
    return this.#write(target, request, {
      name: 'setPassword',
      user: user.name,
      password,
      beforeSend: () => options.beforeSend(this.#isCmu ? 'changePswd' : 'user change-password'),
    })
  }

  createUser(target: Target, user: HsmUserRef, password: Secret, options: WriteOptions) {
    const request = { op: 'create', ...user, password: password.reveal() } as const
    return this.#write(target, request, {
      name: 'createUser',
      user: user.name,
      password,
      beforeSend: () => options.beforeSend(this.#isCmu ? 'createUser' : 'user create'),
    })
  }

  replicate(
    from: Target,
    to: Target,
    user: HsmUser,
    options: WriteOptions,
  ): Promise<UtilityResult> {
    const { switches } = this.hsms.fleet
    const serverId = [...this.#connections.keys()].indexOf(to.id)
    const command = this.#isCmu ? `syncUser ${user.userId} ${serverId}` : 'user replicate'
    const [source] = this.#connectionsOf(from) as [Connection]
    let extracted: HsmReply<{ object: string }> | null = null
    // AWS's page shows two steps, so a late syncUser brings what its source had when it was sent.
    async function beforeSend(): Promise<void> {
      await options.beforeSend(command)
      const userId = user.userId ?? source.to.hsm.findByName(user.name)?.id ?? 0
      if (source.to.isReachable) extracted = send(source, { op: 'extract', userId })
    }
    return this.#run(
      to,
      { name: 'replicate', user: user.name, beforeSend },
      (connections, call) => {
        if (extracted === null) return null
        if (!extracted.ok) return recordOutcome(call, writeAnswer([extracted], switches))
        const adminsDiffer = source.session.user?.name !== connections[0]?.session.user?.name
        if (this.#isCmu && adminsDiffer && switches.syncUserOfficers === 'same')
          return recordOutcome(call, writeAnswer([refused(STATUS.otherAdmin)], switches))
        const { object } = extracted
        const request: HsmRequest = this.#isCmu
          ? { op: 'insert', object }
          : { op: 'replicate', object, locked: user.locked === true }
        return this.#deliver(connections, request, call)
      },
    )
  }

  requestApproval(target: Target, operation: keyof Quorum): Promise<ApprovalToken> {
    const service = operation === 'change' ? SERVICE.userManagement : SERVICE.cloning
    const leftMs = this.hsms.fleet.switches.tokenSeconds * 1000
    return this.#run(target, { name: 'requestApproval' }, (connections, call) => {
      sendAll(connections, { op: 'delete-tokens', scope: 'user' })
      const replies = sendAll(connections, { op: 'token', service })
      if (call.fault === 'deny' || replies.some(({ ok }) => !ok)) return null
      for (const connection of connections)
        this.#tokenEnds.set(connection, this.process.now() + leftMs)
      const file = Buffer.concat(replies.map((reply) => bytesOf(reply, 'record')))
      return { id: 'token', file, digests: [sha256(file)], leftMs }
    })
  }

  approve(target: Target, { file }: ApprovalToken, signatures: readonly ApproverSignature[]) {
    const approvals = signatures.map(({ name, signature }) => ({
      type: 'CO' as const,
      name,
      signature: base64(signature),
    }))
    return this.#run(target, { name: 'approve' }, (connections, call) =>
      this.#deliver(connections, { op: 'approve', data: base64(file), approvals }, call),
    )
  }

  /** Whether a user is logged in. Between two commands, that can only be an admin. */
  get isLoggedIn(): boolean {
    return [...this.#connections.values()].flat().some(({ session }) => session.user)
  }

  /** Ends the connections, which the utility notices only at its next command. */
  drop(isUnreachable: boolean): void {
    this.#noticeMs ??= isUnreachable ? SILENCE_MS : 0
    this.#endLogins()
  }

  async close(): Promise<void> {
    this.#isBroken = true
    this.#closed.abort()
    this.process.sessions.delete(this)
    this.#endLogins()
  }

  #endLogins(): void {
    for (const { to, session } of [...this.#connections.values()].flat())
      to.hsm.closeSession(session)
  }

  #listKeys(target: Target, beforeSend = async () => {}): Promise<readonly TokenKey[]> {
    return this.#run(target, { name: 'listKeys', beforeSend }, (connections) => {
      const replies = connections.map((connection) => {
        const references = [...connection.to.hsm.keys.keys()]
        return send<{ keys: ListedKey[] }>(connection, { op: 'describe-keys', references })
      })
      const lists = replies.flatMap((reply) => (reply.ok ? [reply.keys] : []))
      return lists.length > 0 ? mergeKeyListings(lists) : null
    })
  }

  #replicateKey(from: Target, to: Target, key: TokenKey, options: SendOptions) {
    const [source] = this.#connectionsOf(from) as [Connection]
    let extracted: HsmReply<{ keys: ListedKey[] }> | null = null
    async function beforeSend(): Promise<void> {
      await options.beforeSend()
      const filter = [`key-reference=${key.reference}`]
      if (source.to.isReachable) extracted = send(source, { op: 'extract-keys', filter })
    }
    const details = { name: 'replicateKey', key: key.reference, beforeSend }
    return this.#run(to, details, (connections, call) => {
      if (extracted === null) return null
      const [found] = extracted.ok ? extracted.keys : []
      if (found) return this.#deliver(connections, { op: 'insert-key', key: found }, call)
      const refusal = extracted.ok ? refused(STATUS.noSuchKey) : extracted
      return recordOutcome(call, writeAnswer([refusal], this.hsms.fleet.switches))
    })
  }

  /** Connects to a target's HSMs, and records a failure as a call, so that tests can see it. */
  async #connectOrRecord(target: Target): Promise<Connection[]> {
    try {
      return this.#connectTo(target)
    } catch (error) {
      await this.process.call({ name: 'open', ...(error as HsmFailure).where }, () => null)
      throw error
    }
  }

  /**
   * Opens a connection to each HSM of a target. CloudHSM CLI also finds the running HSMs that its
   * config lacks.
   * @throws {HsmFailure} if an HSM is unreachable, or the cluster has more HSMs than expected
   */
  #connectTo(target: Target): Connection[] {
    const listed = target.hsms.map(({ hsmId }) => hsmId)
    const discovers = !this.#isCmu && this.hsms.fleet.switches.cliDiscovery
    const reached = this.hsms
      .in(target.clusterId)
      .filter(({ state, isReachable }) => state === 'ACTIVE' && isReachable)
      .filter(({ hsmId }) => discovers || listed.includes(hsmId))
    const missing = listed.filter((id) => !reached.some(({ hsmId }) => hsmId === id))
    if (missing.length > 0) {
      const where = { ...locationOf(target), hsmIds: missing }
      throw new HsmFailure('unreachable', [`can't reach ${missing[0]} (${target.region})`], where)
    }
    if (reached.length > listed.length + target.ignored.length)
      throw failure('hsms-changed', target)
    return reached.map((to) => ({ to, session: to.hsm.openSession(!this.#isCmu) }))
  }

  #connectionsOf({ id }: Target): readonly Connection[] {
    const connections = this.#connections.get(id)
    if (connections === undefined) throw new Error(`the session wasn't opened for ${id}`)
    return connections
  }

  #write(
    target: Target,
    request: HsmRequest,
    details: CallDetails & LoginOptions,
  ): Promise<UtilityResult> {
    return this.#run(
      target,
      details,
      (connections, call) => this.#deliver(connections, request, call),
      { kind: 'unknown', text: 'timed out' },
    )
  }

  /** Sends a write to each HSM, except those that refuse it because of the call's fault. */
  #deliver(connections: readonly Connection[], request: HsmRequest, call: Call): UtilityResult {
    const replies = connections.map((connection) => {
      if (this.process.now() >= (this.#tokenEnds.get(connection) ?? Infinity))
        connection.to.hsm.tokens.remove(({ session }) => session === connection.session)
      const isLast = connection === connections.at(-1)
      const fails = call.fault === 'deny' || (call.fault === 'partial' && isLast)
      return fails ? refused(STATUS.refusedByFault) : send(connection, request)
    })
    return recordOutcome(call, writeAnswer(replies, this.hsms.fleet.switches))
  }

  /** Runs a command after all earlier ones. If an HSM is lost, the others still carry it out. */
  #run<T>(
    target: Target,
    { beforeSend, ...details }: CallDetails & Partial<LoginOptions>,
    effect: (connections: readonly Connection[], call: Call) => T | null,
    unsureAnswer: T | null = null,
  ): Promise<T> {
    const result = this.#queue.then(async () => {
      if (this.#isBroken) throw failure('disconnected', target)
      if (this.signal.aborted) throw failure('interrupted', target)
      const connections = this.#connectionsOf(target)
      const where = { ...locationOf(target), hsmIds: connections.map(({ to }) => to.hsmId) }
      await beforeSend?.()
      const answer = await this.process.call(
        { ...details, ...where, actor: connections[0]?.session.user?.name },
        (call) => {
          const isDropped = this.#noticeMs !== null
          const reached = connections.filter(({ to }) => to.isReachable && !isDropped)
          const answered = reached.length > 0 ? effect(reached, call) : null
          if (reached.length === connections.length) return answered
          call.fault ??= 'drop-after'
          return null
        },
        unsureAnswer,
      )
      if (answer !== null) return answer
      if (this.#noticeMs) await this.process.wait(this.#noticeMs, this.#closed.signal)
      throw failure('disconnected', target)
    })
    this.#queue = result.catch((error: unknown) => {
      this.#isBroken = true
      return error instanceof HsmFailure ? undefined : this.close()
    })
    return result
  }
}

function send<T = object>({ to, session }: Connection, request: HsmRequest): HsmReply<T> {
  return handleRequest(to.hsm, session, request) as HsmReply<T>
}

function sendAll(connections: readonly Connection[], request: HsmRequest): HsmReply[] {
  return connections.map((connection) => send(connection, request))
}

function bytesOf(reply: object, field: 'digest' | 'record'): Buffer {
  return Buffer.from(Reflect.get(reply, field), 'base64')
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}

function quorumOf(connections: readonly Connection[], service: number): number {
  return Math.max(...connections.map(({ to }) => requiredApprovals(to.hsm, service)))
}

/** Records an answer as the call's outcome, and returns it. */
function recordOutcome(call: Call, answer: UtilityResult): UtilityResult {
  call.outcome = answer.kind === 'refused' ? answer.reason : answer.kind
  return answer
}

function failure(kind: HsmFailureKind, target: Target): HsmFailure {
  return new HsmFailure(kind, [`the session with ${target.id} broke: ${kind}`], locationOf(target))
}
