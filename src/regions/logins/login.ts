// The building blocks of `LoginGuard` and `AdminGuard`: sending a login, and recording a refusal.
import { formatCluster, hsmIdsOf } from '../../clusters/cluster.js'
import { LockstepError, Message, Quotation, throwIfInterrupted } from '../../common/errors.js'
import { formatUser, type HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Operator } from '../../common/operator.js'
import type { Login } from '../../common/password.js'
import { Secret } from '../../common/secret.js'
import { asksForPassphrase, type FamilySettings, type Member } from '../../family/settings.js'
import type { HsmSession } from '../../hsm/hsm-client.js'
import {
  formatLocation,
  formatTarget,
  isCluster,
  locationOf,
  type Target,
} from '../../hsm/target.js'
import { addRefusal, forgetRefusal, type RefusalScope, wasRefused } from '../../state/refusals.js'
import type { StoredState } from '../../state/stored-state.js'

/**
 * Returns the login that a state records as refused if it must not hold the real password, such as
 * an admin's. Existing states contain the word `other`, so it must not change.
 */
export function refusalMarker(user: HsmUserRef): Login {
  return { user, password: new Secret('other') }
}

/**
 * Tells whether writing to this state would first prompt for a new passphrase. Callers then don't
 * record refusals, because a person would have to choose a passphrase just for that, and an
 * unattended job couldn't.
 */
export function needsNewPassphrase(settings: FamilySettings, state: StoredState): boolean {
  return asksForPassphrase(settings) && state.document.revision === 0
}

/**
 * Sends one login, and returns whether it was accepted. The caller must record a refusal, for
 * example with `recordRefusal`.
 * @throws {LockstepError} `UTILITY_FAILED` or `HSM_UNREACHABLE` if the login was neither accepted
 *   nor refused
 */
export async function logIn(
  operator: Operator,
  session: HsmSession,
  target: Target,
  { user, password }: Login,
): Promise<boolean> {
  const where = locationOf(target)
  const beforeSend = async () => throwIfInterrupted(operator.signal)
  const answer = await session.login(target, user, password, { beforeSend })
  if (answer.kind !== 'done' && (answer.kind !== 'refused' || answer.reason === 'busy')) {
    // `failed` means that every HSM answers, but the login ended before the password was checked.
    throw new LockstepError(
      answer.kind === 'failed' ? 'UTILITY_FAILED' : 'HSM_UNREACHABLE',
      new Message(
        `${formatLocation(where)} neither accepted nor refused a login`,
        new Quotation(answer.text),
      ),
    )
  }
  const isAccepted = answer.kind === 'done'
  operator.report({ type: isAccepted ? 'logged-in' : 'refused', user: formatUser(user), ...where })
  return isAccepted
}

/** Returns the error for a password that a target should have accepted. */
export function refusedError(target: Target, { user }: Login): LockstepError {
  return new LockstepError(
    'LOGIN_REFUSED',
    `${formatTarget(target)} refused the password of ${formatUser(user)}`,
    ['Applications that still use an old password may have locked the user.'],
  )
}

/**
 * Returns the error for an alternating user, such as `CU:app_b`, that can log in on a cluster but
 * sees no keys there. Callers report this error and never throw it, because no password change
 * could fix the problem.
 */
export function noKeysError(user: string, cluster: Member): LockstepError {
  return new LockstepError('KEYS_MISSING', `${user} sees no key on ${formatCluster(cluster)}`, [
    'Applications can log in there, but they have no key to use. The cluster may come from a backup that is older than this user.',
    'Log in as the owner of the keys, with the password that it had in that backup, and share each key with "cloudhsm-cli key share".',
  ])
}

/** A cluster, with the state that records its refusals, if there is one. */
interface RecordingCluster {
  readonly clusterId: ClusterId
  readonly state: StoredState | null
}

/** Returns what a refusal by these targets of one cluster counts for. */
export function refusalScopeOf(clusterId: ClusterId, targets: readonly Target[]): RefusalScope {
  return targets.some(isCluster) ? { clusterId } : { clusterId, hsmIds: hsmIdsOf(targets) }
}

/** Records that these targets refuse a password. Writes nothing if the state says so already. */
export async function recordRefusal(
  { state, clusterId }: RecordingCluster,
  login: Login,
  targets: readonly Target[],
): Promise<void> {
  if (state === null) return
  if (targets.every((target) => wasRefused(state.document, locationOf(target), login))) return
  await state.update((draft) => addRefusal(draft, refusalScopeOf(clusterId, targets), login))
}

/** Clears a cluster's refusal of a password. Writes nothing if the state has none. */
export async function clearRefusal(
  { state, clusterId }: RecordingCluster,
  login: Login,
): Promise<void> {
  if (state === null || !wasRefused(state.document, { clusterId }, login)) return
  await state.update((draft) => forgetRefusal(draft, clusterId, login))
}
