// Decides whether a write that an HSM has refused is repeated, and for how long. A write that got no
// answer is repeated by set-passwords.ts, on new sessions.

import { catchExpected } from '../../core/errors/errors.js'
import { waitFor } from '../../core/io/wait.js'
import { hasRefused } from '../../family/logins/login.js'
import { isStopped } from '../../family/regions/condition.js'
import { isInUseDuringSwitch } from '../../family/regions/region.js'
import { includesCredential } from '../../family/secrets/credentials.js'
import { wasVerified } from '../../family/state/history.js'
import { isRefusedAsLoggedIn } from '../../hsm/api/hsm-client.js'
import { formatTarget } from '../../hsm/api/target.js'
import { lacksUser } from '../../hsm/users/listed-users.js'
import { wasStopped } from './goal.js'
import { setOrRestore } from './restore-user.js'
import {
  sendCommand,
  sendPassword,
  verifyPassword,
  type Write,
  type WriteFailure,
  writeError,
} from './write-commands.js'

const LOGOUT_POLL_MS = 5_000

/** How a stage, or its undo, treats writes that an application's login may have blocked. */
export interface RetryPolicy {
  /** Whether to warn of a login that has outlasted `before-change`, but has done no harm. */
  readonly warnsOfLogin: boolean
  readonly window: RetryWindow
}

/** The time in which a stage and its undo repeat writes that fail without a known reason. */
interface RetryWindow {
  /** Milliseconds since 1970. The first such write sets it. */
  endsAt?: number
}

/** Returns the policy of a new stage, which has the whole of `wait-for-logout` before it. */
export function stageRetryPolicy(): RetryPolicy {
  return { warnsOfLogin: true, window: {} }
}

/**
 * Returns the policy of a failed stage's undo, which has only what that stage has left of
 * `wait-for-logout`. It doesn't warn of a login: that is usually why the stage has failed, which the
 * last screen says.
 */
export function undoRetryPolicy({ window }: RetryPolicy): RetryPolicy {
  return { warnsOfLogin: false, window }
}

/**
 * Goes on after a write has failed.
 * @returns `accepted` if a login shows that the target had the password already, or `written` if a
 *   repetition has succeeded, which the caller must still verify
 * @throws {LockstepError} if neither is so
 */
export async function retryWrite(
  write: Write,
  failure: WriteFailure,
  policy: RetryPolicy,
): Promise<'accepted' | 'written'> {
  await retryPublished(write)
  // The target may have the password although the write failed: an application that is logged in
  // blocks even a write that would change nothing.
  if (probablyHasPassword(write, failure) && (await verifyPassword(write, 'accepted')) === null) {
    if (isRefusedAsLoggedIn(failure) && policy.warnsOfLogin) warnIfNotStopped(write)
    return 'accepted'
  }
  if (isRefusedAsLoggedIn(failure)) await repeatUntilLogout(write, failure)
  else await repeatOrThrow(write, failure, policy.window)
  return 'written'
}

/**
 * Gives a refused password its one retry, if it's the published one in a Region that an earlier run
 * has left stopped. That run may have set it, and applications that have logged in since would block
 * every write. An accepted login clears the refusal.
 */
async function retryPublished({ guard, goal, cluster, target, credential }: Write): Promise<void> {
  if (!wasStopped(goal) || !includesCredential(goal.published, credential)) return
  if (!hasRefused(cluster, credential, target)) return
  // An error must not end the stage, since a repetition of the write may still succeed.
  await catchExpected(guard.tryPassword(cluster, credential, { retryOnce: true }))
}

/**
 * Tells whether a target probably has this password, so that a login is worth trying after a
 * failed write. Any other login would probably fail, and repeated runs would lock the user.
 */
