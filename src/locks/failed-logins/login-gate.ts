import { LockstepError } from '../../common/errors.js'
import { type HsmUser, type HsmUserRef, userKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import type { Answer, CommandOptions, HsmSession } from '../../hsm/hsm-client.js'
import { hasSeveralHsms, type Target, type Where, whereOf } from '../../hsm/target.js'
import { type FailedLogins, type Failures, MOST_FAILURES, NO_FAILURES } from './failures.js'

export interface Login {
  readonly target: Target
  /** As the target listed it. */
  readonly user: HsmUser
  readonly password: Secret
  readonly mfa?: CommandOptions['mfa']
  readonly isAdmin?: boolean
  /** Names the password without revealing it, for `refusedAt`. */
  readonly label?: string | undefined
  /** Called when the login is about to reach the HSMs, possibly more than once. */
  readonly onSend?: (acceptedElsewhere: boolean) => void | Promise<void>
}

/** Whether the user is locked. CloudHSM CLI says so; CMU shows the number of failed logins. */
export const isLocked = (user: HsmUser, limit: number): boolean =>
  user.locked === true ||
  user.inconsistent.includes('locked') ||
  (user.loginFailureCount ?? 0) >= limit

/**
 * Names an old password for the memory of failed logins: by its version in the store, or else as
 * the user's typed one. A hash would let others who read that memory guess the password.
 */
export const labelOf = (version: { readonly versionId: string } | null): string =>
  version?.versionId.replace(/[^\w-]/g, '_') ?? 'typed'

/**
 * The names under which a refused claim is remembered. Only the last refusal is kept, so
 * that of lockstep's own password stands for the claim's, which came before it.
 */
export const claimLabels = (claim: { readonly versionId: string }) => ({
  claim: labelOf(claim),
  both: `${labelOf(claim)} and ours`,
})

/** The name under which a refusal of a secret's current password is remembered. */
export const currentLabelOf = (labels: {
  readonly current: { readonly versionId: string; readonly password: Secret | null } | null
  readonly claim?: { readonly versionId: string } | undefined
}): string => {
  if (labels.claim !== undefined) return claimLabels(labels.claim).both
  return labelOf(labels.current?.password ? labels.current : null)
}

const refusalKey = (user: HsmUserRef, target: Target): string =>
  `${user.name.toLowerCase()} ${target.id}`

/** The HSM's own count of failed logins, or else what lockstep remembers. */
const failureCount = (user: HsmUser, { refused, unanswered }: Failures): number =>
  Math.min(user.loginFailureCount ?? refused + unanswered, MOST_FAILURES)

/** What holds for all logins of one command. */
export interface GateOptions {
  readonly lockoutLimit: number
  readonly retry?: boolean
  now(): Date
  /** What it throws keeps a login from being made. */
  requireAuthority?(where: Where): Promise<void> | undefined
}

/** Makes every login of one command, so that lockstep never locks a user or an admin. */
export class LoginGate {
  /** For each user and password: the result on the first target that gave a clear answer. */
  readonly #trials = new Map<string, Promise<'accepted' | 'open' | Target>>()
  /** Where this command has had a login refused, by `refusalKey`. */
  readonly #refusals: Set<string>

  constructor(
    private readonly memory: FailedLogins,
    private readonly options: GateOptions,
  ) {
    this.#refusals = memory.ownRefusals ?? new Set()
  }

  /**
   * Logs in with a password that may be wrong. It's tried on one target at a time until one accepts
   * it. If the first clear answer is a refusal, no other target is tried.
   * @returns the answer, or the target that refused the password earlier
   * @throws {LockstepError} as `login`
   */
  async loginOneFirst(
    session: HsmSession,
    login: Login,
  ): Promise<Answer | { kind: 'refused-by'; target: Target }> {
    const key = `${login.user.name.toLowerCase()} ${login.password.reveal()}`
    const earlier = this.#trials.get(key) ?? Promise.resolve('open' as const)
    const result = earlier.then(async (trial) => {
      if (typeof trial !== 'string') return { kind: 'refused-by', target: trial } as const
      return this.login(session, login, trial === 'accepted')
    })
    const trial = async () => {
      if ((await earlier) !== 'open') return earlier
      const answer = await result.catch(() => null)
      if (answer?.kind === 'done') return 'accepted'
      return answer?.kind === 'refused' && answer.reason === 'login-refused' ? login.target : 'open'
    }
    this.#trials.set(key, trial())
    return result
  }

  /**
   * Logs in once, unless a failure would be the one before the one that locks.
   * @param acceptedElsewhere a clone accepted the password, so an admin's unanswered logins with it
   *   most likely succeeded
   * @throws {LockstepError} `USER_LOCKED`, `LOCKOUT_RISK`, `ADMIN_LOGIN_FAILED`; then no login was
   *   made
   */
  async login(session: HsmSession, login: Login, acceptedElsewhere = false): Promise<Answer> {
    const { target, user, password, mfa } = login
    await this.options.requireAuthority?.(whereOf(target))
    await this.check(login, acceptedElsewhere)

    const count = (unanswered: number) => (failures: Failures) => ({
      ...failures,
      unanswered: Math.max(0, failures.unanswered + unanswered),
    })
    let noted = false
    // Noted first, because this process may be killed before the answer. An HSM that counts
    // failures doesn't need it.
    const beforeSend = async () => {
      await login.onSend?.(acceptedElsewhere)
      if (noted || user.loginFailureCount !== null) return
      await this.memory.update(user, target, count(+1))
      noted = true
      // The process may have slept during that write.
      await login.onSend?.(acceptedElsewhere)
    }
    const answer = await session.login(target, user, password, { mfa, beforeSend })

    if (answer.kind === 'done') await this.clear(user, target)
    if (answer.kind !== 'refused') return answer
    // One busy HSM can hide that the others rejected the password, so this login stays counted.
    if (answer.reason === 'busy' && hasSeveralHsms(target)) return answer
    if (answer.reason === 'login-refused') this.#refusals.add(refusalKey(user, target))
    await this.memory.update(user, target, (before) => {
      const failures = noted ? count(-1)(before) : before
      if (answer.reason !== 'login-refused') return failures
      const refusedAt = this.options.now().toISOString()
      return { ...failures, refused: failures.refused + 1, refusedAt, label: login.label }
    })
    return answer
  }

  /**
   * Refuses to repeat an admin login that failed: a scheduler would do so until the admin is
   * locked.
   * @throws {LockstepError} `ADMIN_LOGIN_FAILED`
   */
  async checkAdmin(admin: HsmUserRef, target: Target): Promise<Failures> {
    const failures = await this.memory.read(admin, target)
    if (failures.refused === 0 || this.options.retry) return failures
    const where = whereOf(target)
    throw new LockstepError({
      code: 'ADMIN_LOGIN_FAILED',
      where,
      admin: admin.name,
      at: failures.refusedAt,
    })
  }

  /**
   * When the target refused the password with this label: UTC, ISO 8601. Null if it hasn't, if
   * lockstep has set one there since, and with `retry` until this command has had its
   * own refusal there.
   * @param setAt when any host last set a password there; this memory may be only one host's
   */
  async refusedAt(
    user: HsmUserRef,
    target: Target,
    label: string,
    setAt?: string,
  ): Promise<string | null> {
    if (this.options.retry && !this.#refusals.has(refusalKey(user, target))) return null
    const failures = await this.memory.read(user, target)
    const { refusedAt } = failures
    if (failures.label !== label || refusedAt === null) return null
    // A time in the future would let every run try again.
    const setAtMs = Date.parse(setAt ?? '')
    const wasSetSince = setAtMs > Date.parse(refusedAt) && setAtMs <= this.options.now().getTime()
    return wasSetSince ? null : refusedAt
  }

  /**
   * Whether a login would spend the last one that is allowed on the password that was refused last.
   * Then it's another password's turn, also with `retry`, or that one would never be tried.
   */
  async wastesLastLogin(user: HsmUser, target: Target, label: string): Promise<boolean> {
    const remembered = await this.memory.read(user, target)
    const failures = failureCount(user, remembered)
    return remembered.label === label && this.#isRisky(failures + 1)
  }

  /** After this many failed logins, another would be the last but one before the lockout. */
  #isRisky(failures: number): boolean {
    return failures + 1 >= this.options.lockoutLimit - 1
  }

  /** A successful login or a password change resets the HSM's count. */
  clear(user: HsmUserRef, target: Target): Promise<void> {
    return this.memory.update(user, target, () => NO_FAILURES)
  }

  /** Throws what `login` would, without logging in. */
  async check(
    { target, user, isAdmin = false }: Omit<Login, 'password'>,
    acceptedElsewhere: boolean,
  ): Promise<void> {
    const { lockoutLimit } = this.options
    const facts = { where: whereOf(target), user: userKey(user), isAdmin }
    if (isLocked(user, lockoutLimit)) throw new LockstepError({ code: 'USER_LOCKED', ...facts })

    const remembered = isAdmin
      ? await this.checkAdmin(user, target)
      : await this.memory.read(user, target)
    // Only a login clears an admin's count, so it must stay possible. Users' passwords often differ
    // between clones.
    const unanswered =
      (isAdmin && acceptedElsewhere) || user.loginFailureCount !== null ? 0 : remembered.unanswered
    const failures = failureCount(user, { ...remembered, unanswered })
    if (this.#isRisky(failures))
      throw new LockstepError({ code: 'LOCKOUT_RISK', ...facts, failures, unanswered })
  }
}
