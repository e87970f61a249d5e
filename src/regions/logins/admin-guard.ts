import { showCluster } from '../../clusters/cluster.js'
import { cached } from '../../common/cached.js'
import { LockstepError, orError } from '../../common/errors.js'
import { userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Operator } from '../../common/operator.js'
import type { Login } from '../../common/password.js'
import { Secret } from '../../common/secret.js'
import type { OpenFamily } from '../../family/family.js'
import { asksForPassphrase } from '../../family/settings.js'
import { type HsmSession, readListings } from '../../hsm/hsm-client.js'
import { listedFault } from '../../hsm/listed-users.js'
import type { Target } from '../../hsm/target.js'
import { setRefused, wasRefused } from '../../state/document.js'
import type { StoredState } from '../../state/stored-state.js'
import { adminLogins, type ClusterWithState, readAdminState } from '../admins/admin-state.js'
import { readValidState } from '../region.js'
import { includesLogin } from '../slots.js'
import { logIn, refusedError, remember } from './login.js'

/** The users' state must never have an admin's password, so this word stands for a refused one. */
const STAND_IN = new Secret('other')

const ADMIN_HINTS = [
  "A few more failed logins would lock the admin, so lockstep doesn't try again by itself.",
  'Correct admin-password, and add --retry. A change also takes --admin-password prompt.',
]

/** What an admin's login needs to know of a cluster, which needn't belong to a family. */
interface AdminScope extends ClusterWithState {
  readonly targets: readonly Target[]
}

/** Makes the admins' logins of one run, as `LoginGuard` makes the users'. They stay logged in. */
export class AdminGuard {
  /** What this run has seen refused, which even `retry` doesn't allow again. */
  readonly #refused = new Map<ClusterId, Login[]>()

  constructor(
    private readonly family: OpenFamily,
    private readonly retry: boolean,
  ) {}

