// Suggests the commands that fix a user who is missing, locked or refused on some HSMs.
import { existsSync } from 'node:fs'
import { formatCluster } from '../../clusters/cluster.js'
import { CommandLine, type Hint, LockstepError, orError } from '../../common/errors.js'
import { findUser, type HsmUserRef, normalizeUserType, sameUser } from '../../common/hsm-user.js'
import { groupBy } from '../../common/maps.js'
import type { Skip } from '../../common/skip.js'
import { shellWord, shortenList } from '../../common/text.js'
import type { UtilityName } from '../../common/utility.js'
import { adminOf, type OpenFamily } from '../../family/family.js'
import type { FamilySettings } from '../../family/settings.js'
import { capabilitiesOf } from '../../hsm/capabilities.js'
import { wouldCopyFix } from '../../hsm/copy-rules.js'
import type { UserListing } from '../../hsm/hsm-client.js'
import { canLogIn, lacksUser, mayBeLocked, targetIdsOf } from '../../hsm/listed-users.js'
import { wantedGeneration } from '../../state/history.js'
import { requireUnmanaged } from '../managed-users.js'
import { historyOf, readableRegions, readRegions, servedLogins } from '../region.js'
import { loginsOf } from '../slots.js'
import { promptFlag } from './choose-password.js'

/**
 * The context of the command that found the problem, from which the suggested commands are built.
 */
export interface FixScope {
  /** Null if the clusters were named by flags. */
  readonly family: OpenFamily | null
  /**
   * All families of lockstep.yaml, plus the `admins` of each. Any of their states may hold a user's
   * password.
   */
  readonly families: readonly OpenFamily[]
  readonly utility: UtilityName
  readonly skip: Skip
  /** Builds a command, ready to paste, that works on the same clusters. */
  commandLine(command: string, ...flags: string[]): CommandLine
}

/** A user, with the targets on which it seems right and those on which it doesn't. */
interface Difference {
  readonly user: HsmUserRef
  readonly right: readonly UserListing[]
  readonly wrong: readonly UserListing[]
}

/** Returns hints on how to test a user's password on every HSM. */
export function suggestLogin(
  scope: FixScope,
  user: HsmUserRef,
  listings: readonly UserListing[],
): Hint[] {
  const commands = commandsWithPrompt(scope, 'check', user, listings)
  if (commands) return ['To confirm that every HSM accepts the password:', ...commands]
  return [`To confirm that the password works, log in as ${user.name} with AWS's utility.`]
}

/**
 * Returns hints on how to set a password that a person knows, or null if no family could do that.
 */
export function suggestRepair(
  scope: FixScope,
  user: HsmUserRef,
  listings: readonly UserListing[],
): Hint[] | null {
  const commands = commandsWithPrompt(scope, 'repair', user, listings)
  return commands && ['To set the password on every HSM, and store it:', ...commands]
}

/**
 * Returns hints for a user who is missing, locked or refused. They end with the first of these
 * fixes that can work: a repair, a sync, a repair with a typed password, or a command of AWS's
 * utility. An alternating user that applications aren't using gets a rotation instead.
 */
export async function suggestFix(scope: FixScope, difference: Difference): Promise<Hint[]> {
  const { user, right, wrong } = difference
  const to = wrong.map(({ target }) => ({ target, action: 'overwrite' as const }))
  for (const family of scope.families) {
    if (await isStandby(family, user, wrong, scope.skip)) {
      return [
        `${user.name} is the alternating user that applications don't have now, so a repair leaves it alone. A rotation unlocks or creates it, and switches the applications to it:`,
        family.commandLine('rotate start', ...scope.skip.flags),
      ]
    }
    if (!(await orError(requireUnmanaged(family, user, right[0]?.target, to)))) continue
    const command = family.repairCommand(scope.skip)
    return ['To set the stored password, which also unlocks or creates the user:', command]
  }

  const bySource = groupBy(wrong, (listing) => chooseSource(difference, listing))
  const syncs = [...bySource].map(([from, to]) =>
    from ? syncCommand(scope, user, from, to) : null,
  )
  if (syncs.every((sync) => sync !== null))
    return [`Unless this difference is on purpose, copy ${user.name} from a good HSM:`, ...syncs]

  const locks = describeLock(user, wrong)
  // A repair takes over a typed password only if at least one target accepts it.
  const repair = right.length > 0 ? suggestRepair(scope, user, [...right, ...wrong]) : null
  if (repair) return [...locks, ...repair]
  const [reason = `A sync can't fix ${user.name}.`] = locks
  const { byHand } = capabilitiesOf(scope.utility)
  const lacking = wrong.filter(({ users }) => lacksUser(users, user))
  if (lacking.length > 0)
    return [reason, ...byHand('create', user, targetIdsOf(lacking), 'To create it')]
  return [reason, ...byHand('change-password', user, targetIdsOf(wrong), 'To reset it')]
}

