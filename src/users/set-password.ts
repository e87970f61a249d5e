// The `users set-password` command, also called `users unlock`: writes a password that a person
// gives, and verifies it by a login.

import { catchExpected, hasCode, LockstepError } from '../core/errors/errors.js'
import { confirmInteractively, rerunStep } from '../core/io/io.js'
import { requireActive } from '../core/model/cluster-health.js'
import { findUser, formatUser, type HsmUserRef } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import type { Step } from '../core/steps/step.js'
import { formatList } from '../core/text/format.js'
import { requireNoAdminPassword } from '../family/logins/admin-state.js'
import {
  passwordFlagOf,
  stepsForUser,
  userFlagOf,
  verifyStep,
} from '../family/logins/user-steps.js'
import type { PasswordSource } from '../family/settings/password-source.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import { HsmFailure, isRefusedAsLoggedIn, readListings } from '../hsm/api/hsm-client.js'
import type { SessionPool } from '../hsm/api/session-pool.js'
import { failsOnlySomeHsms, formatTarget, locationOf, type Target } from '../hsm/api/target.js'
import { isLocked, lacksUser, requireRotatable, targetIdsOf } from '../hsm/users/listed-users.js'
import type { ActingAdmins } from './acting-admins.js'
import {
  changeUser,
  collectPlanFacts,
  type UserChange,
  type UserPlan,
  type UserRequest,
  type UserResult,
  type UserWrite,
  type UserWriter,
  unconfirmedError,
  writtenTargets,
} from './change-user.js'
import { type ClonesContext, listEachTarget, type PasswordProvider } from './clones.js'
import { findTargets, requireUser } from './find-targets.js'
import { requireUnmanaged } from './managed-users.js'
import { tryLogin } from './verify-user.js'

/** What `users set-password` was asked to do. */
export interface SetPasswordRequest extends UserRequest {
  readonly user: HsmUserRef
  readonly password: PasswordSource
  /**
   * Where to set the password: Regions or clusters, or with CMU also HSMs or server IDs. Defaults
   * to all targets.
   */
  readonly to?: readonly string[] | undefined
  /**
   * Whether this is `users unlock`, in which `to` defaults to the targets that have locked the
   * user.
   */
  readonly unlocks?: boolean
}

/**
 * Sets and verifies a user's password on one target after another. It skips the targets that
 * lack the user, and stops at the first target that doesn't end up accepting the password.
 *
 * The rules for a new password apply even to an unlock. So it can't restore a password that has
 * only seven characters, a space or a colon.
 * @throws {LockstepError} only if no HSM has changed
 */
export async function setPassword(
  clones: ClonesContext,
  request: SetPasswordRequest,
): Promise<UserResult> {
  const to =
    request.to ?? (request.unlocks ? await findLockedTargets(clones, request.user) : undefined)
  const result = await changeUser(clones, request, (sessions, admins) =>
    planWrites(clones, request, to, sessions, admins),
  ).catch((error) => {
    throw withSkipStep(error, clones, request.to)
  })
  if (!result.changed) return result
  const hasSkipped = request.to === undefined && clones.skip.flagValues.length > 0
  const isMissingSomewhere = result.plan.to.some(({ action }) => action === 'keep')
  const outcome = hasSkipped || isMissingSomewhere ? 'partial' : result.outcome
  const next = result.next ?? (await chooseStepAfterWrites(clones, request, result.plan))
  return { ...result, outcome, next }
}

/**
 * Returns the IDs of the targets that list a user as locked. An unlock leaves the others alone, so
 * that a wrong password can't replace one that works.
 * @throws {LockstepError} if a target doesn't answer, or none has locked the user
 */
async function findLockedTargets(clones: ClonesContext, user: HsmUserRef): Promise<string[]> {
  const { listings, errors } = await listEachTarget(clones)
  if (errors[0]) throw withSkipStep(errors[0], clones)
  const row = requireUser(listings, user)
  const locked = listings.filter(({ users }) => isLocked(findUser(users, row)))
  if (locked.length > 0) return targetIdsOf(locked)
  const step = verifyStep(clones, row, 'Find out which HSMs accept its password')
  throw new LockstepError('USER_NOT_ROTATABLE', `no HSM lists ${row.name} as locked`, step)
}

/**
 * Adds a step with `--skip` to the error for HSMs that don't answer. It skips their Region if they
 * are a whole cluster. There is no such step if it would leave nothing to change, or nothing of a
 * place that `--to` names.
 */