  /**
   * Logs an admin in on these targets, and returns which. With `admin-state`, that is the first of
   * `adminLogins` that they accept.
   * @throws {LockstepError} `ADMIN_REFUSED`
   */
  async logIn(session: HsmSession, cluster: AdminScope, targets = cluster.targets): Promise<Login> {
    const { family } = this
    const adminState = await readAdminState(family, cluster)
    if (adminState === null) {
      if (!this.retry) requireNoAdminRefusal(cluster)
      const password = await family.readAdminPassword(cluster)
      await sendAdminLogins({ family, operator: family.operator }, session, cluster, {
        targets,
        password,
      })
      return { user: cluster.admin, password }
    }

    const listings = await readListings(session, targets)
    for await (const login of adminLogins(family, cluster, adminState)) {
      // An admin whom one HSM has locked might log in, and then change only the others.
      if (listedFault(listings, login.user)) continue
      if (await this.#tryLogin(session, cluster, targets, login, adminState)) return login
    }

    throw noAdminError(family, cluster)
  }

  /**
   * Logs in on a whole cluster with a password that was just verified there, and stays logged in.
   * Only `rotate admin` may call this, since a refusal puts the password itself into the cluster's state.
   * @throws {LockstepError} `LOGIN_REFUSED`
   */
  async logInAs(session: HsmSession, cluster: AdminScope, login: Login): Promise<void> {
    const refusing = await logInEach(this.family.operator, session, cluster.targets, login)
    if (refusing === null) return
    await remember(cluster, login, true)
    throw refusedError(refusing, login)
  }

  /** Tries a password unless it was refused. `admin-state` remembers that, for all families that share it. */
  async #tryLogin(
    session: HsmSession,
    cluster: AdminScope,
    targets: readonly Target[],
    login: Login,
    adminState: StoredState,
  ): Promise<boolean> {
    const { clusterId } = cluster
    const refused = cached(this.#refused, clusterId, () => [])
    const isRemembered = wasRefused(adminState.document, clusterId, login)
    if (includesLogin(refused, login) || (isRemembered && !this.retry)) return false

    const refusing = await logInEach(this.family.operator, session, targets, login)
    if (refusing) {
      refused.push(login)
      if (!isRemembered)
        await adminState.amend((draft) => setRefused(draft, clusterId, login, true))
      // The next admin can't log in where this one has.
      if (refusing !== targets[0]) await session.logout()
    } else if (targets.length === cluster.targets.length) {
      if (isRemembered)
        await adminState.amend((draft) => setRefused(draft, clusterId, login, false))
      // The family's own state may have a refusal from a run without `admin-state`.
      await rememberAdmin(this.family, cluster, false)
    }
    return refusing === null
  }
}

/**
 * Logs a cluster's admin in on these targets. The state remembers a refusal until all targets of the
 * cluster accept the admin.
 * @throws {LockstepError} `ADMIN_REFUSED`, with `hints`
 */
export async function sendAdminLogins(
  { family, operator }: { family: OpenFamily | null; operator: Operator },
  session: HsmSession,
  cluster: AdminScope,
  { targets, password }: { targets: readonly Target[]; password: Secret },
  hints = ADMIN_HINTS,
): Promise<void> {
  const login = { user: cluster.admin, password }
  const refusing = await logInEach(operator, session, targets, login)
  if (refusing) {
    await rememberAdmin(family, cluster, true)
    throw new LockstepError('ADMIN_REFUSED', refusedError(refusing, login).message, { hints })
  }
  if (targets.length === cluster.targets.length) await rememberAdmin(family, cluster, false)
}

/**
 * Logs in on targets in turn, so that a wrong password costs one failed login.
 * @returns the target that has refused, or null if none has
 */
async function logInEach(
  operator: Operator,
  session: HsmSession,
  targets: readonly Target[],
  login: Login,
): Promise<Target | null> {
  for (const target of targets) if (!(await logIn(operator, session, target, login))) return target
  return null
}

/** @throws {LockstepError} `ADMIN_REFUSED` if the state remembers that the cluster has refused its admin */
export function requireNoAdminRefusal(cluster: AdminScope, hints = ADMIN_HINTS): void {
  const refusal = describeAdminRefusal(cluster)
  if (refusal) throw new LockstepError('ADMIN_REFUSED', refusal, { hints })
}

/** Says that a cluster has refused its admin, or returns null if no state remembers that. */
export function describeAdminRefusal(cluster: AdminScope): string | null {
  const { state, clusterId, admin } = cluster
  const standIn = { user: admin, password: STAND_IN }
  if (state === null || !wasRefused(state.document, clusterId, standIn)) return null
  return `${showCluster(cluster)} refused the last login of ${userKey(admin)}`
}

function noAdminError(family: OpenFamily, cluster: AdminScope): LockstepError {
  return new LockstepError(
    'ADMIN_REFUSED',
    `${showCluster(cluster)} has refused lockstep's admins`,
    {
      hints: [
        "If it was started from a backup, get the admin's password of that time:",
        family.commandLine(
          'password get',
          `--admin --at DATE --region ${cluster.region} --to file:old-admin`,
        ),
        `Then add --admin-password ${cluster.clusterId}=file:old-admin, or =prompt for one that you know.`,
        'To try the same passwords again, add --retry. A few more failed logins would lock an admin.',
      ],
    },
  )
}

/**
 * Writes to the state whether a cluster refuses its admin. The families that share that admin get the
 * news too, or one failed login for each of them would lock it.
 */
async function rememberAdmin(
  family: OpenFamily | null,
  cluster: AdminScope,
  isRefused: boolean,
): Promise<void> {
  if (!isRefused && describeAdminRefusal(cluster) === null) return
  const { clusterId, region, admin } = cluster
  const standIn = { user: admin, password: STAND_IN }
  await remember(cluster, standIn, isRefused)

  async function tell(other: OpenFamily): Promise<void> {
    const state = await readValidState(other, region)
    if (wasRefused(state.document, clusterId, standIn) !== isRefused)
      await state.amend((draft) => setRefused(draft, clusterId, standIn, isRefused))
  }
  // Another family's state may be out of this run's reach, and no operator expects a prompt for it.
  const others = (family?.sharingAdmin(cluster) ?? []).filter(
    ({ settings }) => !asksForPassphrase(settings),
  )
  await Promise.all(others.map((other) => orError(tell(other))))
}
