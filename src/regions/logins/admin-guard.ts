import { formatCluster, hsmIdsOf } from '../../clusters/cluster.js'
import { LockstepError, Message, orError } from '../../common/errors.js'
import { formatUser, sameUser } from '../../common/hsm-user.js'
import { type Operator, rerunStep } from '../../common/operator.js'
import type { Credential } from '../../common/password.js'
import { MistypedPassword } from '../../common/second-try.js'
import type { Secret } from '../../common/secret.js'
import type { OpenFamily } from '../../family/family.js'
import { asksForPassphrase } from '../../family/settings.js'
import { type HsmSession, readListings } from '../../hsm/hsm-client.js'
import { describeMissingOrLocked } from '../../hsm/listed-users.js'
import type { Target } from '../../hsm/target.js'
import { addRefusal, forgetRefusal, wasRefused } from '../../state/refusals.js'
import type { StoredState } from '../../state/stored-state.js'
import { readValidState } from '../region.js'
import { includesCredential } from '../slots.js'
import {
  type AdminCredential,
  adminCredentials,
  type ClusterWithState,
  readAdminState,
} from './admin-state.js'
import {
  clearRefusal,
  type FailedLogin,
  logIn,
  quoteFailures,
  recordRefusal,
  refusalMarker,
  refusalScopeOf,
  refusedError,
} from './login.js'
import {
  type AdminScope,
  outdatedAdminError,
  requireOtherPassword,
  scopeOfRun,
} from './outdated-admin.js'

/** What an admin's login needs to know about a cluster. The cluster needn't belong to a family. */
interface AdminLoginCluster extends ClusterWithState {
  readonly targets: readonly Target[]
}

/** The context of a login. `family` is null if a `users` command runs without a family. */
interface LoginScope {
  readonly family: OpenFamily | null
  readonly operator: Operator
}

/**
 * Logs admins in for one run without locking them, as `LoginGuard` does for users. Unlike a user,
 * an admin stays logged in.
 */
export class AdminGuard {
  constructor(
    private readonly family: OpenFamily,
    private readonly retry: boolean,
  ) {}

  /**
   * Checks that the admin's password may be tried, given the earlier refusals. Use this only if
   * there is no `admin-state`.
   * @throws {LockstepError} `ADMIN_REFUSED`
   */
  requireAllowed(cluster: AdminLoginCluster): void {
    const { family } = this
    const refused = family.adminPasswords.refusedOn(cluster.clusterId)
    const hasJustFailed = refused.some(({ user }) => sameUser(user, cluster.admin))
    if (hasJustFailed) {
      const remedy =
        "Another family has just tried this admin's password, so lockstep didn't try it again."
      throw new LockstepError('ADMIN_REFUSED', describeAdminRefusal(cluster), remedy)
    }
    if (isAdminRefused(cluster) && !this.retry && !family.adminPasswords.isTyped(cluster))
      throw adminRefusedError({ family, operator: family.operator }, cluster, false)
  }

  /**
   * Logs an admin in on these targets, and returns the login that worked. With `admin-state`, tries
   * each of `adminCredentials` until the targets accept one.
   * @throws {LockstepError} `ADMIN_REFUSED`
   */
  async logIn(
    session: HsmSession,
    cluster: AdminLoginCluster,
    targets = cluster.targets,
  ): Promise<Credential> {
    const { family } = this
    const adminState = await readAdminState(family, cluster)
    if (adminState === null) {
      this.requireAllowed(cluster)
      const password = await family.adminPasswords.read(cluster)
      const isTyped = family.adminPasswords.isTyped(cluster)
      const scope = scopeOfRun(family, cluster)
      await sendAdminLogins(scope, session, cluster, { targets, password, isTyped })
      return { user: cluster.admin, password }
    }

    const listings = await readListings(session, targets)
    const failures: FailedLogin[] = []
    for await (const credential of adminCredentials(family, cluster, adminState)) {
      // Skip an admin who is missing or locked on any HSM. The login might still succeed, and
      // changes would then reach only the other HSMs.
      if (describeMissingOrLocked(listings, credential.user)) continue
      if (!this.#mayTry(cluster, credential, adminState)) continue
      const failure = await this.#tryLogin(session, cluster, targets, credential, adminState)
      if (failure === null) return credential
      failures.push(failure)
    }

    throw noAdminError(family, cluster, failures)
  }

  /**
   * Logs in on a whole cluster with a password that was just verified there, and stays logged in.
   * Only `rotate admin` may call this: a refusal writes the password itself to `cluster.state`, and
   * only `admin-state` may hold an admin's password.
   * @throws {LockstepError} `LOGIN_REFUSED`
   */
  async logInAs(
    session: HsmSession,
    cluster: AdminLoginCluster,
    credential: Credential,
  ): Promise<void> {
    const failure = await logInEach(this.family.operator, session, cluster.targets, credential)
    if (failure === null) return
    await recordRefusal(cluster, credential, [failure.target])
    throw refusedError(failure.target, credential, failure)
  }

  /** A password that was refused before gets another try only if a person allows it. */
  #mayTry(
    cluster: AdminLoginCluster,
    credential: AdminCredential,
    adminState: StoredState,
  ): boolean {
    if (includesCredential(this.family.adminPasswords.refusedOn(cluster.clusterId), credential))
      return false
    return this.retry || credential.isTyped || !isRefusedAnywhere(adminState, cluster, credential)
  }