function withSkipStep(error: unknown, clones: ClonesContext, to?: readonly string[]): unknown {
  if (!(error instanceof HsmFailure) || error.code !== 'HSM_UNREACHABLE') return error
  const { region, hsmIds } = error.where
  const skipsRegion = !failsOnlySomeHsms(error.where, clones.targets)
  function isSkipped(target: Target): boolean {
    if (skipsRegion) return target.region === region
    return target.hsms.every(({ hsmId }) => hsmIds.includes(hsmId))
  }

  const places = to?.map((name) => findTargets(clones, name)) ?? [clones.targets]
  if (places.some((targets) => targets.every(isSkipped))) return error
  const skip = skipsRegion ? [region] : hsmIds
  const purpose = `If you can't wait, go on without ${formatList(skip)}, where the user then stays as it is`
  return error.appendRemedy(rerunStep(clones.io, purpose, { skip }))
}

/**
 * Asks for confirmation if a target outside the plan refuses the password, since the user would
 * then have two different passwords.
 * @throws {LockstepError} `APPROVAL_NEEDED` if the answer is no, or there is no terminal
 */
async function confirmTwoPasswords(
  clones: ClonesContext,
  plan: UserPlan,
  passwordOf: PasswordProvider,
): Promise<void> {
  const refusingTarget = await findRefusingOtherTarget(clones, plan, passwordOf)
  if (refusingTarget === null) return
  const { name } = plan.user
  const refusal = `${formatTarget(refusingTarget)} doesn't accept this password, and isn't being changed`
  if (
    await confirmInteractively(
      clones.io,
      `${refusal}. Set it anyway, so that ${name} may have two passwords?`,
    )
  )
    return
  throw new LockstepError(
    'APPROVAL_NEEDED',
    refusal,
    `Check the password, since each try counts toward a lock. To give ${name} two passwords, answer yes in a terminal.`,
  )
}

/**
 * Tries the password on the targets outside the plan, until one accepts or refuses it. HSMs of a
 * cluster in the plan come first, since its applications would meet both passwords.
 * @returns the target that refused, or null if one accepted. If none did either, it returns a
 *   target that has locked the user, or else null.
 */
async function findRefusingOtherTarget(
  clones: ClonesContext,
  { user, to }: UserPlan,
  passwordOf: PasswordProvider,
): Promise<Target | null> {
  const otherTargets = clones.targets.filter(
    (candidate) => !to.some(({ target }) => target === candidate),
  )
  const siblings = otherTargets.filter((candidate) =>
    to.some(({ target }) => target.clusterId === candidate.clusterId),
  )
  let lockedTarget: Target | null = null
  for (const target of new Set([...siblings, ...otherTargets])) {
    const login = await catchExpected(
      passwordOf(target).then((password) => tryLogin(clones, target, { user, password })),
    )
    if (hasCode(login, 'INTERRUPTED', 'APPROVAL_NEEDED')) throw login
    if (hasCode(login, 'LOGIN_REFUSED')) return target
    if (login instanceof LockstepError) {
      const message = login.text.withPrefix(`Can't try the password on ${target.id}: `)
      clones.io.report({ type: 'warning', message })
    } else if (login.outcome === 'refused') return target
    else if (login.outcome === 'accepted') return null
    else if (login.outcome === 'locked') lockedTarget = target
  }
  // Earlier tries with this very password may have locked the user there.
  return lockedTarget
}

/**
 * Builds the plan without logging in, and throws at the first blocker.
 * @param places the values of `--to`, or undefined for all targets
 */
async function planWrites(
  clones: ClonesContext,
  request: SetPasswordRequest,
  places: readonly string[] | undefined,
  sessions: SessionPool,
  admins: ActingAdmins,
): Promise<UserChange> {
  const namedTargets = places?.flatMap((name) => findTargets(clones, name))
  const targets = clones.targets.filter((target) => namedTargets?.includes(target) ?? true)
  for (const cluster of clones.clusters) {
    if (namedTargets?.some(({ clusterId }) => clusterId === cluster.clusterId) ?? true)
      requireActive(cluster, clones.skip)
  }

  const session = await sessions.get('admin', targets)
  const listings = await readListings(session, targets)
  const user = requireUser(listings, request.user)
  const listingsWithUser = listings.filter(({ users }) => !lacksUser(users, user))
  const to = listings.map((listing) => ({
    target: listing.target,
    action: listingsWithUser.includes(listing) ? ('overwrite' as const) : ('keep' as const),
  }))
  admins.requireOrdinaryUser(user, listings)
  await requireUnmanaged(clones, user, to)
  if (listingsWithUser[0] === undefined) {
    throw new LockstepError('USER_NOT_FOUND', `${user.name} is missing on some HSMs`, {
      instruction: 'This command creates no user. To see where it is missing:',
      command: clones.command('users list', { skip: clones.skip.flagValues }),
    })
  }

  for (const listing of listingsWithUser) requireRotatable(listing, user)
  const signers = await admins.requireCanChangeUsers(
    listingsWithUser,
    async (target) => (await session.readQuorum(target)).change,
  )
  const caution =
    user.type === 'CU'
      ? `Stop the applications of ${user.name} first. HSMs refuse this change while the user is logged in, and logins with another password would lock it.`
      : `If ${user.name} is a family's admin, its admin-password must have the same password`
  const notes = [caution, ...describeOmitted(clones, request), ...signers]
  const command = capabilitiesOf(clones.utility).commands.setPassword
  const facts = await collectPlanFacts(clones, admins.clusterOf(listingsWithUser[0].target))
  // With `--to`, an unlock can overwrite a password that works, so its plan must warn of that.
  const unlocks =
    request.unlocks === true &&
    listingsWithUser.every(({ users }) => isLocked(findUser(users, user)))
  const plan = { command, user, unlocks, to, notes, ...facts }
  return { plan, session, prepare: () => prepareWrites(clones, request.password, plan, admins) }
}

