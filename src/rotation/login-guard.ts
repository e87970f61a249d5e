import { showCluster } from '../clusters/cluster.js'
import { LockstepError, throwIfInterrupted } from '../common/errors.js'
import { userKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { Operator } from '../common/operator.js'
import type { Login } from '../common/password.js'
import type { Secret } from '../common/secret.js'
import type { OpenFamily } from '../family/family.js'
import type { HsmSession, TokenKey } from '../hsm/hsm-client.js'
import type { SessionPool } from '../hsm/session-pool.js'
import { formatWhere, type Target, whereOf } from '../hsm/target.js'
import { ADMIN_PASSWORD, setRefused, wasRefused } from '../state/document.js'
import type { StoredState } from '../state/stored-state.js'
import { includesLogin } from './slots.js'
import type { ActiveCluster } from './targets.js'

/** A cluster with the state that remembers its refusals. Only a person may ask for a login without one. */
export interface GuardedCluster extends ActiveCluster {
  readonly state: StoredState | null
}

/** What an admin's login needs to know of a cluster, which needn't belong to a family. */
interface AdminScope extends Pick<GuardedCluster, 'clusterId' | 'region' | 'admin' | 'state'> {
  readonly targets: readonly Target[]
}

/** What the targets of a cluster said to a password. Both lists are empty if it wasn't tried again. */
export interface Attempt {
  /** Whether every target has accepted it. */
  readonly works: boolean
  readonly accepted: readonly Target[]
  readonly refused: readonly Target[]
}

/**
 * Makes all logins of one run, so that none can lock a user: each refusal is written to the state at
 * once, and that password isn't tried on that cluster again. Use it for one thing at a time on each
 * cluster. The methods throw `LockstepError` if an HSM gives no verdict, or the state can't be written.
 */
export class LoginGuard {
  readonly #attempts: { clusterId: ClusterId; login: Login; attempt: Attempt }[] = []

  /** @param retry whether a person allows one more try of the passwords that earlier runs saw refused */
  constructor(
    private readonly family: OpenFamily,
    private readonly sessions: SessionPool,
    private readonly retry: boolean,
  ) {}

  /** Tries a password once on each target of a cluster. A second call returns the first one's result. */
  async tryPassword(cluster: GuardedCluster, login: Login): Promise<Attempt> {
    const { clusterId, state } = cluster
    const earlier = this.#attempts.find(
      (made) => made.clusterId === clusterId && includesLogin([made.login], login),
    )
    if (earlier) return earlier.attempt
    if (state && wasRefused(state.document, clusterId, login) && !this.retry)
      return { works: false, accepted: [], refused: [] }

    const accepted: Target[] = []
    const refused: Target[] = []
    for (const target of cluster.targets) {
      if (await this.verify(cluster, target, login)) accepted.push(target)
      else refused.push(target)
    }
    const attempt = { works: refused.length === 0, accepted, refused }
    if (attempt.works) await remember(cluster, login, false)
    this.#attempts.push({ clusterId, login, attempt })
    return attempt
  }

  /** Logs in and out, even after a refusal. It's for a password that was just written or accepted. */
  async verify(cluster: GuardedCluster, target: Target, login: Login): Promise<boolean> {
    const session = await this.sessions.get('user', cluster.targets)
    const isAccepted = await logIn(this.family.operator, session, target, login)
    if (isAccepted) await session.logout()
    else await remember(cluster, login, true)
    return isAccepted
  }

  /** Lists the keys that a user sees, whose password was just accepted. It needs CloudHSM CLI. */
  async listKeys(cluster: GuardedCluster, login: Login): Promise<readonly TokenKey[]> {
    const [target] = cluster.targets
    const session = await this.sessions.get('user', cluster.targets)
    if (!session.listKeys) throw new LockstepError('USAGE', 'only CloudHSM CLI can list keys')
    if (!(await logIn(this.family.operator, session, target, login))) {
      await remember(cluster, login, true)
      throw refusedError(target, login)
    }
    const keys = await session.listKeys(target)
    await session.logout()
    return keys
  }

  /**
   * Logs a cluster's admin in on these targets, unless an earlier refusal forbids that.
   * @throws {LockstepError} `ADMIN_REFUSED`
   */
  async logInAdmin(
    session: HsmSession,
    cluster: GuardedCluster,
    targets: readonly Target[],
  ): Promise<void> {
    if (!this.retry) requireNoAdminRefusal(cluster)
    const password = await this.family.readAdminPassword(cluster)
    await sendAdminLogins(this.family.operator, session, cluster, { targets, password })
  }
}