  /**
   * Tries a login, and returns null if all targets accepted it. Refusals are recorded in
   * `admin-state`, so every family that shares that state sees them.
   */
  async #tryLogin(
    session: HsmSession,
    cluster: AdminLoginCluster,
    targets: readonly Target[],
    credential: AdminCredential,
    adminState: StoredState,
  ): Promise<FailedLogin | null> {
    const failure = await logInEach(this.family.operator, session, targets, credential)
    if (failure) {
      this.family.adminPasswords.refusedOn(cluster.clusterId).push(credential)
      await recordWithoutLease(adminState, cluster, credential, failure.target)
      // The earlier targets accepted this admin. Log out, or the next admin can't log in there.
      if (failure.target !== targets[0]) await session.logout()
    } else if (targets.length === cluster.targets.length) {
      await recordWithoutLease(adminState, cluster, credential, null)
      // Also clear any refusal that a run without `admin-state` left in the family's own state.
      await recordAdminLogin(this.family, cluster, null)
    }
    return failure
  }
}

/**
 * Logs a cluster's admin in on these targets, and stops at the first refusal. If a stored password
 * is refused, the state records the refusal until all targets of the cluster accept the admin. The
 * refusal of a typed password isn't recorded, because a typo must not block other runs.
 * @throws {LockstepError} `ADMIN_REFUSED`
 */
export async function sendAdminLogins(
  scope: AdminScope,
  session: HsmSession,
  cluster: AdminLoginCluster,
  {
    targets,
    password,
    isTyped,
  }: { targets: readonly Target[]; password: Secret; isTyped: boolean },
): Promise<void> {
  const { family, operator, adminPasswords } = scope
  const credential = { user: cluster.admin, password }
  if (isTyped) requireOtherPassword(scope, targets, credential)
  const failure = await logInEach(operator, session, targets, credential)
  const accepting = failure ? targets.slice(0, targets.indexOf(failure.target)) : targets
  adminPasswords.answers.push(...accepting.map((target) => ({ target, credential, failure: null })))
  if (failure) {
    const { target } = failure
    const { text } = refusedError(target, credential, failure)
    adminPasswords.answers.push({ target, credential, failure: text })
    adminPasswords.refusedOn(cluster.clusterId).push(credential)
    if (!isTyped) await recordAdminLogin(family, cluster, target)
    const outdated = await outdatedAdminError(scope, session, {
      ...failure,
      targets,
      credential,
      text,
    })
    throw outdated ?? adminRefusedError(scope, cluster, isTyped, text)
  }
  if (targets.length === cluster.targets.length) await recordAdminLogin(family, cluster, null)
}

/**
 * Logs in on one target after the other, and stops at the first refusal, so that a wrong password
 * costs only one failed login.
 * @returns null if all accepted
 */
async function logInEach(
  operator: Operator,
  session: HsmSession,
  targets: readonly Target[],
  credential: Credential,
): Promise<FailedLogin | null> {
  for (const target of targets) {
    const failure = await logIn(operator, session, target, credential)
    if (failure) return failure
  }
  return null
}

/** Tells whether the state remembers that a cluster has refused its admin's stored password. */
export function isAdminRefused(cluster: AdminLoginCluster): boolean {
  const { state, admin } = cluster
  return state !== null && isRefusedAnywhere(state, cluster, refusalMarker(admin))
}

