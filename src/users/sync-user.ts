// The `users sync` command: copies a user between clones with `syncUser` or `user replicate`.

import { isDeepStrictEqual } from 'node:util'
import { accountOf } from '../aws/arn.js'
import { findCaller } from '../aws/aws.js'
import { serverIdOf } from '../client-config/host-config.js'
import {
  type Hint,
  LockstepError,
  Message,
  orError,
  Quotation,
  throwIfInterrupted,
} from '../common/errors.js'
import {
  formatUser,
  type HsmUser,
  type HsmUserRef,
  isReserved,
  sameName,
} from '../common/hsm-user.js'
import { withSecondTry } from '../common/second-try.js'
import { describeRequiredSigners, type RequiredSigners } from '../hsm/approvals/signers.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { planDestination, type SyncDestination } from '../hsm/copy-rules.js'
import { type HsmSession, readListings, type UserListing } from '../hsm/hsm-client.js'
import { lacksUser, requireAdmin } from '../hsm/listed-users.js'
import { SessionPool } from '../hsm/session-pool.js'
import { formatLocation, locationOf, type Target, type TargetId } from '../hsm/target.js'
import { describeLock, suggestLogin, suggestRepair } from '../regions/advice/fix-user.js'
import { requireUnmanaged } from '../regions/managed-users.js'
import type { OpenClones } from './clones.js'
import { type AdminOptions, SyncAdmins } from './sync-admins.js'
import { findOrigin, findTargets } from './sync-targets.js'

/**
 * What `users sync` was asked to do. `from` and `to` name a Region or a cluster. With CMU, they can
 * also name an HSM or its server ID.
 */
export interface SyncRequest extends AdminOptions {
  /** The user, or its numeric ID at `from`, which is the form that CMU's `syncUser` takes. */
  readonly user: HsmUserRef | number
  readonly from: string
  /** The destinations. Defaults to all other targets. */
  readonly to?: readonly string[] | undefined
  /** Shows the plan, and returns whether to carry it out. */
  confirm(plan: SyncPlan): Promise<boolean>
}

/** What the operator is shown and asked to confirm before a sync. */
export interface SyncPlan {
  /** AWS's command, such as `syncUser`. */
  readonly command: string
  /** The user's row on `from`. */
  readonly user: HsmUser
  readonly from: Target
  readonly to: readonly SyncDestination[]
  /**
   * Each target's server ID in the host's client config, or null if it has none there.
   * `clientConfig` is the path of that file.
   */
  readonly serverIds: Readonly<Record<TargetId, number | null>>
  readonly clientConfig: string
  /** The AWS account of `from`, or null if STS didn't say. */
  readonly account: string | null
  readonly simulated: boolean
  readonly notes: readonly string[]
}

/** The result of a sync. If an error occurs before the first write, it's thrown instead. */
export interface SyncResult {
  readonly outcome: 'done' | 'partial' | 'declined'
  readonly plan: SyncPlan
  /**
   * The targets that the command was sent to. A target is `confirmed` if the utility reported
   * success and then listed the user there. That doesn't prove that the password was copied.
   */
  readonly sent: Record<TargetId, 'confirmed' | 'unknown'>
  readonly error: LockstepError | null
  /** Hints on how to verify the password by a login. */
  readonly next: readonly Hint[]
}

/**
 * Replicates a user, with whatever password it has, to one target after another. It stops at the
 * first failure.
 * @throws {LockstepError} only if no HSM has changed
 */
export async function syncUser(clones: OpenClones, request: SyncRequest): Promise<SyncResult> {
  const sessions = new SessionPool(clones.client, clones.operator)
  try {
    const { plan } = await planSync(clones, request, sessions, new SyncAdmins(clones, request))
    await sessions.close()
    if (!(await request.confirm(plan)))
      return { outcome: 'declined', plan, sent: {}, error: null, next: [] }
    return await withSecondTry(clones.operator, () => carryOut(clones, request, sessions, plan))
  } finally {
    await sessions.close()
  }
}

/** Asks for the admins' passwords, and sends the commands of a plan that was confirmed. */
async function carryOut(
  clones: OpenClones,
  request: SyncRequest,
  sessions: SessionPool,
  confirmed: SyncPlan,
): Promise<SyncResult> {
  // This runs again after a mistyped password, when the admin may still be logged in on some HSMs.
  await sessions.close()
  const admins = new SyncAdmins(clones, request)
  const targets = [confirmed.from, ...writtenTargets(confirmed.to)]
  for (const target of targets) await admins.readPassword(target)

  // Plan again, because the confirmation and the password prompts may have taken hours.
  const { plan, session, listings } = await planSync(clones, request, sessions, admins)
  const [before, now] = [confirmed, plan].map(({ user, from, to }) => [formatUser(user), from, to])
  if (!isDeepStrictEqual(before, now)) {
    throw new LockstepError('IN_USE', 'the users have changed since the plan', ['Try again.'])
  }
  await admins.logIn(session, targets)
  const sent: SyncResult['sent'] = {}
  const error = (await orError(replicate(clones, session, plan, sent))) ?? null
  if (error && Object.keys(sent).length === 0) throw error
  const next = suggestLogin(clones, plan.user, listings)
  return { outcome: error ? 'partial' : 'done', plan, sent, error, next }
}

/** Returns the destinations that need a write, leaving out those whose action is `keep`. */
export function writtenTargets(to: readonly SyncDestination[]): Target[] {
  return to.filter(({ action }) => action !== 'keep').map(({ target }) => target)
}

