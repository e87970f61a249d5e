import { randomBytes } from 'node:crypto'
import { calmConditions, type HsmBehaviour, type HsmConditions } from './behaviour.js'
import { type MaskedObject, type MaskingKey, mask, unmask } from './masked-object.js'
import { passwordMatches, sameRecord, storePassword } from './password.js'
import { digestOf, isSignedBy } from './signature.js'
import { type HsmReply, refused, STATUS } from './status.js'
import { RECORD_BYTES, type Token, Tokens } from './tokens.js'
import { isOfficer, keyOf, type User, type UserType } from './user.js'

/** One connection's login. A session that was closed keeps its user, for requests already on their way. */
export interface Session {
  user: User | null
  /** Through Client SDK 5, which says so where a second factor is missing. */
  readonly sdk5: boolean
  /** What this session was given to sign as a second factor. */
  challenge: Buffer | null
}

/** A signature of an approver over what a token's HSMs handed out, base64. */
export interface Approval {
  readonly type: string
  readonly name: string
  readonly signature: string
}

/** A second factor that is registered with a new password. */
export interface NewFactor {
  /** PEM. */
  readonly publicKey: string
  /** Over what `challenge` handed out, base64: it shows that the private key is there. */
  readonly signature: string
  /** Whether it becomes the quorum key as well. */
  readonly quorumToo: boolean
}

/** Services of an HSM that may want approvals. */
export const SERVICE = { cloning: 2, userManagement: 3 } as const

const TYPES: readonly string[] = ['CO', 'CU', 'PCO', 'PRECO']
const NAME = /^[A-Za-z0-9_]{1,31}$/
const goodLength = (password: string): boolean => password.length >= 7 && password.length <= 32

const NOT_GATED = { ok: true, use: () => undefined } as const

/** What a copy overwrites of a user that exists. */
const takeOver = (existing: User, { password, mofnPubKey, twoFactor, quorumKey, mfaKey }: User): void => {
  Object.assign(existing, { password, mofnPubKey, twoFactor, quorumKey, mfaKey })
}

/** How often users of this HSM logged in, for tests that count. */
export interface LoginCounts {
  ok: number
  failed: number
}

/**
 * One HSM: its users and its rules, without time, network or faults of the line. Every method is one request, and
 * refuses the way a real HSM would.
 */
export class Hsm {
  readonly conditions: HsmConditions = calmConditions()
  /** By `keyOf`. */
  readonly logins = new Map<string, LoginCounts>()
  readonly #users = new Map<string, User>()
  readonly #sessions = new Set<Session>()
  readonly #behaviour: HsmBehaviour
  maskingKey: MaskingKey
  readonly hsmType: string
  readonly tokens: Tokens
  /** Milliseconds since 1970. */
  readonly now: () => number

  constructor(
    maskingKey: MaskingKey,
    behaviour: HsmBehaviour,
    users: readonly User[],
    hsmType: string = 'hsm2m.medium',
    now: () => number = Date.now,
  ) {
    this.now = now
    this.tokens = new Tokens(now)
    this.hsmType = hsmType
    this.maskingKey = maskingKey
    this.#behaviour = behaviour
    for (const user of users) this.#users.set(keyOf(user.type, user.name), { ...user })
  }

