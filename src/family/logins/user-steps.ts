// The five fixed steps of the `users` commands: for a user who is missing, a password that no target
// accepts, a user who is locked or refused, a write that failed, and an admin who is refused. None of
// them judges by majority, since only a person knows which password is the right one.

import type { LockstepError } from '../../core/errors/errors.js'
import { type Io, rerunCommand } from '../../core/io/io.js'
import {
  findUser,
  type HsmUserRef,
  normalizeUserType,
  sameUser,
} from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { Skip } from '../../core/model/skip.js'
import type { UtilityName } from '../../core/model/utility.js'
import { formatFlags } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { formatList } from '../../core/text/format.js'
import { capabilitiesOf, type ManualAction } from '../../hsm/api/capabilities.js'
import type { UserListing } from '../../hsm/api/hsm-client.js'
import { formatTarget, type Target, type TargetId } from '../../hsm/api/target.js'
import { canLogIn, lacksUser, targetIdsOf } from '../../hsm/users/listed-users.js'
import { adminOf, type FamilyContext } from '../context/family.js'
import { isSecretName, type PasswordSource } from '../settings/password-source.js'

/** The clusters that a command works on, from which it builds the commands that it suggests. */
export interface CommandScope {
  /** Null if the clusters were named by flags. */
  readonly family: FamilyContext | null
  readonly utility: UtilityName
  readonly skip: Skip
  /** Builds a command that works on the same clusters. */
  readonly command: FamilyContext['command']
  /** Where this run has read the user's password, if it has read one. */
  readonly passwordSource?: PasswordSource
}

/** A scope with all of its targets, including any that haven't answered. */
type ScopeWithTargets = CommandScope & { readonly targets: readonly Target[] }

/** A target's users, and its answer if a typed password was tried there. */
export interface TriedListing extends UserListing {
  readonly outcome?: 'accepted' | 'refused' | 'locked' | 'missing'
  readonly credential?: Credential
}

type NonEmptyListings = readonly [UserListing, ...UserListing[]]

/** A command that sets a password, and whether `--to` must name its targets. */
interface PasswordCommand {
  readonly name: 'users set-password' | 'users unlock'
  readonly needsTo: boolean
}

const NONE_ACCEPTS: Step = {
  instruction:
    'Look the password up, since it is mistyped or outdated. Each try counts toward a lock.',
}

const KEEP_ADMINS_PASSWORD =
  'Unless this admin has another password there on purpose, set the one that you gave'

/** Returns the steps for a user whom no family manages, in the order in which to take them. */
export function stepsForUser(
  scope: ScopeWithTargets,
  user: HsmUserRef,
  listings: readonly TriedListing[],
): Step[] {
  const missing = stepForMissing(scope, user, listings)
  const password = stepForPassword(scope, user, listings)
  // A sync leads to another `users verify`, which would cost each refusing HSM a second failed login.
  const isRefused = listings.some(({ outcome }) => outcome === 'refused')
  const steps = isRefused ? [password, missing] : [missing, password]
  return steps.filter((step) => step !== null)
}

/**
 * Returns the step that copies a user to where it's missing. A target gets it from its own cluster
 * if it can, because a clone may have another password. The targets that need another source are
 * left to a later step. CloudHSM CLI copies only to a whole cluster, which could overwrite the
 * password on the HSMs that have the user. There, a person repeats `user create`, as AWS advises.
 *
 * The suggested sync can still be stopped by a quorum, a user ID that is taken, a lost Region, or
 * an HSM that isn't ACTIVE.
 */
function stepForMissing(
  scope: CommandScope,
  user: HsmUserRef,
  listings: readonly UserListing[],
): Step | null {
  const lacking = listings.filter(({ users }) => lacksUser(users, user))
  const having = listings.filter((listing) => !lacking.includes(listing))
  const usable = having.filter((listing) => canLogIn(listing, user))
  function sourceFor({ target, users }: UserListing): UserListing | undefined {
    if (findUser(users, user)) return undefined
    const sibling = usable.find((listing) => listing.target.clusterId === target.clusterId)
    return sibling ?? usable[0] ?? having[0]
  }

  const [first] = lacking
  if (first === undefined) return null
  const from = sourceFor(first)
  const to = lacking.filter((listing) => sourceFor(listing) === from)
  const password = findUser(first.users, user)
    ? ', with the password that it has on the other HSMs'
    : ''
  const purpose = `Unless it was deleted on purpose, create ${user.name} on ${formatList(targetIdsOf(to))}${password}`
  return (
    (from && syncStep(scope, user, from, to, purpose)) ??
    manualStep(scope, 'create', user, first.target, purpose)
  )
}

