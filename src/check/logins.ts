// The logins that `check` and a failover try in one Region, and the findings that follow from them.

import { formatCluster, hsmIdsOf } from '../clusters/cluster.js'
import { hasCode, LockstepError, Message, orError } from '../common/errors.js'
import { findUser, type HsmUserRef, sameUser } from '../common/hsm-user.js'
import { rerunStep } from '../common/operator.js'
import type { Credential } from '../common/password.js'
import { formatList } from '../common/text.js'
import { findSkippedCluster } from '../family/skip.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { type HsmClient, HsmFailure, readListings } from '../hsm/hsm-client.js'
import {
  describeMissingOrLocked,
  isLocked,
  lockedAdminError,
  mayTryLogin,
  requireAdmin,
  requireRotatable,
} from '../hsm/listed-users.js'
import { SessionPool } from '../hsm/session-pool.js'
import { verifiedCredentials } from '../regions/keys.js'
import { describeAdminRefusal } from '../regions/logins/admin-error.js'
import { isAdminRefused, logInAdmin } from '../regions/logins/admin-login.js'
import { adminScopeOf } from '../regions/logins/admin-scope.js'
import { describeFailedLogins, quoteFailures } from '../regions/logins/login.js'
import { type GuardedCluster, LoginGuard, type LoginResult } from '../regions/logins/login-guard.js'
import { readValidState } from '../regions/region.js'
import { credentialFor, emptySlots, oneForEachSlot } from '../regions/slots.js'
import { type ActiveCluster, activeClusters, requireChangeable } from '../regions/targets.js'
import { desiredGeneration, hasCredential } from '../state/history.js'
import type { StoredState } from '../state/stored-state.js'
import type { RegionCheckOptions, RegionHealth } from './region-health.js'

/** The passwords that a Region's applications get, and the state that records their refusals. */
interface Passwords {
  /**
   * Null if the state can't be read or written. A refusal couldn't be recorded then, so no password
   * is tried.
   */
  readonly state: StoredState | null
  readonly published: readonly Credential[]
}

/** What the logins in one Region share. */
interface LoginContext {
  readonly health: RegionHealth
  readonly options: RegionCheckOptions
  readonly sessions: SessionPool
  /** The credentials to try on each cluster. */
  readonly credentials: readonly Credential[]
}

/**
 * Logs in on a Region's clusters in turn, and adds the findings, users and keys to `health`.
 * @returns true if all clusters accepted a password for every user (with `alternate`, for one of
 *   the two), false if a login failed, and null if the check couldn't tell
 */
export async function checkLogins(
  health: RegionHealth,
  client: HsmClient,
  passwords: Passwords,
  options: RegionCheckOptions,
): Promise<boolean | null> {
  const { settings, operator } = health.family
  const { state, published } = passwords
  const credentials = state ? oneForEachSlot(settings, published) : []
  const sessions = new SessionPool(client, operator)
  const context = { health, options, sessions, credentials }
  const verdicts: (boolean | null)[] = []
  try {
    for (const cluster of await clustersToTry(context)) {
      const verdict = await tryCluster(context, { ...cluster, state })
      verdicts.push(verdict)
      // Without a verdict, the state may have become unwritable. Stop, because a refusal on the
      // next cluster would go unrecorded.
      if (verdict === null) break
    }
  } finally {
    await sessions.close()
  }
  if (verdicts.includes(false)) return false
  const isComplete = emptySlots(settings, credentials).length === 0 && !verdicts.includes(null)
  return isComplete && verdicts.length > 0 ? true : null
}

/**
 * Returns the clusters to log in on. If AWS is working on a cluster, a repair couldn't change it.
 * That adds a finding, but the cluster's active HSMs are still tried, since they may work.
 * @throws {LockstepError} `USAGE` if every HSM of a cluster is skipped
 */