  /** Users by ascending ID. */
  get users(): readonly Readonly<User>[] {
    return [...this.#users.values()].sort((a, b) => a.id - b.id)
  }

  find(type: string, name: string): User | undefined {
    return this.#users.get(keyOf(type, name))
  }

  open(sdk5 = false): Session {
    const session: Session = { user: null, sdk5, challenge: null }
    this.#sessions.add(session)
    return session
  }

  close(session: Session): void {
    this.#sessions.delete(session)
    this.tokens.remove((token) => token.session === session)
  }

  /** Open sessions of the user, ours and others'. */
  sessionsOf(user: Readonly<User>): number {
    let count = this.conditions.sessionsElsewhere.get(keyOf(user.type, user.name)) ?? 0
    for (const session of this.#sessions) if (session.user === user) count += 1
    return count
  }

  /** Whether the user's password is `password`; null without such a user. Not a login: nothing is counted. */
  matches(type: string, name: string, password: string): boolean | null {
    const user = this.find(type, name)
    if (!user) return null
    return user.password !== null && passwordMatches(user.password, password)
  }

  /** @param signature the second factor */
  login(session: Session, type: string, name: string, password: string, signature?: string): HsmReply<object> {
    const user = this.find(type, name)
    if (!user) return refused(STATUS.unknownUser)
    if (session.user && session.user !== user) return refused(STATUS.sessionBusy)
    const right = user.password !== null && passwordMatches(user.password, password)
    if (user.locked || !right) return this.refuseLogin(user)
    if (user.twoFactor && signature !== undefined) {
      if (!this.#isSigned(session, user.mfaKey, signature)) return this.refuseLogin(user)
    } else if (user.twoFactor) {
      if (session.sdk5) return refused(STATUS.secondFactorMissing)
      const without = this.#behaviour.loginWithoutSecondFactor
      if (without === 'count') return this.refuseLogin(user)
      if (without === 'refuse') return refused(STATUS.loginFailure)
    }
    this.#count(user).ok += 1
    if (this.#behaviour.loginResetsFailures) user.failures = 0
    session.user = user
    this.#letStaleClientsTry(user)
    return { ok: true }
  }

  /** Applications that don't have the new password log in with the old one, again and again. */
  #letStaleClientsTry(user: User): void {
    const known = this.conditions.staleClients.get(keyOf(user.type, user.name))
    if (!known || sameRecord(known, user.password)) return
    this.setFailures(user, this.#behaviour.lockoutLimit)
  }

  /** Something to sign as a second factor, once. */
  challenge(session: Session): HsmReply<{ digest: string }> {
    session.challenge = randomBytes(32)
    return { ok: true, digest: session.challenge.toString('base64') }
  }

  #isSigned(session: Session, publicKey: string | undefined, signature: string): boolean {
    const { challenge } = session
    session.challenge = null
    return challenge !== null && isSignedBy(publicKey, challenge, signature)
  }

  /** Begins an approval. One officer has one at a time for a service. */
  makeToken(session: Session, service: number): HsmReply<{ record: string }> {
    const { user } = session
    if (user === null || !isOfficer(user)) return refused(STATUS.notPermitted)
    if (this.tokens.active.some(({ owner, service: its }) => owner === user && its === service)) {
      return refused(STATUS.tokenExists)
    }
    if (this.tokens.isFull) return refused(STATUS.tokensFull)
    const token = this.tokens.make(session, user, service, this.conditions.tokenSeconds ?? this.#behaviour.tokenSeconds)
    return { ok: true, record: token.record.toString('base64') }
  }

  /**
   * Takes signatures over the data that the HSMs of a token handed out together.
   * @param data base64
   */
  approveToken(session: Session, data: string, approvals: readonly Approval[]): HsmReply<object> {
    const bytes = Buffer.from(data, 'base64')
    const isIn = ({ record }: Token): boolean => {
      for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
        if (bytes.subarray(at, at + RECORD_BYTES).equals(record)) return true
      }
      return false
    }
    const token = this.tokens.active.find((one) => one.session === session && isIn(one))
    if (!token) return refused(STATUS.noToken)
    const digest = digestOf(bytes)
    for (const { type, name, signature } of approvals) {
      const approver = this.find(type, name) ?? this.find('PCO', name)
      const isRight = isOfficer(approver ?? null) && approver?.mofnPubKey === true
      if (!isRight || !isSignedBy(approver.quorumKey, digest, signature)) return refused(STATUS.badApproval)
      token.approvers.add(approver.name.toLowerCase())
    }
    return { ok: true }
  }

  deleteTokens(session: Session, scope: 'user' | 'all'): HsmReply<object> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    this.tokens.remove(({ owner }) => scope === 'all' || owner === session.user)
    return { ok: true }
  }

  /** A login that fails and counts. A locked user's count stays at the limit. */
  refuseLogin(user: User): HsmReply<never> {
    this.#count(user).failed += 1
    if (!user.locked) this.setFailures(user, user.failures + 1)
    return refused(STATUS.loginFailure)
  }

  /** Sets the count, and the lock with it. */
  setFailures(user: User, failures: number): void {
    user.failures = failures
    user.locked = failures >= this.#behaviour.lockoutLimit
  }

  /** Whether it has too much to do for a request, and does nothing. */
  turnsAway(): boolean {
    if (this.conditions.busy === 0) return false
    this.conditions.busy -= 1
    return true
  }

  logout(session: Session): HsmReply<object> {
    if (!session.user) return refused(STATUS.notPermitted)
    session.user = null
    this.tokens.remove((token) => token.session === session)
    return { ok: true }
  }

  /** @param factor is registered in the same step */
  changePassword(session: Session, type: string, name: string, password: string, factor?: NewFactor): HsmReply<object> {
    const user = this.find(type, name)
    const own = user !== undefined && session.user === user
    if (!own && !isOfficer(session.user)) return refused(STATUS.notPermitted)
    if (!TYPES.includes(type)) return refused(STATUS.invalidUserType)
    if (!user) return refused(STATUS.noSuchUser)
    if (!goodLength(password)) return refused(STATUS.passwordLength)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    const isGated = !own || this.#behaviour.quorumGatesOwnPassword
    const approved = isGated ? this.#approved(session, SERVICE.userManagement) : NOT_GATED
    if (!approved.ok) return approved
    if (!own && this.sessionsOf(user) > 0) return refused(STATUS.loggedInElsewhere)
    if (factor && !this.#isSigned(session, factor.publicKey, factor.signature)) return refused(STATUS.badApproval)
    approved.use()
    user.password = storePassword(password)
    this.setFailures(user, 0)
    this.#register(user, factor)
    // A change activates the first officer.
    if (user.type === 'PRECO') this.#rename(user, 'CO', user.name)
    return { ok: true }
  }

  /** What is registered beside a password once that was changed. */
  #register(user: User, factor: NewFactor | undefined): void {
    const drops = this.#behaviour.changeDropsRegistrations
    if (factor?.quorumToo) Object.assign(user, { mofnPubKey: true, quorumKey: factor.publicKey })
    else if (drops) Object.assign(user, { mofnPubKey: false, quorumKey: undefined })
    if (factor) Object.assign(user, { twoFactor: true, mfaKey: factor.publicKey })
    else if (drops) Object.assign(user, { twoFactor: false, mfaKey: undefined })
  }

  /** Whether enough officers have approved an operation of a service; `use` once it is done. */
  #approved(session: Session, service: number): HsmReply<{ use: () => void }> {
    const needed = this.mValue(service)
    if (needed <= 1) return NOT_GATED
    const token = this.tokens.active.find((one) => one.session === session && one.service === service)
    if (!token || token.approvers.size === 0) return refused(STATUS.quorumRequired)
    if (token.approvers.size < needed) return refused(STATUS.tooFewApprovals)
    return { ok: true, use: () => this.tokens.remove((one) => one === token) }
  }

  createUser(session: Session, type: string, name: string, password: string): HsmReply<object> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    if (!TYPES.includes(type)) return refused(STATUS.invalidUserType)
    if (!NAME.test(name)) return refused(STATUS.invalidInput)
    if (!goodLength(password)) return refused(STATUS.passwordLength)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    const approved = this.#approved(session, SERVICE.userManagement)
    if (!approved.ok) return approved
    if (this.#named(name)) return refused(STATUS.nameTaken)
    if (this.conditions.full) return refused(STATUS.full)
    approved.use()
    this.put({
      id: this.#freeId(),
      type: type as UserType,
      name,
      password: storePassword(password),
      mofnPubKey: false,
      twoFactor: false,
      failures: 0,
      locked: false,
    })
    return { ok: true }
  }

  /** @returns the deleted user as a masked object, so that the utility can roll back */
  deleteUser(session: Session, type: string, name: string): HsmReply<{ undo: MaskedObject }> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    if (!TYPES.includes(type)) return refused(STATUS.invalidUserType)
    const user = this.find(type, name)
    if (!user) return refused(STATUS.noSuchUser)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    const approved = this.#approved(session, SERVICE.userManagement)
    if (!approved.ok) return approved
    if (this.sessionsOf(user) > 0) return refused(STATUS.loggedInElsewhere)
    approved.use()
    this.remove(user)
    return { ok: true, undo: mask(this.maskingKey, user, this.hsmType) }
  }

