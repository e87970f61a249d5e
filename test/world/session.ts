import type { HsmUser, HsmUserRef } from '../../src/common/hsm-user.js'
import type { Secret } from '../../src/common/secret.js'
import { SILENT_AFTER_MS } from '../../src/common/silence.js'
import {
  type Answer,
  type ApprovalToken,
  type CommandOptions,
  HsmFailure,
  type HsmFailureKind,
  type HsmSession,
  type Quorum,
  type RefusalReason,
  type TokenKey,
  type WriteOptions,
} from '../../src/hsm/hsm-client.js'
import { type Target, type TargetId, whereOf } from '../../src/hsm/target.js'
import { type Account, ADMINS, type Hsm, LOCKS_AT } from './fleet.js'
import { nameOf } from './passwords.js'
import { type Call, type CallName, never, type Process, type Subject } from './process.js'

export const RESPONSE_TIMEOUT_MS = 60_000

const DONE: Answer = { kind: 'done' }
const refused = (reason: RefusalReason): Answer => ({ kind: 'refused', reason, text: reason })
/** No rule depends on these words, so they're the same for both utilities. */
const COMMANDS = {
  setPassword: 'user change-password',
  createUser: 'user create',
  replicate: 'user replicate',
} as const

const ARRIVES_LATE: readonly Call['fault'][] = ['late', 'kill-late', 'given-up']
const NEVER_ARRIVES: readonly Call['fault'][] = ['fail', 'lost', 'busy']

const TOKEN = { file: new Uint8Array(), digests: [] }

/** Either utility, as `hsm-client.ts` describes it. */
export class Session implements HsmSession {
  /** The HSMs of each target that answered when the session began, and their addresses then. */
  readonly #connected = new Map<TargetId, Map<Hsm, string>>()
  #state: 'idle' | 'busy' | 'broken' | 'closed' = 'idle'

  private constructor(
    private readonly process: Process,
    private readonly targets: readonly Target[],
    private readonly signal: AbortSignal,
  ) {}

  static async open(
    process: Process,
    targets: readonly Target[],
    signal: AbortSignal,
  ): Promise<Session> {
    const session = new Session(process, targets, signal)
    for (const target of targets) await session.#connect(target)
    process.resources.set(session, () => session.#logOut())
    return session
  }

  async #connect(target: Target): Promise<void> {
    const { world } = this.process
    // CloudHSM CLI finds the other HSMs of a cluster by itself.
    const found =
      world.utility === 'cmu'
        ? []
        : world.cluster(target.clusterId).hsms.filter((hsm) => hsm.answers)
    const connected = new Map(found.map((hsm) => [hsm, hsm.address as string]))
    for (const { hsmId, eniIp } of target.hsms) connected.set(world.hsm(hsmId), eniIp)
    this.#connected.set(target.id, connected)
    await this.#command('open', { target }, () => DONE)
    const isListed = ({ id }: Hsm) =>
      target.ignored.includes(id) || target.hsms.some(({ hsmId }) => hsmId === id)
    if (!found.every(isListed)) throw this.#break('hsms-changed', target, [])
    if ([...connected.keys()].some((hsm) => hsm.hasSharedAddress))
      throw this.#break('shared-address', target)
  }

