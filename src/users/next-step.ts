// Chooses the one next step of the `users` commands: a sentence, and a command to paste.

import { actingAdminFor, setPasswordStep, userFlagOf } from '../advice/set-password-step.js'
import type { Step } from '../advice/step.js'
import { joinSteps } from '../advice/step.js'
import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Credential } from '../common/password.js'
import { formatList } from '../common/text.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { wouldCopyFix } from '../hsm/copy-rules.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { canLogIn, lacksUser, mayBeLocked, targetIdsOf } from '../hsm/listed-users.js'
import { formatTarget } from '../hsm/target.js'
import type { OpenClones } from './clones.js'
import { findManager, stepOfFamily } from './managed-users.js'

/** A user, with the targets on which it seems right, and those where it's missing, locked or refused. */
interface Difference {
  readonly user: HsmUserRef
  /** The login that `users verify` has tried. */
  readonly tried?: Credential
  readonly right: readonly UserListing[]
  readonly wrong: readonly UserListing[]
}

/** Returns the step that tries a user's password on every target. */
export function verifyStep(clones: OpenClones, user: HsmUserRef, purpose: string): Step {
  return {
    instruction: `${purpose}:`,
    command: clones.command('users verify', { user: userFlagOf(user), skip: clones.skip.names }),
  }
}

/**
 * Returns the step for a user: its family's if it has one, or else a sync if that would cure it,
 * or else `users set-password`. Returns none if nothing is to be done.
 */
export async function stepForUser(
  clones: OpenClones,
  difference: Difference,
): Promise<Step | null> {
  const { user, tried, right, wrong } = difference
  const targets = (wrong.length > 0 ? wrong : right).map(({ target }) => target)
  const refusing = wrong.filter((listing) => canLogIn(listing, user))
  const family = await findManager(clones, user, targets)
  if (family) {
    const finding = {
      user,
      unusableIn: regionsOf(wrong.filter((listing) => !refusing.includes(listing))),
      tried: tried && {
        credential: tried,
        acceptedIn: regionsOf(right),
        refusedIn: regionsOf(refusing),
      },
    }
    return stepOfFamily(family, clones.skip, finding)
  }

  const step = fixStep(clones, difference)
  if (!tried || refusing.length <= right.length) return step
  // The step would spread a password that most HSMs refuse. People paste the last command, so that is
  // the one that replaces nothing.
  const retry =
    'Try another password, since yours may be mistyped or outdated. About five failed logins lock a user'
  return joinSteps(verifyStep(clones, user, retry), step)
}

function fixStep(clones: OpenClones, difference: Difference): Step | null {
  const { user, wrong } = difference
  const [first, ...others] = wrong
  if (first === undefined) return null
  const sync = syncStep(clones, difference, wrong)
  if (sync) return sync
  // `users set-password` creates no user, so the targets that lack the user come first.
  const lacking = wrong.filter(({ users }) => lacksUser(users, user))
  if (lacking[0])
    return syncStep(clones, difference, lacking) ?? createStep(clones, user, lacking[0])

  const leftOut = clones.skip.names.length + clones.inactive.length
  const reachesAll = wrong.length === clones.targets.length && leftOut === 0
  const where = reachesAll ? 'every HSM' : formatList(targetIdsOf(wrong))
  if (wrong.every((listing) => mayBeLocked(listing, user))) {
    const purpose = `To unlock ${user.name} on ${where}, replace its password there with the one that it should have`
    return setPasswordStep(clones, user, [first, ...others], purpose)
  }
  const purpose = `If you gave the password that ${user.name} should have, set it on ${where}, which replaces the password there`
  return setPasswordStep(clones, user, [first, ...others], purpose)
}

function regionsOf(listings: readonly UserListing[]): RegionName[] {
  return listings.map(({ target }) => target.region)
}

/** Returns the step that copies the user to `wrong`, or null if no sync would cure it there. */
function syncStep(
  { family, utility, skip, command }: OpenClones,
  difference: Difference,
  wrong: readonly UserListing[],
): Step | null {
  const { user, tried } = difference
  const from = wrong[0] && chooseSource(difference, wrong[0])
  const row = from && findUser(from.users, user)
  if (!from || !row) return null
  // Without a login, a target that has a better source is left to a later step.
  const to = tried ? wrong : wrong.filter((listing) => chooseSource(difference, listing) === from)
  const admin = actingAdminFor(family, user, [from, ...to])
  if (admin === null || !to.every((listing) => wouldCopyFix(utility, listing, row))) return null
  const onlyCreates = to.every(({ users }) => lacksUser(users, user))
  // A sync has no --skip, so a command that has one is better if it can do the job.
  if (skip.names.length > 0 && !onlyCreates) return null

  const ids = targetIdsOf(to)
  const sentence = onlyCreates
    ? `Unless ${user.name} is missing on purpose, copy it to ${formatList(ids)}:`
    : `If you gave the password that ${user.name} should have, copy the user to ${formatList(ids)}, which replaces the password there:`
  const flags = { user: userFlagOf(user), from: from.target.id, to: ids, admin }
  return { instruction: sentence, command: command('users sync', flags) }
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

function createStep({ utility }: OpenClones, user: HsmUserRef, { target }: UserListing): Step {
  const { manualMode, manualCommand } = capabilitiesOf(utility)
  return {
    instruction: `A sync can't copy ${user.name} to ${formatTarget(target)}, so create it there, as an admin ${manualMode}:`,
    command: manualCommand('create', user, target.id),
  }
}