/**
 * Logs a cluster's admin in on these targets in turn, so that a wrong password costs one failed login.
 * The state remembers a refusal until all targets of the cluster accept the admin.
 * @throws {LockstepError} `ADMIN_REFUSED`, with `hints`
 */
export async function sendAdminLogins(
  operator: Operator,
  session: HsmSession,
  cluster: AdminScope,
  { targets, password }: { targets: readonly Target[]; password: Secret },
  hints = ADMIN_HINTS,
): Promise<void> {
  const login = { user: cluster.admin, password }
  const standIn = { user: cluster.admin, password: ADMIN_PASSWORD }
  for (const target of targets) {
    if (await logIn(operator, session, target, login)) continue
    await remember(cluster, standIn, true)
    throw new LockstepError('ADMIN_REFUSED', refusedError(target, login).message, { hints })
  }
  if (targets.length === cluster.targets.length) await remember(cluster, standIn, false)
}

/** Sends one login, and returns whether it was accepted. If there is a state, `remember` a refusal. */
async function logIn(
  operator: Operator,
  session: HsmSession,
  target: Target,
  { user, password }: Login,
): Promise<boolean> {
  const where = whereOf(target)
  const beforeSend = async () => throwIfInterrupted(operator.signal)
  const answer = await session.login(target, user, password, { beforeSend })
  if (answer.kind === 'done') return true
  if (answer.kind !== 'refused' || answer.reason === 'busy') {
    throw new LockstepError(
      'HSM_UNREACHABLE',
      `${formatWhere(where)} neither accepted nor refused a login\n${answer.text}`,
    )
  }
  operator.report({ type: 'refused', user: userKey(user), ...where })
  return false
}

const ADMIN_HINTS = [
  "A few more failed logins would lock the admin, so lockstep doesn't try again by itself.",
  'Correct admin-password, and add --retry. A change also takes --admin-password prompt.',
]

/** @throws {LockstepError} `ADMIN_REFUSED` if the state remembers that the cluster has refused its admin */
export function requireNoAdminRefusal(cluster: AdminScope, hints = ADMIN_HINTS): void {
  const refusal = describeAdminRefusal(cluster)
  if (refusal) throw new LockstepError('ADMIN_REFUSED', refusal, { hints })
}

/** Says that a cluster has refused its admin, or returns null if no state remembers that. */
export function describeAdminRefusal(cluster: AdminScope): string | null {
  const { state, clusterId, admin } = cluster
  const standIn = { user: admin, password: ADMIN_PASSWORD }
  if (state === null || !wasRefused(state.document, clusterId, standIn)) return null
  return `${showCluster(cluster)} refused the last login of ${userKey(admin)}`
}

/** Returns the error for a password that a target should have accepted. */
export function refusedError(target: Target, { user }: Login): LockstepError {
  return new LockstepError(
    'LOGIN_REFUSED',
    `${formatWhere(whereOf(target))} refused the password of ${userKey(user)}`,
    {
      hints: ['Applications that still use an old password may have locked the user.'],
    },
  )
}

/** Writes to the state whether a cluster refuses a password, unless it says so already. */
async function remember(
  { state, clusterId }: Pick<GuardedCluster, 'state' | 'clusterId'>,
  login: Login,
  isRefused: boolean,
): Promise<void> {
  if (state === null || wasRefused(state.document, clusterId, login) === isRefused) return
  await state.update((draft) => setRefused(draft, clusterId, login, isRefused))
}
