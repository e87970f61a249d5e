import { LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { Login } from '../../common/password.js'
import type { OpenFamily } from '../../family/family.js'
import type { TokenKey } from '../../hsm/hsm-client.js'
import type { SessionPool } from '../../hsm/session-pool.js'
import type { Target } from '../../hsm/target.js'
import { wasRefused } from '../../state/document.js'
import type { StoredState } from '../../state/stored-state.js'
import { includesLogin } from '../slots.js'
import type { ActiveCluster } from '../targets.js'
import { AdminGuard } from './admin-guard.js'
import { logIn, refusedError, remember } from './login.js'

/** A cluster with the state that remembers its refusals. Only a person may ask for a login without one. */
export interface GuardedCluster extends ActiveCluster {
  readonly state: StoredState | null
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
  readonly admins: AdminGuard
  readonly #attempts: { clusterId: ClusterId; login: Login; attempt: Attempt }[] = []

  /** @param retry whether a person allows one more try of the passwords that earlier runs saw refused */
  constructor(
    private readonly family: OpenFamily,
    private readonly sessions: SessionPool,
    private readonly retry: boolean,
  ) {
    this.admins = new AdminGuard(family, retry)
  }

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
}