  async listUsers(): Promise<ReadonlyMap<TargetId, readonly HsmUser[]>> {
    const lists = new Map<TargetId, readonly HsmUser[]>()
    for (const target of this.targets) {
      await this.#command('listUsers', { target }, (hsms) => {
        const names = new Set(hsms.flatMap(({ accounts }) => [...accounts.keys()]))
        const rows = [...names].map((name) =>
          rowOf(name, hsms, this.process.world.utility === 'cmu'),
        )
        lists.set(target.id, rows)
        return DONE
      })
    }
    return lists
  }

  async quorum(target: Target): Promise<Quorum> {
    await this.#command('quorum', { target }, () => DONE)
    return { change: this.process.world.cluster(target.clusterId).quorum, replicate: 0 }
  }

  async listKeys(target: Target): Promise<readonly TokenKey[]> {
    const cluster = this.process.world.cluster(target.clusterId)
    const user = cluster.hsms.flatMap(({ logins }) => logins.get(this) ?? [])[0] ?? ''
    await this.#command('listKeys', { target, user }, () => DONE)
    return [...cluster.keys].flatMap(([label, names]) => {
      const users = names.map((name) => ({ name, isEverywhere: true }))
      const key = { reference: label, label, identity: label, owner: names[0] ?? null, users }
      return names.includes(user) ? { ...key, hasCheckValue: true, isOnEveryHsm: true } : []
    })
  }

  login(
    target: Target,
    { name }: HsmUserRef,
    secret: Secret,
    options: CommandOptions,
  ): Promise<Answer> {
    const password = nameOf(secret)
    const login = (hsms: readonly Hsm[]): Answer => {
      const accepting = hsms.filter(({ accounts }) => {
        const account = accounts.get(name)
        if (account === undefined) return false
        const accepts =
          account.password === password &&
          account.failures < LOCKS_AT &&
          (!account.mfa || !!options.mfa)
        account.failures = accepts ? 0 : account.failures + 1
        return accepts
      })
      // As in the model, a login to a cluster fails if one of its HSMs refuses it.
      if (accepting.length < hsms.length) return refused('login-refused')
      if (this.process.resources.has(this) && this.process.state !== 'killed') {
        for (const hsm of hsms) hsm.logins.set(this, name)
      }
      return DONE
    }
    return this.#command('login', { target, user: name, password }, login, options)
  }

  async logout(): Promise<void> {
    await this.#command('logout', { target: this.targets[0] as Target }, () => {
      this.#logOut()
      return DONE
    })
  }

  setPassword(
    target: Target,
    { name }: HsmUserRef,
    secret: Secret,
    options: WriteOptions,
  ): Promise<Answer> {
    const password = nameOf(secret)
    return this.#write('setPassword', { target, user: name, password }, options, (hsms, set) => {
      const hsmsWithUser = hsms.filter(({ accounts }) => accounts.has(name))
      if (hsmsWithUser.length < hsms.length)
        return refused(hsmsWithUser.length === 0 ? 'no-such-user' : 'inconsistent')
      return set(hsms, (hsm) => ({
        id: hsm.account(name).id,
        password,
        mfa: options.mfa !== undefined,
      }))
    })
  }

  createUser(
    target: Target,
    { name }: HsmUserRef,
    secret: Secret,
    options: WriteOptions,
  ): Promise<Answer> {
    const password = nameOf(secret)
    return this.#write('createUser', { target, user: name, password }, options, (hsms, set) => {
      const lacking = hsms.filter(({ accounts }) => !accounts.has(name))
      if (lacking.length === 0) return refused('user-exists')
      const freeId = ({ accounts }: Hsm) =>
        Math.max(...[...accounts.values()].map(({ id }) => id)) + 1
      return set(lacking, (hsm) => ({ id: freeId(hsm), password, mfa: options.mfa !== undefined }))
    })
  }

  /** `syncUser` selects by user ID, whatever name that ID has on either HSM. */
  async replicate(
    from: Target,
    target: Target,
    user: HsmUser,
    options: WriteOptions,
  ): Promise<Answer> {
    const { world } = this.process
    this.#requireAdmin(from)
    const lost = this.#lostOf(from)
    if (lost !== null) await this.#fail(from, lost)
    const source = world.hsm(from.id)
    const origin = [...source.accounts].find(([, { id }]) => id === user.userId)
    if (origin === undefined) return refused('no-such-user')
    const [name, { id, password, mfa }] = origin
    return this.#write(
      'replicate',
      { target, user: name, password, detail: from.id },
      options,
      (hsms, set) => {
        const isOther = ({ accounts }: Hsm) =>
          [...accounts].some(([other, has]) => (has.id === id) !== (other === name))
        if (world.syncUser === 'refuses' || hsms.some(isOther))
          return refused('replication-refused')
        // It carries what its source has when it arrives.
        const carried = source.accounts.get(name)?.password ?? password
        return world.syncUser === 'ignores'
          ? DONE
          : set(hsms, () => ({ id, password: carried, mfa }))
      },
    )
  }

  async requestApproval(target: Target): Promise<ApprovalToken> {
    this.#requireAdmin(target)
    return { ...TOKEN, id: target.id, leftMs: 600_000 }
  }

  async approve(): Promise<Answer> {
    return DONE
  }

  async close(): Promise<void> {
    this.#state = 'closed'
    this.#logOut()
    if (this.process.state !== 'killed') this.process.resources.delete(this)
  }

  #logOut(): void {
    for (const hsms of this.#connected.values())
      for (const hsm of hsms.keys()) hsm.logins.delete(this)
  }

  #requireAdmin(target: Target): void {
    if (
      target.hsms.every(({ hsmId }) =>
        ADMINS.includes(this.process.world.hsm(hsmId).logins.get(this) ?? ''),
      )
    )
      return
    throw new Error(`the admin isn't logged in to ${target.id}`)
  }

  async #write(
    name: keyof typeof COMMANDS,
    subject: Subject & { target: Target; user: string },
    options: WriteOptions,
    change: (hsms: readonly Hsm[], set: (hsms: readonly Hsm[], to: NewAccount) => Answer) => Answer,
  ): Promise<Answer> {
    const { target, user } = subject
    this.#requireAdmin(target)
    const write = (hsms: readonly Hsm[], call: Call): Answer => {
      const needsApproval =
        name !== 'replicate' && this.process.world.cluster(target.clusterId).quorum > 1
      if (needsApproval && options.approval?.id !== target.id) return refused('quorum')
      const isInUse = ({ logins, accounts }: Hsm) =>
        accounts.has(user) && [...logins.values()].includes(user)
      // Each HSM answers for itself, and the utility shows one refusal.
      const inUse = name === 'createUser' ? [] : hsms.filter(isInUse)
      if (inUse.length === hsms.length) return refused('user-logged-in')
      return change(hsms, (changing, to) => {
        const willing = changing.filter((hsm) => !inUse.includes(hsm))
        this.#setAccounts(call.fault === 'partial' ? willing.slice(0, -1) : willing, user, to)
        if (inUse.length > 0) return refused('user-logged-in')
        return call.fault === 'partial' ? { kind: 'failed', text: 'failed on one HSM' } : DONE
      })
    }
    const beforeSend = () => options.beforeSend(COMMANDS[name])
    return this.#command(name, subject, write, { ...options, beforeSend })
  }

  #setAccounts(hsms: readonly Hsm[], user: string, to: NewAccount): void {
    for (const hsm of hsms) {
      const kept = hsm.ignoresChanges ? hsm.accounts.get(user) : undefined
      const account = kept ?? { ...to(hsm), setBy: this.process.rotationId }
      hsm.accounts.set(user, { ...account, failures: 0 })
    }
  }

  /**
   * @param effect gets the HSMs that the command reaches; it's called when the command arrives, if
   *   it does
   */
  async #command(
    name: CallName,
    subject: Subject & { target: Target },
    effect: (hsms: readonly Hsm[], call: Call) => Answer,
    options?: CommandOptions,
  ): Promise<Answer> {
    const { process } = this
    const { target } = subject
    this.#requireReady(name, target)
    if (options !== undefined && this.signal.aborted) throw this.#break('disconnected', target)
    // It stays broken if one of these throws.
    this.#state = 'broken'
    if (options?.mfa !== undefined) await options.mfa.sign(TOKEN)
    if (options !== undefined) await options.beforeSend()
    this.#state = 'busy'
    const call = process.begin(name, subject)
    if (call === null) return never()

    const { fault } = call
    const latency = process.world.latency()
    let answer = refused('busy')
    const arrive = () => {
      const hsms = [...(this.#connected.get(target.id) ?? [])]
        .filter(isConnected)
        .map(([hsm]) => hsm)
      if (hsms.length === 0) return
      answer = effect(hsms, call)
      process.world.tookEffect(call, answer.kind === 'refused' ? answer.reason : answer.kind, hsms)
    }
    if (ARRIVES_LATE.includes(fault)) process.world.time.after(process.world.lateness(), arrive)
    await process.world.time.wait(latency)
    if (![...ARRIVES_LATE, ...NEVER_ARRIVES].includes(fault)) arrive()
    const lost = this.#lostOf(target)
    call.isCutOff = lost !== null
    if (process.state !== 'running') await process.awake()

    const onlyReads = options === undefined
    if (fault === 'lost') await this.#listen(RESPONSE_TIMEOUT_MS - latency, onlyReads)
    if (fault === 'given-up') {
      await this.#listen(SILENT_AFTER_MS, onlyReads)
      process.interrupt.abort('SIGINT')
    }
    const interruption = this.#interruption(fault, onlyReads)
    if (interruption !== null) throw this.#break(interruption, target)
    if (lost !== null) await this.#fail(target, lost, onlyReads)
    if (onlyReads) this.#requireList(fault, target)
    if (this.#state === 'busy') this.#state = 'idle'
    return this.#worded(answer, call)
  }

  #requireReady(name: CallName, target: Target): void {
    if (this.#state !== 'idle')
      throw new Error(`${name} on ${target.id} in a session that is ${this.#state}`)
    if (!this.#connected.has(target.id))
      throw new Error(`${name} on ${target.id}, which the session doesn't have`)
  }

  /** Why no answer comes at all, or null if one does. */
  #interruption(fault: Call['fault'], onlyReads: boolean): HsmFailureKind | null {
    if (fault === 'fail' || fault === 'late' || fault === 'given-up') return 'disconnected'
    if (onlyReads && this.signal.aborted) return 'disconnected'
    return fault === 'lost' ? 'not-responding' : null
  }

  /** A command that only reads has no `Answer` that could carry these faults. */
  #requireList(fault: Call['fault'], target: Target): void {
    if (fault === 'busy') throw this.#break('busy', target)
    if (fault === 'no-answer') throw this.#break('not-understood', target)
  }

  /** The answer as the utility puts it. */
  #worded(answer: Answer, { name, fault }: Call): Answer {
    if (fault === 'no-answer') return { kind: 'unknown', text: 'no clear answer' }
    if (answer.kind === 'done') return answer
    const worded = this.process.world.wording(answer, fault === 'partial' && name !== 'login')
    // A login that fails in unknown words counts as refused.
    return name === 'login' && worded.kind === 'failed' ? refused('login-refused') : worded
  }

  /**
   * The result of `cluster hsm-info`: null if every HSM is connected, otherwise those that refuse
   * connections.
   */
  #lostOf(target: Target): readonly Hsm['id'][] | null {
    const lost = [...(this.#connected.get(target.id) ?? [])].filter(
      (connection) => !isConnected(connection) && !target.ignored.includes(connection[0].id),
    )
    if (lost.length === 0) return null
    return lost
      .filter(([hsm, address]) => hsm.network !== 'silent' || hsm.address !== address)
      .map(([{ id }]) => id)
  }

  async #fail(target: Target, refusing: readonly Hsm['id'][], onlyReads = false): Promise<never> {
    if (refusing.length > 0) throw this.#break('unreachable', target, refusing)
    this.process.world.observer?.waits(this.process, target.id)
    await this.#listen(RESPONSE_TIMEOUT_MS, onlyReads)
    throw this.#break(this.signal.aborted ? 'disconnected' : 'not-responding', target)
  }

  /** The signal ends a read at once, and any other command once it's silent. */
  async #listen(ms: number, onlyReads: boolean): Promise<void> {
    await this.process.wait(SILENT_AFTER_MS, onlyReads ? this.signal : undefined)
    await this.process.wait(ms - SILENT_AFTER_MS, this.signal)
  }

  #break(kind: HsmFailureKind, target: Target, atFault?: readonly Hsm['id'][]): HsmFailure {
    this.#state = 'broken'
    this.#logOut()
    const where = whereOf(target)
    return new HsmFailure(kind, kind, {
      ...where,
      hsmIds: atFault ?? (where.hsmIds.length === 1 ? where.hsmIds : []),
    })
  }
}

type NewAccount = (hsm: Hsm) => Pick<Account, 'id' | 'password' | 'mfa'>

const isConnected = ([hsm, address]: readonly [Hsm, string]): boolean =>
  hsm.answers && hsm.address === address

/** CMU shows one HSM, with IDs and failed logins. CloudHSM CLI merges the HSMs of a cluster. */
const rowOf = (name: string, hsms: readonly Hsm[], isCmu: boolean): HsmUser => {
  const accounts = hsms.flatMap((hsm) => hsm.accounts.get(name) ?? [])
  const { id, failures, mfa } = accounts[0] as Account
  const locked = accounts.filter((account) => account.failures >= LOCKS_AT).length
  const inconsistent = [
    ...(accounts.length < hsms.length ? ['cluster-coverage'] : []),
    ...(locked > 0 && locked < accounts.length ? ['locked'] : []),
    ...(accounts.some((account) => account.mfa !== mfa) ? ['mfa'] : []),
  ]
  return {
    type: ADMINS.includes(name) ? 'CO' : 'CU',
    name,
    userId: isCmu ? id : null,
    mofnPubKey: false,
    loginFailureCount: isCmu ? failures : null,
    mfa,
    locked: isCmu ? null : locked === accounts.length,
    inconsistent,
  }
}