  extract(session: Session, userId: number): HsmReply<{ object: MaskedObject }> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    const user = this.#numbered(userId)
    return user ? { ok: true, object: mask(this.maskingKey, user, this.hsmType) } : refused(STATUS.noSuchUser)
  }

  insert(session: Session, object: MaskedObject): HsmReply<object> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    const incoming = unmask(this.maskingKey, object, this.hsmType)
    if (!incoming) return refused(STATUS.cannotUnmask)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    const approved = this.#approved(session, SERVICE.cloning)
    if (!approved.ok) return approved
    const named = this.#named(incoming.name)
    const numbered = this.#numbered(incoming.id)
    const existing = this.#behaviour.syncUserMatches === 'id' ? numbered : named
    if (!existing) {
      if (named) return refused(STATUS.alreadyCreated)
      if (this.conditions.full) return refused(STATUS.full)
      approved.use()
      this.put({ ...incoming, id: numbered ? this.#freeId() : incoming.id })
      return { ok: true }
    }
    const policy = this.conditions.syncRefuses ? 'refuse' : this.#behaviour.syncUserExisting
    if (policy === 'ignore') {
      approved.use()
      return { ok: true }
    }
    // Matched by ID, the name must not end up twice.
    if (policy === 'refuse' || (named && named !== existing)) return refused(STATUS.alreadyCreated)
    if (this.#behaviour.syncUserOntoLoggedIn === 'deny' && this.sessionsOf(existing) > 0) {
      return refused(STATUS.loggedInElsewhere)
    }
    approved.use()
    this.#rename(existing, incoming.type, incoming.name)
    takeOver(existing, incoming)
    if (this.#behaviour.syncResetsFailures) this.setFailures(existing, 0)
    return { ok: true }
  }

  /**
   * Takes a user over from a clone: creates it, or gives the one that exists the password, provided that type, lock, second
   * factor and quorum key are equal. A user of that name keeps its ID.
   * @param locked whether the user is locked where it comes from
   */
  replicate(session: Session, object: MaskedObject, locked: boolean): HsmReply<object> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    const incoming = unmask(this.maskingKey, object, this.hsmType)
    if (!incoming) return refused(STATUS.cannotUnmask)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    const { quorumGatesReplicate } = this.#behaviour
    if (quorumGatesReplicate && this.mValue(SERVICE.userManagement) > 1) return refused(STATUS.quorumRequired)
    const existing = this.#named(incoming.name)
    if (!existing) {
      if (this.conditions.full) return refused(STATUS.full)
      const id = this.#numbered(incoming.id) ? this.#freeId() : incoming.id
      const created = { ...incoming, id }
      if (locked) this.setFailures(created, this.#behaviour.lockoutLimit)
      this.put(created)
      return { ok: true }
    }
    const same =
      existing.type === incoming.type &&
      existing.locked === locked &&
      existing.twoFactor === incoming.twoFactor &&
      existing.mofnPubKey === incoming.mofnPubKey
    if (!same) return refused(STATUS.attributesDiffer)
    if (sameRecord(existing.password, incoming.password)) return { ok: true }
    const policy = this.conditions.syncRefuses ? 'refuse' : this.#behaviour.userReplicateExisting
    if (policy === 'ignore') return { ok: true }
    if (policy === 'refuse') return refused(STATUS.alreadyCreated)
    const ours = session.user === existing ? 1 : 0
    if (this.#behaviour.syncUserOntoLoggedIn === 'deny' && this.sessionsOf(existing) > ours) {
      return refused(STATUS.loggedInElsewhere)
    }
    takeOver(existing, incoming)
    if (this.#behaviour.syncResetsFailures) this.setFailures(existing, 0)
    return { ok: true }
  }

  /** Brings a deleted user back under its ID. */
  restore(session: Session, object: MaskedObject): HsmReply<object> {
    if (!isOfficer(session.user)) return refused(STATUS.notPermitted)
    const user = unmask(this.maskingKey, object, this.hsmType)
    if (!user) return refused(STATUS.cannotUnmask)
    if (this.conditions.limitedWrite) return refused(STATUS.limitedWrite)
    if (this.#named(user.name)) return refused(STATUS.nameTaken)
    this.put(user)
    return { ok: true }
  }

  /** Approvals needed for user management (service 3) or cloning (service 2); 0 when no quorum is set. */
  mValue(service: number): number {
    if (service === SERVICE.userManagement) return this.conditions.quorum
    return service === SERVICE.cloning ? this.conditions.cloningQuorum : 0
  }

  /** Adds or replaces a user without any checks: for faults. */
  put(user: User): void {
    this.#users.set(keyOf(user.type, user.name), user)
  }

  /** Removes a user without any checks: for faults. */
  remove(user: User): void {
    this.#users.delete(keyOf(user.type, user.name))
  }

  /** Forgets all users and takes these. */
  replaceUsers(users: readonly Readonly<User>[]): void {
    this.#users.clear()
    for (const user of users) this.put({ ...user })
  }

  #named(name: string): User | undefined {
    for (const user of this.#users.values()) if (user.name.toLowerCase() === name.toLowerCase()) return user
    return undefined
  }

  #numbered(id: number): User | undefined {
    for (const user of this.#users.values()) if (user.id === id) return user
    return undefined
  }

  #freeId(): number {
    let highest = 0
    for (const { id } of this.#users.values()) highest = Math.max(highest, id)
    return highest + 1
  }

  #rename(user: User, type: UserType, name: string): void {
    this.remove(user)
    user.type = type
    user.name = name
    this.put(user)
  }

  #count(user: User): LoginCounts {
    const key = keyOf(user.type, user.name)
    const counts = this.logins.get(key) ?? { ok: 0, failed: 0 }
    this.logins.set(key, counts)
    return counts
  }
}