/**
 * Builds the plan from the user listings and the states, without logging in. It throws at the first
 * problem that would prevent the sync.
 */
async function planSync(
  clones: OpenClones,
  request: SyncRequest,
  sessions: SessionPool,
  admins: SyncAdmins,
): Promise<{ plan: SyncPlan; session: HsmSession; listings: UserListing[] }> {
  const origins = findTargets(clones, request.from)
  const destinations = request.to?.flatMap((name) => findTargets(clones, name)) ?? clones.targets
  const targets = clones.targets.filter((target) => [...origins, ...destinations].includes(target))

  const session = await sessions.get('admin', targets)
  const listings = await readListings(session, targets)
  const { from, row } = findOrigin(
    listings.filter(({ target }) => origins.includes(target)),
    request.user,
  )
  const acting = targets.map((target) => admins.clusterOf(target).admin)
  requireOrdinaryUser(row, acting)
  const to = listings
    .filter(({ target }) => target !== from && destinations.includes(target))
    .map((listing) => planDestination(clones.utility, listing, row))
  for (const family of clones.families) await requireUnmanaged(family, row, from, to)
  requireSomethingToCopy(to, row, request, () => suggestRepair(clones, row, listings))

  const used = [from, ...writtenTargets(to)]
  const usedListings = listings.filter(({ target }) => used.includes(target))
  const requiredSigners: RequiredSigners[] = []
  for (const listing of usedListings) {
    const { target } = listing
    const quorum = target === from ? 0 : await quorumOfSync(clones, session, target)
    requiredSigners.push(
      ...requireAdmin(
        listing,
        admins.clusterOf(target).admin,
        quorum,
        clones.family?.settings.signers,
      ),
    )
  }
  await admins.checkStates(used)
  const scope = admins.clusterOf(from)
  const plan: SyncPlan = {
    command: capabilitiesOf(clones.utility).commands.copyUser,
    user: row,
    from,
    to,
    serverIds: Object.fromEntries(
      targets.map((target) => [target.id, serverIdOf(clones.host, target)]),
    ),
    clientConfig: clones.host.path,
    account: accountOf(await findCaller(clones.aws, scope)),
    simulated: await clones.aws.isSimulated(scope),
    notes: [...describeLock(row, usedListings), ...describeRequiredSigners(requiredSigners, 1)],
  }
  return { plan, session, listings }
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
    ['List the user in lockstep.yaml, and rotate or repair it. That creates it.'],
  )
}

function requireOrdinaryUser(user: HsmUserRef, admins: readonly HsmUserRef[]): void {
  if (isReserved(user))
    throw new LockstepError('USER_NOT_ROTATABLE', `AWS manages ${formatUser(user)}`)
  if (admins.some(({ name }) => sameName(name, user.name))) {
    throw new LockstepError('USER_NOT_ROTATABLE', `the admin ${user.name} can't replicate itself`, [
      'Name another admin with --admin.',
    ])
  }
}

/**
 * Throws if there is nothing to copy, or if `--to` names a cluster that already has the user, since
 * `user replicate` isn't known to change an existing user's password. Without `--to`, such clusters
 * are passed over, as long as another cluster needs the user.
 */
function requireSomethingToCopy(
  to: readonly SyncDestination[],
  user: HsmUser,
  request: SyncRequest,
  repairHints: () => readonly Hint[] | null,
): void {
  if (to.length === 0) throw new LockstepError('USAGE', 'there is no destination other than --from')
  const kept = to.find(({ action }) => action === 'keep')
  if (kept === undefined || (request.to === undefined && writtenTargets(to).length > 0)) return
  throw new LockstepError(
    'USER_NOT_ROTATABLE',
    `${kept.target.id} already has ${formatUser(user)}`,
    [
      "AWS doesn't say that user replicate changes an existing user's password.",
      ...(repairHints() ?? [
        'To set the password everywhere, list the user in lockstep.yaml, and repair it. For an admin, use rotate admin.',
      ]),
    ],
  )
}

/**
 * Sends the plan's commands, and records each target's result in `sent`, where the caller finds it
 * even after an error.
 */
async function replicate(
  { operator }: OpenClones,
  session: HsmSession,
  { user, from, to }: SyncPlan,
  sent: SyncResult['sent'],
): Promise<void> {
  for (const target of writtenTargets(to)) {
    const where = locationOf(target)
    const answer = await session.replicate(from, target, user, {
      async beforeSend(command) {
        throwIfInterrupted(operator.signal)
        sent[target.id] = 'unknown'
        operator.report({ type: 'write', command, user: formatUser(user), ...where })
      },
    })
    const failure = `${formatLocation(where)} didn't confirm ${formatUser(user)}`
    if (answer.kind === 'refused' && answer.reason === 'user-logged-in') {
      throw new LockstepError('USER_LOGGED_IN', new Message(failure, new Quotation(answer.text)), [
        'Stop the applications that are logged in as this user.',
      ])
    }
    if (answer.kind !== 'done') {
      throw new LockstepError('WRITE_FAILED', new Message(failure, new Quotation(answer.text)), [
        'To go on without it, name the other places with --to.',
      ])
    }
    if (lacksUser(await session.listUsers(target), user)) {
      throw new LockstepError(
        'WRITE_FAILED',
        new Message(failure, `The utility reported success, but doesn't list the user.`),
      )
    }
    sent[target.id] = 'confirmed'
  }
}