async function clustersToTry({ health, sessions }: LoginContext): Promise<ActiveCluster[]> {
  const { members } = health.family.settings
  const { skip } = health
  const clusters = health.clusters ?? []
  const skipped = findSkippedCluster(clusters, skip)
  if (skipped) {
    const message = `you have skipped every HSM of ${formatCluster(skipped)}`
    throw new LockstepError('USAGE', message, {
      instruction: 'To check its HSMs too:',
      command: health.family.command('check', { skip: skip.regions }),
    })
  }
  const active = activeClusters(members, clusters, sessions.client.utility, skip)
  const isChangeable =
    (await health.findings.tryOrAdd(() => requireChangeable(members, clusters, skip))) !== null
  // If a cluster that should be running has no HSM to try, try none. Logins on the other clusters
  // wouldn't prove that the Region works.
  return isChangeable || active.length === clusters.length ? active : []
}

/**
 * Checks the logins, the admin and, if requested, the keys on one cluster.
 * @returns whether the cluster accepted all logins, or null if an error prevented a verdict
 */
async function tryCluster(context: LoginContext, cluster: GuardedCluster): Promise<boolean | null> {
  const { findings } = context.health
  const { keys, adminLogin } = context.options
  const verdict = await findings.tryOrAdd(() =>
    tryLogins(context, cluster).catch((error) => {
      throw withSkipRemedy(context.health, cluster, error)
    }),
  )
  if (verdict === null) return null
  const unlisted = verdict && keys ? await orError(listKeys(context, cluster)) : undefined
  if (unlisted) findings.addError(unlisted)
  const blocker = await orError(checkAdmin(context, cluster))
  // Missing signers are normally only a note, because the host that runs a repair may have them.
  // With --admin-login they count, because they keep that check from reaching a verdict.
  if (blocker?.code === 'APPROVAL_NEEDED' && !adminLogin) findings.addError(blocker, 'note')
  else if (blocker) findings.addError(blocker)

  // The last contact decides: the cluster may have stopped answering since the first login.
  if (hasCode(unlisted, 'LOGIN_REFUSED')) return false
  const hasBecomeUnreachable = [unlisted, blocker].some((error) =>
    hasCode(error, 'HSM_UNREACHABLE'),
  )
  return verdict && hasBecomeUnreachable ? null : verdict
}

/**
 * Handles the error for HSMs that don't answer. If that is only some of the cluster's HSMs, it may
 * still work without them, but the utility refuses to continue. Otherwise its Region may be lost.
 */
function withSkipRemedy(
  health: RegionHealth,
  { targets }: GuardedCluster,
  error: unknown,
): unknown {
  if (!(error instanceof HsmFailure) || error.code !== 'HSM_UNREACHABLE') return error
  const { hsmIds } = error.where
  if (hsmIds.length === 0 || hsmIds.length === hsmIdsOf(targets).length) {
    health.contact = 'unreachable'
    return error
  }
  const purpose = "To see whether the cluster's other HSMs work"
  return error.withRemedy(rerunStep(health.family.operator, purpose, { skip: hsmIds }))
}

async function tryLogins(context: LoginContext, cluster: GuardedCluster): Promise<boolean> {
  const { health, sessions, options, credentials } = context
  const guard = new LoginGuard(health.family, sessions, options.retry ?? false)
  const session = await sessions.get('user', cluster.targets)
  const listings = await readListings(session, cluster.targets)
  health.listings.push(...listings)

  let isAccepted = true
  for (const credential of credentials) {
    const { user } = credential
    // Throw before trying a user who has MFA: a login without the second factor would count as a
    // failed login.
    const withMfa = listings.find(({ users }) => findUser(users, user)?.mfa)
    if (withMfa) requireRotatable(withMfa, user)
    const result = await guard.tryPassword(cluster, credential)
    // A cluster may accept a login although one of its HSMs lacks the user, or has locked it.
    if (result.isAccepted && listings.every((listing) => mayTryLogin(listing, user))) continue
    const unusable = describeMissingOrLocked(listings, user)
    const fault = unusable
      ? new Message(unusable, ...quoteFailures(result.failures))
      : describeRefusal(cluster, user, result)
    isAccepted = false
    health.findings.add('error', 'LOGIN_REFUSED', fault, { needs: 'repair' })
  }
  return isAccepted
}