/** Returns the step that sets a password where the user is locked, or the typed one was refused. */
function stepForPassword(
  scope: ScopeWithTargets,
  user: HsmUserRef,
  listings: readonly TriedListing[],
): Step | null {
  const accepting = listings.find(({ outcome }) => outcome === 'accepted')
  const refusing = listings.filter(({ outcome }) => outcome === 'refused')
  if (refusing.length > 0 && !accepting) return NONE_ACCEPTS
  const [first, ...others] = listings.filter(
    (listing) =>
      refusing.includes(listing) || (!lacksUser(listing.users, user) && !canLogIn(listing, user)),
  )
  if (first === undefined) return null
  const to = [first, ...others] as const
  if (refusing.length === 0) {
    // An unlock finds the locked targets by itself, but only if it can list all of them.
    const needsTo = listings.length < scope.targets.length || scope.skip.flagValues.length > 0
    const purpose = `Unlock ${user.name}, by setting its current password again`
    return setPasswordStep(scope, user, to, purpose, { name: 'users unlock', needsTo })
  }

  const keep = 'If yours is the right password, overwrite the other one with it'
  // AWS doesn't say that a sync unlocks a user. And if each Region's secret has the password, a sync
  // could give one Region that of another.
  const canSync =
    capabilitiesOf(scope.utility).copyReplacesPassword &&
    refusing.length === to.length &&
    passwordFlagOf(scope) === undefined
  const copy = 'Copy the user from an HSM that accepts it'
  const alternative = accepting && canSync ? syncStep(scope, user, accepting, to, copy) : undefined
  return { ...setPasswordStep(scope, user, to, keep), alternative }
}

/**
 * Returns the value of `--password` with which a step reads the same secret as this run, or undefined
 * if this run hasn't read a secret by its name. Such a secret may differ between Regions, so a typed
 * password could give one Region that of another.
 */
export function passwordFlagOf({ passwordSource: source }: CommandScope): string | undefined {
  return source && isSecretName(source) ? `${source.kind}:${source.value}` : undefined
}

/**
 * Returns the step after a write that failed: the same command, for the targets that remain.
 *
 * For a sync, the step names the target that the plan has copied from. If `--from` named a Region or
 * a cluster, the copies so far may have left several HSMs with the user there, and a sync that
 * overwrites a password needs a single source.
 */
export function stepAfterFailedWrite(
  io: Io,
  { user, from }: { readonly user: HsmUserRef; readonly from?: Target },
  { code }: LockstepError,
  remaining: readonly TargetId[],
): Step {
  // An application that has another password locks the user again, so the login after a write fails.
  const isInUse = code === 'USER_LOGGED_IN' || code === 'LOGIN_REFUSED'
  const cause = isInUse ? `Stop whatever logs in as ${user.name}` : 'Remove the cause'
  const command = rerunCommand(io)?.withFlags({ from: from?.id, to: remaining })
  if (command) return { instruction: `${cause}, and then finish:`, command }
  const flags = formatFlags({ from: from?.id, to: remaining.join() }).join(' ')
  return { instruction: `${cause}, and then run your command again, with ${flags}.` }
}

/** Returns the step that tries a user's password. It says the cost, since that command asks nothing. */
export function verifyStep(scope: CommandScope, user: HsmUserRef, purpose: string): Step {
  return {
    instruction: `${purpose} (a refusal counts as one failed login):`,
    command: scope.command('users verify', { user: userFlagOf(user), skip: scope.skip.flagValues }),
  }
}

/** Returns the step for an admin's password that these targets may refuse, although another accepts it. */
export function stepForOutdatedAdmin(
  scope: CommandScope,
  admin: HsmUserRef,
  listings: NonEmptyListings,
): Step {
  return (
    stepForOtherAdmin(scope, admin, listings[0].target) ??
    setPasswordStep(scope, admin, listings, KEEP_ADMINS_PASSWORD)
  )
}