/** One HSM's refusal keeps an admin's password from being tried on the others too. */
function isRefusedAnywhere(
  { document }: StoredState,
  { clusterId, targets }: AdminLoginCluster,
  credential: Credential,
): boolean {
  return wasRefused(document, { clusterId, hsmIds: hsmIdsOf(targets) }, credential)
}

/** Returns the message for a cluster that refused an earlier login of its admin. */
export function describeAdminRefusal(cluster: AdminLoginCluster): string {
  return `the last login of ${formatUser(cluster.admin)} failed on ${formatCluster(cluster)}`
}

/**
 * Builds the error for a refused admin. If the password was typed, the remedy only suggests typing it
 * again. Otherwise it also says how to retry the stored password.
 */
export function adminRefusedError(
  { family, operator }: LoginScope,
  cluster: AdminLoginCluster,
  isTyped: boolean,
  message: string | Message = describeAdminRefusal(cluster),
): LockstepError {
  const warning =
    "The admin's password is wrong, or is a different one there. About five failed logins lock the admin."
  if (isTyped) {
    const again = rerunStep(operator, 'To type it again')
    return new MistypedPassword('ADMIN_REFUSED', message, warning).withRemedy(again)
  }
  const scope = family?.adminPasswords.wasGiven(cluster.clusterId) ? `${cluster.clusterId}=` : ''
  const typeIt = rerunStep(operator, 'To type the password instead', {
    'admin-password': `${scope}prompt`,
  })
  const command = operator.rerun?.({ retry: true })
  // The `users` commands have no --retry, and a typed password that works clears the refusal.
  const retry =
    family && command !== null
      ? {
          instruction: "After you have corrected the admin's password, try it once more:",
          command: command ?? family.command('check', { 'admin-login': true, retry: true }),
        }
      : null
  const lead = cluster.state
    ? `${warning} lockstep won't try that password again by itself.`
    : warning
  return new LockstepError('ADMIN_REFUSED', message, lead).withRemedy(retry).withRemedy(typeIt)
}

function noAdminError(
  family: OpenFamily,
  cluster: AdminLoginCluster,
  failures: readonly FailedLogin[],
): LockstepError {
  const { operator } = family
  return new LockstepError(
    'ADMIN_REFUSED',
    new Message(
      `no admin can log in on ${formatCluster(cluster)} with a password that lockstep has`,
      ...quoteFailures(failures),
    ),
    `If the cluster was started from a backup, it has the admin's password of that time, which "password get --admin --at DATE" gives you. About five failed logins lock an admin.`,
  ).withRemedy(
    rerunStep(operator, 'To type a password', { 'admin-password': `${cluster.clusterId}=prompt` }),
  )
}

/**
 * Records in the state whether a cluster refuses its admin. Also updates the states of the other
 * families that share the admin. Otherwise each family would try the wrong password once, and those
 * failed logins together could lock the admin.
 * @param refusing the target that has refused, or null if the whole cluster has accepted the admin
 */
export async function recordAdminLogin(
  family: OpenFamily | null,
  cluster: AdminLoginCluster,
  refusing: Target | null,
): Promise<void> {
  const marker = refusalMarker(cluster.admin)
  const { state, clusterId } = cluster
  if (refusing) await recordRefusal(cluster, marker, [refusing])
  else if (state && wasRefused(state.document, { clusterId }, marker))
    await clearRefusal(cluster, marker)
  else return

  async function tell(other: OpenFamily): Promise<void> {
    await recordWithoutLease(await readValidState(other, cluster.region), cluster, marker, refusing)
  }
  // Skip families whose state needs a passphrase, since nobody expects a prompt for another family.
  // Ignore errors too, since this run may have no access to another family's state.
  const others = (family?.sharingAdmin(cluster) ?? []).filter(
    ({ settings }) => !asksForPassphrase(settings),
  )
  await Promise.all(others.map((other) => orError(tell(other))))
}

/**
 * Records or clears a refusal in a state whose lease another run may have. Writes nothing if the
 * state agrees already.
 */
async function recordWithoutLease(
  state: StoredState,
  { clusterId }: AdminLoginCluster,
  credential: Credential,
  refusing: Target | null,
): Promise<void> {
  const scope = refusing ? refusalScopeOf(clusterId, [refusing]) : { clusterId }
  if (wasRefused(state.document, scope, credential) === (refusing !== null)) return
  await state.updateWithoutLease((draft) =>
    refusing ? addRefusal(draft, scope, credential) : forgetRefusal(draft, clusterId, credential),
  )
}
