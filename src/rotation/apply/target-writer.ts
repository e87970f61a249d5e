// Gives one target one password, and verifies it by a login.

import { hasRefused, loginRefusedError } from '../../family/logins/login.js'
import { setOrRestore } from './restore-user.js'
import { needsApproval, sendCopy, verifyPassword, type Write } from './write-commands.js'
import { type RetryPolicy, retryWrite } from './write-retries.js'

/**
 * Gives a target a password by the first way that works: a login alone, `syncUser`, or setting it.
 * @throws {LockstepError} unless the target has accepted a login with it
 */
export async function ensurePassword(
  subject: Omit<Write, 'session'>,
  policy: RetryPolicy,
): Promise<void> {
  if (await verifyWithoutWrite(subject)) return
  // Usually the admin is logged in already, but not in an undo, or for an HSM that is new.
  const write = { ...subject, session: await subject.admins.logIn(subject.cluster) }
  if (!(await syncUser(write))) await setAndVerify(write, policy)
}

/** Sets a password, and returns only if the target has then accepted a login with it. */
export async function setAndVerify(write: Write, policy: RetryPolicy): Promise<void> {
  const failure = await setOrRestore(write)
  if (failure && (await retryWrite(write, failure, policy)) === 'accepted') return
  const failedLogin = await verifyPassword(write, 'verified')
  if (failedLogin) throw loginRefusedError(write.target, write.credential, failedLogin)
}

/**
 * Tells whether a target has the password already, so that it needs no write. A login confirms
 * that, but is tried only if the goal expects it to succeed.
 */
async function verifyWithoutWrite(subject: Omit<Write, 'session'>): Promise<boolean> {
  const { goal, cluster, target, credential } = subject
  if (!goal.needsOnlyLogin(target, credential)) return false
  if (hasRefused(cluster, credential, target)) return false
  return (await verifyPassword(subject, 'verified')) === null
}

/**
 * Copies the user from a verified HSM with `syncUser`, and verifies the password. Returns false
 * if copying isn't safe or didn't bring the password.
 */
async function syncUser(write: Write): Promise<boolean> {
  const { sources, ledger, cluster, target, credential } = write
  const from = sources.passwordSourceOf(cluster, target, credential.user)
  if (from === null || ledger.verifiedAt([from]) === null) return false
  // AWS documents quorum approvals only for `changePswd`, not for `syncUser`.
  if (await needsApproval(write)) return false
  // A run that has taken over in the source's Region may have set another password there.
  if ((await sendCopy(write, from, [cluster.region, from.region])) !== null) return false
  return (await verifyPassword(write, 'verified')) === null
}
