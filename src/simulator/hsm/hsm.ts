import { randomBytes } from 'node:crypto'
import type { Switches } from '../core/switches.js'
import type { ListedKey, StoredKey } from './key.js'
import type { LoginRequest } from './protocol.js'
import { type HsmReply, OK, refused, STATUS } from './status.js'
import { isSignedBy, Tokens } from './tokens.js'
import {
  hasPassword,
  isSameHash,
  type PasswordHash,
  type Session,
  type User,
  type UserName,
  userMapKey,
} from './user.js'

/** What the fleet file says about the behavior of all HSMs. */
export interface HsmRules extends Switches {
  /** Consecutive failed logins that lock a user. */
  readonly lockoutLimit: number
}

/** All logins of one user on one HSM. Unlike its failures, they are never reset. */
export interface LoginCounts {
  ok: number
  failed: number
}

/** The state that faults change while the HSM runs. The maps are keyed by `userMapKey`. */
class Conditions {
  readonly applicationSessions = new Map<string, number>()
  /** The password that a user's applications keep using, until that locks the user. */
  readonly staleClients = new Map<string, PasswordHash>()
  /** Approvals required for user management and for cloning; 0 without a quorum. */
  quorum = 0
  cloningQuorum = 0
  /** How long a quorum token is valid. Unless it's null, it overrides the switch of that name. */
  tokenSeconds: number | null = null
  wrongMaskingKey: Buffer | null = null
  /** How many more requests are throttled. */
  busyRequests = 0
  full = false
  enforcesMtls = false
  /** Whether a migration is in progress, so that users can't be changed. */
  limitedWrite = false
  /** Whether it refuses to overwrite a user with a copy, whatever `syncUserExisting` says. */
  refusesOverwrite = false
}

/**
 * One HSM's users, keys, sessions and logins, without a network. `handleRequest` dispatches to its
 * other operations.
 */
export class SimulatedHsm {
  readonly conditions = new Conditions()
  readonly tokens = new Tokens()
  /** The login counts, by `userMapKey`. */
  readonly logins = new Map<string, LoginCounts>()
  /** The keys by reference, the oldest first. */
  keys = new Map<string, StoredKey>()
  readonly #users = new Map<string, User>()
  readonly #sessions = new Set<Session>()

  /** @param familyKey the masking key that clones share; 32 bytes */
  constructor(
    private readonly familyKey: Buffer,
    readonly rules: HsmRules,
    readonly originalUsers: readonly Readonly<User>[],
    readonly hsmType = 'hsm2m.medium',
  ) {
    this.replaceUsers(originalUsers)
  }

  /** The key that encrypts copied users. It's the family's, unless a fault has replaced it. */
  get maskingKey(): Buffer {
    return this.conditions.wrongMaskingKey ?? this.familyKey
  }

