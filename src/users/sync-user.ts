// The `users sync` command: copies a user between clones with `syncUser` or `user replicate`.

import { LockstepError, Message } from '../core/errors/errors.js'
import { requireActive } from '../core/model/cluster-health.js'
import { findUser, type HsmUser, type HsmUserRef } from '../core/model/hsm-user.js'
import { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import { setPasswordStep, verifyStep } from '../family/logins/user-steps.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import { type HsmSession, readListings, type UserListing } from '../hsm/api/hsm-client.js'
import type { SessionPool } from '../hsm/api/session-pool.js'
import { formatTarget, type Target } from '../hsm/api/target.js'
import { planDestination, type SyncDestination } from '../hsm/users/copy-rules.js'
import { lacksUser, targetIdsOf } from '../hsm/users/listed-users.js'
import type { ActingAdmins } from './acting-admins.js'
import {
  changeUser,
  collectPlanFacts,
  type UserChange,
  type UserRequest,
  type UserResult,
  type UserWrite,
  unconfirmedError,
  writtenTargets,
} from './change-user.js'
import type { ClonesContext } from './clones.js'
import { findSyncSource, findTargets } from './find-targets.js'
import { requireUnmanaged } from './managed-users.js'

/**
 * What `users sync` was asked to do. `from` and `to` name a Region or a cluster. With CMU, they can
 * also name an HSM or its server ID.
 */
export interface UserSyncRequest extends UserRequest {
  /** The user, or its numeric ID at `from`, which is the form that CMU's `syncUser` takes. */
  readonly user: HsmUserRef | number
  readonly from: string
  /** The destinations. Defaults to all other targets. */
  readonly to?: readonly string[] | undefined
}

/**
 * Replicates a user, with whatever password it has, to one target after another. It stops at the
 * first failure.
 *
 * We have no password to log in with, so we can't notice a `syncUser` that reports success but
 * copies nothing. If the HSM still refuses afterward, it needs `users set-password`.
 * @throws {LockstepError} only if no HSM has changed
 */
export async function syncUser(
  clones: ClonesContext,
  request: UserSyncRequest,
): Promise<UserResult> {
  const result = await changeUser(clones, request, (sessions, admins) =>
    planUserSync(clones, request, sessions, admins),
  )
  if (result.outcome !== 'done') return result
  return { ...result, next: verifyStep(clones, result.plan.user, 'Test the password') }
}

/**
 * Builds the plan from the user listings and the states, without logging in. It throws at the first
 * blocker.
 */
async function planUserSync(
  clones: ClonesContext,
  request: UserSyncRequest,
  sessions: SessionPool,
  admins: ActingAdmins,
): Promise<UserChange> {
  const waitRemedy = "Wait until it's ACTIVE, or name only the other clusters with --cluster."
  for (const cluster of clones.clusters) requireActive(cluster, Skip.NOTHING, waitRemedy)
  const sources = findTargets(clones, request.from)
  const destinations = request.to?.flatMap((name) => findTargets(clones, name)) ?? clones.targets
  const targets = clones.targets.filter((target) => [...sources, ...destinations].includes(target))

  const session = await sessions.get('admin', targets)
  const listings = await readListings(session, targets)
  const sourceListings = listings.filter(({ target }) => sources.includes(target))
  const { from, row } = findSyncSource(sourceListings, request.user)
  admins.requireOrdinaryUser(row, listings)
  const to = listings
    .filter(({ target }) => target !== from && destinations.includes(target))
    .map((listing) => planDestination(clones.utility, listing, row))
  await requireUnmanaged(clones, row, to, from)
  requireSomethingToCopy(clones, request, row, to, listings)
  requireOneSourceForOverwrite(clones, row, to, sourceListings)

  const involvedTargets = [from, ...writtenTargets({ to })]
  const notes = await admins.requireCanChangeUsers(
    listings.filter(({ target }) => involvedTargets.includes(target)),
    async (target) => (target === from ? 0 : readSyncQuorum(clones, session, target)),
  )
  const command = capabilitiesOf(clones.utility).commands.copyUser
  const facts = await collectPlanFacts(clones, admins.clusterOf(from))
  const plan = { command, user: row, from, to, notes, ...facts }
  return { plan, session, prepare: async () => (write) => replicate(row, from, write) }
}

/**
 * Returns how many admins must approve a copy to this destination. AWS doesn't say which of the
 * destination's two quorums applies to a replication, so this takes the larger one.
 * @throws {LockstepError} `APPROVAL_NEEDED` if there is a quorum, but the utility's command can't
 *   take an approval
 */
async function readSyncQuorum(
  { utility }: ClonesContext,
  session: HsmSession,
  to: Target,
): Promise<number> {
  const { change, replicate } = await session.readQuorum(to)
  const { copyTakesApproval, commands } = capabilitiesOf(utility)
  if (copyTakesApproval || change <= 1) return Math.max(change, replicate)
  throw new LockstepError(
    'APPROVAL_NEEDED',
    `${to.id} has a quorum, and ${commands.copyUser} takes no approval`,
    "Create the user there with AWS's utility, which takes an approval.",
  )
}

/**
 * Throws if there is nothing to copy, or if `--to` names a cluster that already has the user, since
 * `user replicate` isn't known to change an existing user's password. Without `--to`, such clusters
 * are skipped, as long as another cluster needs the user.
 */
function requireSomethingToCopy(
  clones: ClonesContext,
  request: UserSyncRequest,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  listings: readonly UserListing[],
): void {
  if (to.length === 0) throw new LockstepError('USAGE', 'there is no destination other than --from')
  if (request.to === undefined && writtenTargets({ to }).length > 0) return
  const [kept, ...others] = listings.filter((listing) =>
    to.some(({ target, action }) => target === listing.target && action === 'keep'),
  )
  if (kept === undefined) return
  throw new LockstepError(
    'USER_NOT_ROTATABLE',
    new Message(
      `${kept.target.id} already has ${user.name}`,
      "AWS doesn't say that user replicate changes an existing user's password.",
    ),
    setPasswordStep(
      clones,
      user,
      [kept, ...others],
      'Replace the password there with one that you type',
    ),
  )
}

/**
 * Throws `USAGE` if the sync would overwrite a password, and several HSMs of `--from` have the user.
 * No listing shows which of them has the right password, so the person must choose.
 */
function requireOneSourceForOverwrite(
  clones: ClonesContext,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  sourceListings: readonly UserListing[],
): void {
  // With CloudHSM CLI, the action `overwrite` only completes a cluster in which some HSMs lack the user.
  if (!capabilitiesOf(clones.utility).copyReplacesPassword) return
  const candidates = sourceListings.filter(({ users }) => findUser(users, user))
  if (candidates.length === 1 || !to.some(({ action }) => action === 'overwrite')) return
  throw new LockstepError(
    'USAGE',
    new Message(
      '--from must name one HSM, since this would overwrite a password',
      `${formatList(targetIdsOf(candidates))} have ${user.name}, and lockstep can't see which of them has the right password.`,
    ),
    verifyStep(clones, user, 'See which HSMs accept the right password'),
  )
}

/**
 * Copies the user to one target, and checks that the target lists it afterward. The session sends
 * `syncUser` with CMU, and `user replicate` with CloudHSM CLI.
 */
async function replicate(
  user: HsmUser,
  from: Target,
  { target, session, options, sent }: UserWrite,
): Promise<void> {
  const answer = await session.replicate(from, target, user, options)
  if (answer.kind !== 'done') throw unconfirmedError(target, user, answer)
  if (lacksUser(await session.listUsers(target), user))
    throw new LockstepError(
      'WRITE_FAILED',
      `the utility reported success, but ${formatTarget(target)} doesn't list ${user.name}`,
    )
  sent[target.id] = 'confirmed'
}