/** Reads and checks the password, and returns the function that sets it on one target. */
async function prepareWrites(
  clones: ClonesContext,
  source: PasswordSource,
  plan: UserPlan,
  admins: ActingAdmins,
): Promise<UserWriter> {
  const { user } = plan
  const label = `the password to set for ${user.name}`
  const passwordOf = clones.passwordsFrom(source, { label, user, isNew: true })
  // Each write calls this again, since the admin's password may have been retyped by then.
  async function readCredential(target: Target): Promise<Credential> {
    const credential = { user, password: await passwordOf(target) }
    requireNoAdminPassword([credential], await admins.readPasswords(target))
    return credential
  }

  for (const target of writtenTargets(plan)) await readCredential(target)
  await confirmTwoPasswords(clones, plan, passwordOf)
  return async (write) => setAndVerify(clones, write, await readCredential(write.target))
}

/**
 * Returns the plan's note on the clusters and HSMs that are skipped or cold, unless `--to` was
 * used.
 */
function describeOmitted({ omitted, skip }: ClonesContext, { to }: SetPasswordRequest): string[] {
  const names = [...omitted, ...skip.hsms]
  if (to !== undefined || names.length === 0) return []
  return [`These are skipped or have no HSMs, and won't get the password: ${formatList(names)}.`]
}

/**
 * Sets the password on one target, and verifies it by a login.
 *
 * After a refused write it usually doesn't log in, since a password that was never written would
 * count toward a lock. The exception is a locked user whose write was refused because an
 * application is logged in: the cluster's other HSMs may have taken the write, and unlocked the
 * user.
 */
async function setAndVerify(
  clones: ClonesContext,
  write: UserWrite,
  credential: Credential,
): Promise<void> {
  const { target, session, admins, options, sent } = write
  const { user, password } = credential
  const wasLocked = isLocked(findUser(await session.listUsers(target), user))
  await session.prepareWrites?.(target)
  const answer = await session.setPassword(target, user, password, options)
  if (answer.kind === 'done') sent[target.id] = 'confirmed'
  else if (!isRefusedAsLoggedIn(answer) || !wasLocked) throw unconfirmedError(target, user, answer)

  const { outcome, refusal } = await tryLogin(clones, target, credential)
  if (outcome === 'accepted') {
    const type = answer.kind === 'done' ? 'verified' : 'accepted'
    sent[target.id] = type
    clones.io.report({ type, user: formatUser(user), ...locationOf(target) })
    return admins.forgetRefusalOf(user, target)
  }
  sent[target.id] = 'unknown'
  if (answer.kind !== 'done') throw unconfirmedError(target, user, answer)
  throw (
    refusal ??
    new LockstepError('LOGIN_REFUSED', `${user.name} is ${outcome} on ${formatTarget(target)}`)
  )
}

/**
 * Returns the next step for the targets that were skipped or got no write, or null if they need
 * none.
 */
async function chooseStepAfterWrites(
  clones: ClonesContext,
  { admin, to, unlocks, password }: SetPasswordRequest,
  plan: UserPlan,
): Promise<Step | null> {
  const { user } = plan
  const scope = { ...clones, passwordSource: password }
  if (to === undefined && clones.skip.flagValues.length > 0) {
    if (unlocks)
      return clones.reminder('try the same password everywhere', 'users verify', {
        user: userFlagOf(user),
      })
    return clones.reminder('set the same password everywhere', 'users set-password', {
      user: userFlagOf(user),
      admin: admin?.name,
      password: passwordFlagOf(scope),
    })
  }
  if (writtenTargets(plan).length === clones.targets.length) return null
  // The user may be missing or locked on the targets that got no write.
  const listed = await catchExpected(listEachTarget(clones))
  if (listed instanceof LockstepError) return null
  return stepsForUser(scope, user, listed.listings)[0] ?? null
}