/** Returns the step for an admin's password that a target has refused, and none has accepted yet. */
export function stepForRefusedAdmin(scope: CommandScope, admin: HsmUserRef, target: Target): Step {
  return (
    stepForOtherAdmin(scope, admin, target) ??
    verifyStep(scope, admin, 'See whether other HSMs accept it')
  )
}

/**
 * Returns a manual step for an admin other than the cluster's default one, and null for that one.
 * Only the default admin is repaired by another admin. Otherwise, the steps for two admins who are
 * both refused would each log in as the other, until both are locked.
 */
function stepForOtherAdmin(scope: CommandScope, admin: HsmUserRef, target: Target): Step | null {
  if (sameUser(admin, adminOf(scope.family, target.clusterId))) return null
  return manualStep(scope, 'change-password', admin, target, KEEP_ADMINS_PASSWORD)
}

/**
 * Returns the step that sets a user's password on the targets of these listings.
 * @param purpose the sentence, without its colon
 */
export function setPasswordStep(
  scope: CommandScope,
  user: HsmUserRef,
  listings: NonEmptyListings,
  purpose: string,
  { name, needsTo }: PasswordCommand = { name: 'users set-password', needsTo: true },
): Step {
  const admin = actingAdminFor(scope.family, user, listings)
  if (admin === null) return manualStep(scope, 'change-password', user, listings[0].target, purpose)
  const flags = {
    user: userFlagOf(user),
    to: needsTo ? targetIdsOf(listings) : undefined,
    admin,
    skip: scope.skip.flagValues,
    password: passwordFlagOf(scope),
  }
  return { instruction: `${purpose}:`, command: scope.command(name, flags) }
}

/** Returns the step that copies a user, unless no admin could do that. */
function syncStep(
  { family, command }: CommandScope,
  user: HsmUserRef,
  from: UserListing,
  to: readonly UserListing[],
  purpose: string,
): Step | undefined {
  const admin = actingAdminFor(family, user, [from, ...to])
  if (admin === null) return undefined
  const flags = { user: userFlagOf(user), from: from.target.id, to: targetIdsOf(to), admin }
  return { instruction: `${purpose}:`, command: command('users sync', flags) }
}

/** Returns what to type into AWS's utility, for a change to one target that lockstep can't make. */
function manualStep(
  { utility }: CommandScope,
  action: ManualAction,
  user: HsmUserRef,
  target: Target,
  purpose: string,
): Step {
  const { manualLogin, manualCommand } = capabilitiesOf(utility)
  return {
    instruction: `${purpose}. That needs an admin's password that ${formatTarget(target)} accepts, perhaps an earlier one. ${manualLogin(target.id)}, and then:`,
    command: manualCommand(action, user, target.id),
    alternative: { instruction: 'If no admin can log in on an HSM, replace that HSM.' },
  }
}

/** Returns a user as the `--user` flag of the `users` commands takes it. */
export function userFlagOf({ type, name }: HsmUserRef): string {
  return type === 'CU' ? name : `${normalizeUserType(type)}:${name}`
}

/**
 * Returns the name for `--admin` with which a `users` command can change this user on all of these
 * targets. It's undefined if the default admin can do that, and null if no admin can. Another admin
 * must have no failed login there, which would suggest that its password is outdated too.
 */
function actingAdminFor(
  family: FamilyContext | null,
  user: HsmUserRef,
  listings: readonly UserListing[],
): string | null | undefined {
  function canAct(admin: HsmUserRef, listing: UserListing): boolean {
    return !sameUser(admin, user) && canLogIn(listing, admin)
  }

  if (listings.every((listing) => canAct(adminOf(family, listing.target.clusterId), listing)))
    return undefined
  const admin = listings[0]?.users
    .filter(({ type, mfa }) => normalizeUserType(type) === 'CO' && !mfa)
    .find((candidate) =>
      listings.every(
        (listing) =>
          canAct(candidate, listing) && !findUser(listing.users, candidate)?.loginFailureCount,
      ),
    )
  return admin?.name ?? null
}