async function listKeys(
  { health, sessions, options, credentials }: LoginContext,
  cluster: GuardedCluster,
): Promise<void> {
  if (options.keys === 'if-possible' && !capabilitiesOf(sessions.client.utility).listsKeys) return
  const { family, findings } = health
  const guard = new LoginGuard(family, sessions, false)
  for (const credential of credentials)
    health.keys.push({
      user: credential.user,
      isInactive: false,
      cluster,
      keys: await guard.listKeys(cluster, credential),
    })
  if (!family.settings.alternate || !cluster.state || options.keys === 'of-applications') return

  // Only the inactive user sees the keys that it owns and hasn't shared.
  const verified = verifiedCredentials(family.settings, cluster.state.document, cluster.clusterId)
  for (const credential of verified.filter(({ user }) => !credentialFor([user], credentials))) {
    const keys = await orError(guard.listKeys(cluster, credential))
    if (!(keys instanceof LockstepError))
      health.keys.push({ user: credential.user, isInactive: true, cluster, keys })
    else if (keys.code !== 'LOGIN_REFUSED') throw keys
    else
      findings.note(
        'NOT_CHECKED',
        keys.text.withPrefix("the inactive user's keys weren't listed: "),
      )
  }
}

/**
 * Throws if a repair couldn't act as the admin on this cluster. It logs in only with
 * `--admin-login`, and otherwise relies on the user listings and the recorded refusals.
 */
async function checkAdmin(context: LoginContext, cluster: GuardedCluster): Promise<void> {
  const { health, sessions, options } = context
  const session = await sessions.get('user', cluster.targets)
  const quorum = await session.quorum(cluster.targets[0])
  const listings = health.listings.filter(({ target }) => target.clusterId === cluster.clusterId)
  const locked = listings.find(({ users }) => isLocked(findUser(users, cluster.admin)))
  // A login tells better than CMU's count whether the admin is locked.
  const logsIn = cluster.state && options.adminLogin
  if (locked && !logsIn) throw lockedAdminError(locked.target, cluster.admin)
  for (const listing of listings)
    requireAdmin(listing, cluster.admin, quorum.change, health.family.settings.signers)
  const { family } = health
  if (logsIn) {
    const scope = adminScopeOf(family, cluster, options.retry)
    const credential = await logInAdmin(
      scope,
      await sessions.get('admin', cluster.targets),
      cluster,
    )
    await checkRotatedAdmin(health, cluster, credential)
  } else if (isAdminRefused(cluster)) {
    throw new LockstepError('ADMIN_REFUSED', describeAdminRefusal(cluster), {
      instruction: "After you have corrected the admin's password, try it once more:",
      command: family.command('check', {
        'admin-login': true,
        retry: true,
        skip: health.skip.names,
      }),
    })
  }
}

/**
 * Adds a finding if `rotate admin` has work left on this cluster. With `admin-state`, a successful
 * login doesn't rule that out: lockstep may have used the second admin or an older password, rather
 * than the password that people get from `admin-password`.
 */
async function checkRotatedAdmin(
  { family, findings }: RegionHealth,
  cluster: GuardedCluster,
  credential: Credential,
): Promise<void> {
  if (family.admins === null) return
  const { document } = await readValidState(family.admins, cluster.region)
  const desired = desiredGeneration(document)
  const where = formatCluster(cluster)
  const remedy = { needs: 'admin-rotation' } as const
  if (document.changing)
    findings.add(
      'error',
      'UNFINISHED_CHANGE',
      "a change of the admins' passwords is unfinished",
      remedy,
    )
  else if (!sameUser(credential.user, cluster.admin))
    findings.add('error', 'ADMIN_REFUSED', `only the second admin can log in on ${where}`, remedy)
  else if (desired && !hasCredential(desired, credential))
    findings.note(
      'BEHIND',
      `the admin's current password wasn't set on ${where}`,
      '"rotate admin" sets it there.',
    )
}

function describeRefusal(
  cluster: GuardedCluster,
  user: HsmUserRef,
  { failures }: LoginResult,
): Message {
  const ids = failures.length > 0 ? failures.map(({ target }) => target.id) : [cluster.clusterId]
  const message = describeFailedLogins(`${formatList(ids)} (${cluster.region})`, user, failures)
  if (failures.length > 0) return message
  return message.withDetails(
    'Failed logins lock a user, so lockstep tries again only if you add --retry.',
  )
}