function probablyHasPassword(write: Write, failure: WriteFailure): boolean {
  const { createdUsers, goal, cluster, target, credential } = write
  const { published, stateBefore } = goal
  // A refusal from before a copy was that of a missing user, and applications have logged in since.
  const isCopyInUse =
    isRefusedAsLoggedIn(failure) &&
    createdUsers.attemptOf(cluster.clusterId, credential.user) === 'copied'
  if (hasRefused(cluster, credential, target) && !isCopyInUse) return false
  return (
    includesCredential(published, credential) ||
    wasVerified(stateBefore, cluster.clusterId, credential) ||
    isInUseDuringSwitch(stateBefore, [cluster], credential)
  )
}

/**
 * Warns that the user is still logged in although `before-change` has run. This is how
 * `repair --restart` finds an application that would block the next rotation.
 */
function warnIfNotStopped({ family, goal, target, credential }: Write): void {
  const { settings, io } = family
  if (goal.downtime !== 'stop' || !settings.hooks['before-change']) return
  const message = `${credential.user.name} is still logged in on ${formatTarget(target)} after before-change. That would block a new password.`
  io.report({ type: 'warning', message })
}

/**
 * Repeats a write that the HSM has refused because the user is logged in, for up to `wait-for-logout`.
 * @throws {LockstepError} unless a repetition succeeds
 */
async function repeatUntilLogout(write: Write, firstFailure: WriteFailure): Promise<void> {
  const { family } = write
  let failure: WriteFailure | null = firstFailure
  await waitFor(family, {
    what: `${write.credential.user.name} to log out of ${formatTarget(write.target)}`,
    limitMs: family.settings.waitForLogoutMs,
    pollMs: LOGOUT_POLL_MS,
    isOver: async () => {
      failure = await setOrRestore(write)
      return !mayBeLoggedIn(failure)
    },
  })
  if (failure) throw writeError(write, failure)
}

/**
 * Repeats a password change that has failed in unknown words or on only some HSMs after
 * `before-change`, in case an HSM still has a session of an application that was stopped. That is
 * only a guess, and the applications are down meanwhile. So a stage waits only once, and asks the
 * approvers again only if a partial write may have used up their approval.
 * @throws {LockstepError} unless a repetition succeeds, and at once for any other failure
 */
async function repeatOrThrow(
  write: Write,
  firstFailure: WriteFailure,
  retryWindow: RetryWindow,
): Promise<void> {
  const { session, goal, target, credential } = write
  const { user, password } = credential
  const { settings, clock } = write.family
  const isAfterBeforeChange =
    user.type === 'CU' && settings.hooks['before-change'] && isStopped(goal)
  const isRepeatable =
    isAfterBeforeChange &&
    firstFailure.kind === 'failed' &&
    !lacksUser(await session.listUsers(target), user)
  if (!isRepeatable) throw writeError(write, firstFailure)

  retryWindow.endsAt ??= clock.now() + settings.waitForLogoutMs
  const endsAt = Math.min(retryWindow.endsAt, firstFailure.approvedUntil ?? Infinity)
  let failure: WriteFailure | null = firstFailure
  await waitFor(write.family, {
    what: `${formatTarget(target)} to accept the change of ${user.name}`,
    limitMs: endsAt - clock.now(),
    pollMs: LOGOUT_POLL_MS,
    isOver: async () => {
      failure = await sendCommand(write, [target.region], (options) =>
        session.setPassword(target, user, password, { ...options, reusesApproval: true }),
      )
      return !mayBeLoggedIn(failure)
    },
  })
  // Unknown words can hide a partial write, which has used up the approval. A Region that was
  // refusing its password has no undo, so ask for one more approval before leaving it stopped.
  const hasReusedApproval = firstFailure.approvedUntil !== undefined
  if (failure && hasReusedApproval && goal.wasRefusing)
    failure = await sendPassword(write, 'setPassword')
  if (failure) throw writeError(write, failure, firstFailure)
}

/**
 * Tells whether a login may have blocked a write. If only some HSMs still have the login, CloudHSM CLI
 * may just count them, without giving a reason.
 */
function mayBeLoggedIn(failure: WriteFailure | null): boolean {
  return isRefusedAsLoggedIn(failure) || failure?.kind === 'failed'
}