  /** The users, by ascending ID. */
  get users(): readonly Readonly<User>[] {
    return [...this.#users.values()].sort((a, b) => a.id - b.id)
  }

  /** Returns the user with this type and name. The name's case is ignored, and CO finds a PCO. */
  find(user: UserName): User | undefined {
    return this.#users.get(userMapKey(user))
  }

  /** Returns the user with this name, whatever its type. The name's case is ignored. */
  findByName(name: string): User | undefined {
    return [...this.#users.values()].find((user) => user.name.toLowerCase() === name.toLowerCase())
  }

  /** Returns the user that has this ID on this HSM. */
  findById(id: number): User | undefined {
    return [...this.#users.values()].find((user) => user.id === id)
  }

  /** Returns the ID for a new user, which is one above the highest. */
  nextId(): number {
    return (this.users.at(-1)?.id ?? 0) + 1
  }

  /** Stores a user, replacing any with the same type and name. */
  put(user: User): void {
    this.#users.set(userMapKey(user), user)
  }

  /** Removes a user without any checks. Its keys stay. */
  remove(user: User): void {
    for (const key of this.rules.keyOwnerMatches === 'id' ? this.keys.values() : []) {
      if (key.ownerId === undefined && key.owner === user.name.toLowerCase())
        this.keys.set(key.reference, { ...key, ownerId: user.id })
    }
    this.#users.delete(userMapKey(user))
  }

  /** Returns a key with the name of the user who owns it now, which is null if there is none. */
  withCurrentOwner({ ownerId, ...key }: StoredKey): ListedKey {
    if (ownerId === undefined) return key
    return { ...key, owner: this.findById(ownerId)?.name.toLowerCase() ?? null }
  }

  /** Changes a user's type and name in place, so that it keeps its ID and its sessions. */
  rename(user: User, { type, name }: Pick<User, 'type' | 'name'>): void {
    this.remove(user)
    this.put(Object.assign(user, { type, name }))
  }

  /** Replaces all users with copies of these. */
  replaceUsers(users: readonly Readonly<User>[]): void {
    this.#users.clear()
    for (const user of users) this.put({ ...user })
  }

  /** Sets a user's count of failed logins, and locks or unlocks the user accordingly. */
  setFailures(user: User, failures: number): void {
    user.failures = failures
    user.locked = failures >= this.rules.lockoutLimit
  }

  /**
   * Tells whether a user has a password, or returns null if the user doesn't exist. This doesn't
   * count as a login.
   */
  matches(name: UserName, password: string): boolean | null {
    const user = this.find(name)
    return user ? hasPassword(user, password) : null
  }

  /** Opens a session without a login. `sdk5` is true for CloudHSM CLI, and false for CMU. */
  openSession(sdk5 = false): Session {
    const session: Session = { user: null, sdk5, challenge: null }
    this.#sessions.add(session)
    return session
  }

  /** Ends a session, and deletes its quorum tokens. */
  closeSession(session: Session): void {
    this.#sessions.delete(session)
    this.tokens.remove((token) => token.session === session)
  }

  /** Counts a user's sessions, both of utilities and of applications. */
  sessionCount(user: Readonly<User>): number {
    let count = this.conditions.applicationSessions.get(userMapKey(user)) ?? 0
    for (const session of this.#sessions) if (session.user === user) count += 1
    return count
  }

  /**
   * Logs a session in. A wrong password or signature counts toward the user's lockout. If stale
   * clients still use another password, they lock the user right after a successful login.
   */
  login(session: Session, { password, signature, ...name }: LoginRequest): HsmReply {
    const user = this.find(name)
    if (!user) return refused(STATUS.unknownUser)
    // Assumed: a connection has one user at a time, and a locked user gets no error of its own.
    if (session.user && session.user !== user) return refused(STATUS.sessionBusy)
    if (user.locked || !hasPassword(user, password)) return this.failLogin(user)
    const mfa = user.mfa ? this.#checkMfa(session, user, signature) : OK
    if (!mfa.ok) return mfa
    this.#countLogin(user, 'ok')
    if (this.rules.loginResetsFailures) user.failures = 0
    session.user = user
    const stalePassword = this.conditions.staleClients.get(userMapKey(user))
    if (stalePassword && !isSameHash(stalePassword, user.password))
      this.setFailures(user, this.rules.lockoutLimit)
    return OK
  }

  #checkMfa(session: Session, user: User, signature: string | undefined): HsmReply {
    if (signature !== undefined) {
      return this.#verifyChallenge(session, user.mfaKey, signature) ? OK : this.failLogin(user)
    }
    // Assumed: a login without a signature counts as a failed one in CMU, but not in CloudHSM CLI.
    return session.sdk5 ? refused(STATUS.mfaMissing) : this.failLogin(user)
  }

  /** Counts a failed login. Assumed: a locked user's count stays at the limit. */
  failLogin(user: User): HsmReply {
    this.#countLogin(user, 'failed')
    if (!user.locked) this.setFailures(user, user.failures + 1)
    return refused(STATUS.loginFailure)
  }

  /** Logs a session out, and deletes its quorum tokens. */
  logout(session: Session): HsmReply {
    if (!session.user) return refused(STATUS.notPermitted)
    session.user = null
    this.tokens.remove((token) => token.session === session)
    return OK
  }

  /** Returns a digest to sign for MFA. */
  createChallenge(session: Session): HsmReply<{ digest: string }> {
    session.challenge = randomBytes(32)
    return { ok: true, digest: session.challenge.toString('base64') }
  }

  /** Tells whether a signature matches the session's challenge, and uses that challenge up. */
  #verifyChallenge(session: Session, publicKey: string | undefined, signature: string): boolean {
    const { challenge } = session
    session.challenge = null
    return challenge !== null && isSignedBy(publicKey, challenge, signature)
  }

  #countLogin(user: User, result: keyof LoginCounts): void {
    const counts = this.logins.get(userMapKey(user)) ?? { ok: 0, failed: 0 }
    counts[result] += 1
    this.logins.set(userMapKey(user), counts)
  }
}
