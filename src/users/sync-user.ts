// The `users sync` command: copies a user between clones with `syncUser` or `user replicate`.

import { setPasswordStep, stepAfterFailedWrite, verifyStep } from '../advice/user-steps.js'
import { requireActive } from '../clusters/active.js'
import { LockstepError, Message, Quotation } from '../common/errors.js'
import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import { describeRequiredSigners, type RequiredSigners } from '../hsm/approvals/signers.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { planDestination, type SyncDestination } from '../hsm/copy-rules.js'
import {
  type HsmSession,
  isRefusedAsLoggedIn,
  readListings,
  type UserListing,
} from '../hsm/hsm-client.js'
import { isLocked, lacksUser, targetIdsOf } from '../hsm/listed-users.js'
import type { SessionPool } from '../hsm/session-pool.js'
import { formatTarget, type Target } from '../hsm/target.js'
import type { ActingAdmins } from './acting-admins.js'
import {
  changeUser,
  planContext,
  targetsLeft,
  type UserPlan,
  type UserRequest,
  type UserResult,
  type Write,
  writtenTargets,
} from './change-user.js'
import type { OpenClones } from './clones.js'
import { findOrigin, findTargets } from './find-targets.js'
import { requireUnmanaged } from './managed-users.js'

/**
 * What `users sync` was asked to do. `from` and `to` name a Region or a cluster. With CMU, they can
 * also name an HSM or its server ID.
 */
export interface SyncRequest extends UserRequest<SyncPlan> {
  /** The user, or its numeric ID at `from`, which is the form that CMU's `syncUser` takes. */
  readonly user: HsmUserRef | number
  readonly from: string
  /** The destinations. Defaults to all other targets. */
  readonly to?: readonly string[] | undefined
}

/** The plan of a sync, which always has a source. */
export interface SyncPlan extends UserPlan {
  readonly from: Target
}

/**
 * Replicates a user, with whatever password it has, to one target after another. It stops at the
 * first failure.
 * @throws {LockstepError} only if no HSM has changed
 */
export async function syncUser(
  clones: OpenClones,
  request: SyncRequest,
): Promise<UserResult<SyncPlan>> {
  const result = await changeUser(clones, request, {
    plan: (sessions, admins) => planSync(clones, request, sessions, admins),
    prepare: async () => replicate,
  })
  if (!result.changed) return { ...result, next: null }
  const { plan, error } = result
  const next = error
    ? stepAfterFailedWrite(clones.operator, plan.user, error, targetsLeft(result, 'confirmed'))
    : verifyStep(clones, plan.user, 'Test the password')
  return { ...result, next }
}

/**
 * Builds the plan from the user listings and the states, without logging in. It throws at the first
 * blocker.
 */
async function planSync(
  clones: OpenClones,
  request: SyncRequest,
  sessions: SessionPool,
  admins: ActingAdmins,
): Promise<{ plan: SyncPlan; session: HsmSession }> {
  const waitRemedy = "Wait until it's ACTIVE, or name only the other clusters with --cluster."
  for (const cluster of clones.clusters) requireActive(cluster, Skip.NOTHING, waitRemedy)
  const origins = findTargets(clones, request.from)
  const destinations = request.to?.flatMap((name) => findTargets(clones, name)) ?? clones.targets
  const targets = clones.targets.filter((target) => [...origins, ...destinations].includes(target))

  const session = await sessions.get('admin', targets)
  const listings = await readListings(session, targets)
  const { from, row } = findOrigin(
    listings.filter(({ target }) => origins.includes(target)),
    request.user,
  )
  admins.requireOrdinaryUser(row, listings)
  const to = listings
    .filter(({ target }) => target !== from && destinations.includes(target))
    .map((listing) => planDestination(clones.utility, listing, row))
  await requireUnmanaged(clones, row, to, from)
  requireSomethingToCopy(clones, request, row, to, listings)

  const used = [from, ...writtenTargets({ to })]
  const usedListings = listings.filter(({ target }) => used.includes(target))
  const requiredSigners: RequiredSigners[] = []
  for (const listing of usedListings) {
    const { target } = listing
    const quorum = target === from ? 0 : await quorumOfSync(clones, session, target)
    requiredSigners.push(...admins.requireAdmin(listing, quorum, row, usedListings))
  }
  await admins.checkStates(used)
  const notes = [...describeLock(row, usedListings), ...describeRequiredSigners(requiredSigners, 1)]
  const command = capabilitiesOf(clones.utility).commands.copyUser
  const context = await planContext(clones, admins, from, notes)
  return { plan: { command, user: row, from, to, ...context }, session }
}

/** Returns a sentence that says where the user is locked, or an empty list if nowhere. */
function describeLock(user: HsmUserRef, listings: readonly UserListing[]): string[] {
  const locked = listings.filter(({ users }) => isLocked(findUser(users, user)))
  if (locked.length === 0) return []
  const where = formatList(targetIdsOf(locked))
  return [`${user.name} is locked on ${where}, and a sync doesn't unlock a user.`]
}

/**
 * Returns how many admins must approve a copy to this destination. AWS doesn't say which of the
 * destination's two quorums applies to a replication, so this takes the larger one.
 * @throws {LockstepError} `APPROVAL_NEEDED` if there is a quorum, but the utility's command can't
 *   take an approval
 */
async function quorumOfSync(
  { utility }: OpenClones,
  session: HsmSession,
  to: Target,
): Promise<number> {
  const { change, replicate } = await session.quorum(to)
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
 * are passed over, as long as another cluster needs the user.
 */
function requireSomethingToCopy(
  clones: OpenClones,
  request: SyncRequest,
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

async function replicate({ plan, target, session, options, sent }: Write<SyncPlan>): Promise<void> {
  const answer = await session.replicate(plan.from, target, plan.user, options)
  const failure = `${formatTarget(target)} didn't confirm ${plan.user.name}`
  if (answer.kind !== 'done') {
    const message = new Message(failure, new Quotation(answer.text))
    throw new LockstepError(
      isRefusedAsLoggedIn(answer) ? 'USER_LOGGED_IN' : 'WRITE_FAILED',
      message,
    )
  }
  if (lacksUser(await session.listUsers(target), plan.user)) {
    throw new LockstepError(
      'WRITE_FAILED',
      new Message(failure, `The utility reported success, but doesn't list the user.`),
    )
  }
  sent[target.id] = 'confirmed'
}
