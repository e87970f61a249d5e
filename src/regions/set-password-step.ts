// The advice that leads to `users set-password`. The `users` commands give it for any user, and
// every command that logs in as an admin gives it for an admin whose password is outdated.
import type { CommandLine, Hint } from '../common/errors.js'
import { findUser, type HsmUserRef, normalizeUserType, sameUser } from '../common/hsm-user.js'
import type { Skip } from '../common/skip.js'
import { shellWord } from '../common/text.js'
import type { UtilityName } from '../common/utility.js'
import { adminOf, type OpenFamily } from '../family/family.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { canLogIn, targetIdsOf } from '../hsm/listed-users.js'
import { formatTarget, type Target } from '../hsm/target.js'

/** The clusters that a command works on, from which it builds the commands that it suggests. */
export interface CommandScope {
  /** Null if the clusters were named by flags. */
  readonly family: OpenFamily | null
  readonly utility: UtilityName
  readonly skip: Skip
  /** All targets of those clusters, if the command knows them. */
  readonly targets?: readonly Target[]
  /** Builds a command, ready to paste, that works on the same clusters. */
  commandLine(command: string, ...flags: string[]): CommandLine
}

/**
 * Returns a sentence and the command that sets a user's password on the targets of these listings.
 * If lockstep can't do that, the command is that of AWS's utility, for the first of them.
 * @param purpose the sentence, without its colon. It must say that a password is replaced.
 */
export function setPasswordStep(
  scope: CommandScope,
  user: HsmUserRef,
  listings: readonly [UserListing, ...UserListing[]],
  purpose: string,
  command: 'users set-password' | 'users unlock' = 'users set-password',
): Hint[] {
  const admin = adminFlags(scope.family, user, listings)
  const rows = listings.flatMap(({ users }) => findUser(users, user) ?? [])
  const hasKey = rows.some((row) => row.mfa || row.mofnPubKey)
  if (admin === null || hasKey) {
    const [{ target }] = listings
    const { manualMode, manualCommand } = capabilitiesOf(scope.utility)
    const reason = hasKey
      ? `${user.name} has MFA or a quorum key, which a new password may remove`
      : 'lockstep finds no other admin who can log in there'
    return [
      `${purpose}. Because ${reason}, do that as an admin ${manualMode} on ${formatTarget(target)}:`,
      manualCommand('change-password', user, target.id),
    ]
  }
  const to = listings.length === scope.targets?.length ? [] : [`--to ${targetIdsOf(listings)}`]
  const flags = [formatUserFlag(user), ...to, ...admin, ...scope.skip.flags]
  return [`${purpose}:`, scope.commandLine(command, ...flags)]
}

/** Builds the `--user` flag of the `users` commands. */
export function formatUserFlag({ type, name }: HsmUserRef): string {
  return `--user ${shellWord(type === 'CU' ? name : `${normalizeUserType(type)}:${name}`)}`
}

/**
 * Returns the `--admin` flag with which a `users` command can change this user on all of these
 * targets. The list is empty if the usual admin can do that, and null if no admin can.
 */
export function adminFlags(
  family: OpenFamily | null,
  user: HsmUserRef,
  listings: readonly UserListing[],
): string[] | null {
  function canAct(admin: HsmUserRef, listing: UserListing): boolean {
    return !sameUser(admin, user) && canLogIn(listing, admin)
  }

  if (listings.every((listing) => canAct(adminOf(family, listing.target.clusterId), listing)))
    return []
  const admin = listings[0]?.users
    .filter(({ type, mfa }) => normalizeUserType(type) === 'CO' && !mfa)
    .find((other) => listings.every((listing) => canAct(other, listing)))
  return admin ? [`--admin ${shellWord(admin.name)}`] : null
}
