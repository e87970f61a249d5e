// The step that leads to `users set-password`. The `users` commands give it for any user, and
// every command that logs in as an admin gives it for an admin whose password is outdated.
import { findUser, type HsmUserRef, normalizeUserType, sameUser } from '../common/hsm-user.js'
import type { Skip } from '../common/skip.js'
import type { UtilityName } from '../common/utility.js'
import { adminOf, type OpenFamily } from '../family/family.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { canLogIn, targetIdsOf } from '../hsm/listed-users.js'
import { formatTarget, type Target } from '../hsm/target.js'
import type { Step } from './step.js'

/** The clusters that a command works on, from which it builds the commands that it suggests. */
export interface CommandScope {
  /** Null if the clusters were named by flags. */
  readonly family: OpenFamily | null
  readonly utility: UtilityName
  readonly skip: Skip
  /** All targets of those clusters, if the command knows them. */
  readonly targets?: readonly Target[]
  /** Builds a command that works on the same clusters. */
  readonly command: OpenFamily['command']
}

/**
 * Returns the step that sets a user's password on the targets of these listings.
 * If lockstep can't do that, the command is that of AWS's utility, for the first of them.
 * @param purpose the sentence, without its colon. It must say that a password is replaced.
 */
export function setPasswordStep(
  scope: CommandScope,
  user: HsmUserRef,
  listings: readonly [UserListing, ...UserListing[]],
  purpose: string,
): Step {
  const admin = actingAdminFor(scope.family, user, listings)
  const rows = listings.flatMap(({ users }) => findUser(users, user) ?? [])
  const hasKey = rows.some((row) => row.mfa || row.mofnPubKey)
  if (admin === null || hasKey) {
    const [{ target }] = listings
    const { manualMode, manualCommand } = capabilitiesOf(scope.utility)
    const reason = hasKey
      ? `${user.name} has MFA or a quorum key, which a new password may remove`
      : 'lockstep finds no other admin who can log in there'
    return {
      instruction: `${purpose}. Because ${reason}, do that as an admin ${manualMode} on ${formatTarget(target)}:`,
      command: manualCommand('change-password', user, target.id),
    }
  }
  const to = listings.length === scope.targets?.length ? [] : targetIdsOf(listings)
  const flags = { user: userFlagOf(user), to, admin, skip: scope.skip.names }
  return { instruction: `${purpose}:`, command: scope.command('users set-password', flags) }
}

/** Returns a user as the `--user` flag of the `users` commands takes it. */
export function userFlagOf({ type, name }: HsmUserRef): string {
  return type === 'CU' ? name : `${normalizeUserType(type)}:${name}`
}

/**
 * Returns the name for `--admin` with which a `users` command can change this user on all of these
 * targets. It's undefined if the usual admin can do that, and null if no admin can.
 */
export function actingAdminFor(
  family: OpenFamily | null,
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
    .find((other) => listings.every((listing) => canAct(other, listing)))
  return admin?.name ?? null
}