/** Returns a sentence that says where the user is probably locked, or an empty list if nowhere. */
export function describeLock(user: HsmUserRef, listings: readonly UserListing[]): string[] {
  const locked = listings.filter((listing) => mayBeLocked(listing, user))
  if (locked.length === 0) return []
  const where = shortenList(targetIdsOf(locked))
  return [
    `Failed logins have probably locked ${user.name} on ${where}, and a sync doesn't unlock a user.`,
  ]
}

/**
 * Tells whether this is the alternating user that the family's applications aren't using. A repair
 * doesn't set that user's password.
 */
async function isStandby(
  family: OpenFamily,
  user: HsmUserRef,
  listings: readonly UserListing[],
  skip: Skip,
): Promise<boolean> {
  const { settings } = family
  if (!settings.alternate || !hasUserOn(settings, user, listings)) return false
  const allRegions = await orError(readRegions(family, skip))
  const regions = allRegions instanceof LockstepError ? [] : readableRegions(allRegions)
  const wanted = loginsOf(settings, wantedGeneration(historyOf(regions)))
  const [active] = [...wanted, ...regions.flatMap((region) => servedLogins(settings, region))]
  return active !== undefined && !sameUser(active.user, user)
}

/**
 * Picks the target to copy a user from. Prefers the same cluster, and then an HSM without failed
 * logins, because another clone or an HSM with failed logins may have a different password.
 */
function chooseSource({ user, right }: Difference, to: UserListing): UserListing | undefined {
  const siblings = right.filter(({ target }) => target.clusterId === to.target.clusterId)
  const candidates = siblings.length > 0 ? siblings : right
  return candidates.find(({ users }) => !findUser(users, user)?.loginFailureCount) ?? candidates[0]
}

/**
 * Builds the `users sync` command that copies the user from `from` to the `wrong` targets. Returns
 * null if a sync can't fix them, or if no admin could run it.
 */
function syncCommand(
  scope: FixScope,
  user: HsmUserRef,
  from: UserListing,
  wrong: readonly UserListing[],
): CommandLine | null {
  const row = findUser(from.users, user)
  if (!row || !wrong.every((listing) => wouldCopyFix(scope.utility, listing, row))) return null

  const flags = [
    `--user ${shellWord(user.type === 'CU' ? user.name : `CO:${user.name}`)}`,
    `--from ${from.target.id}`,
    `--to ${targetIdsOf(wrong).join(',')}`,
  ]
  const used = [from, ...wrong]
  if (!hasUsualAdmin(scope.family, user, used)) {
    const admin = from.users
      .filter((other) => normalizeUserType(other.type) === 'CO' && !other.mfa)
      .find((other) => other !== row && used.every((listing) => canLogIn(listing, other)))
    if (admin === undefined) return null
    flags.push(`--admin ${shellWord(admin.name)}`)
  }
  return scope.commandLine('users sync', ...flags)
}

/**
 * Builds a `check` or `repair` command that prompts for the user's password. If no family has the
 * user, an `init` that creates a family comes first. Returns null if no family could run the
 * command.
 */
function commandsWithPrompt(
  { family, families, skip, commandLine }: FixScope,
  command: 'check' | 'repair',
  user: HsmUserRef,
  listings: readonly UserListing[],
): Hint[] | null {
  const owner = families.find(({ settings }) => hasUserOn(settings, user, listings))
  // `rotate admin` can't be given a current password.
  if (owner && owner.settings.repairedBy !== 'repair') return null
  if (owner) return [owner.commandLine(command, promptFlag(owner, user), ...skip.flags)]
  // The suggested `init` wouldn't carry over the family's role or profile.
  const hasIdentity = family?.settings.members.some(({ profile, roleArn }) => profile || roleArn)
  if (user.type !== 'CU' || hasIdentity || !hasUsualAdmin(null, user, listings)) return null

  // Put the user in a separate settings file, so that the existing families stay unchanged.
  const name = shellWord(user.name)
  const file = `--file ${name}.yaml`
  const clusters = family?.settings.members.map((member) => `--cluster ${formatCluster(member)}`)
  const init = clusters
    ? new CommandLine('lockstep init', name, '--user', name, file, ...clusters)
    : commandLine('init', name, '--user', name, file)
  return [
    ...(existsSync(`${user.name}.yaml`) ? [] : [init]),
    new CommandLine(`lockstep ${command} --current-password prompt`, file, ...skip.flags),
  ]
}

/** Tells whether a family has this user, and at least one of the listings' clusters. */
function hasUserOn(
  { users, members }: FamilySettings,
  user: HsmUserRef,
  listings: readonly UserListing[],
): boolean {
  const isOnCluster = listings.some(({ target }) =>
    members.some(({ clusterId }) => clusterId === target.clusterId),
  )
  return isOnCluster && users.some((own) => sameUser(own, user))
}

/**
 * Tells whether the admin who acts without `--admin` can change this user on all of these targets.
 */
function hasUsualAdmin(
  family: OpenFamily | null,
  user: HsmUserRef,
  listings: readonly UserListing[],
): boolean {
  return listings.every((listing) => {
    const admin = adminOf(family, listing.target.clusterId)
    return !sameUser(admin, user) && canLogIn(listing, admin)
  })
}
