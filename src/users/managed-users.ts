// A user is *managed* if a family's state or secret has its password. The `users` commands don't
// change such a user, and take their next step from the family.

import { catchExpected, LockstepError, Message } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { type HsmUserRef, sameUser } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import type { Skip } from '../core/model/skip.js'
import type { Step } from '../core/steps/step.js'
import type { FamilyContext } from '../family/context/family.js'
import type { TriedListing } from '../family/logins/user-steps.js'
import { stepsForUser } from '../family/logins/user-steps.js'
import { readRegionsWaitingForLost } from '../family/regions/read-family.js'
import {
  historyOf,
  publishedAnywhere,
  type Region,
  readableRegions,
} from '../family/regions/region.js'
import { credentialsOf, includesCredential } from '../family/secrets/credentials.js'
import { readSecrets } from '../family/secrets/published-secret.js'
import { desiredGeneration, hasPasswordFor, isKnownCredential } from '../family/state/history.js'
import type { Target } from '../hsm/api/target.js'
import type { SyncDestination } from '../hsm/users/copy-rules.js'
import { canLogIn } from '../hsm/users/listed-users.js'
import { nextStep } from '../next-step/next-step.js'
import type { ClonesContext } from './clones.js'

/**
 * Checks that a write wouldn't replace a password that a family manages. It could undo a rotation,
 * or give a skipped Region a password that its applications don't have.
 * @param from the source of a sync
 * @throws {LockstepError} `USER_NOT_ROTATABLE`, or the error of a state or secret that can't be
 *   read
 */
export async function requireUnmanaged(
  { families, skip }: ClonesContext,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  from?: Target,
): Promise<void> {
  const regions = to.map(({ target }) => target.region)
  for (const family of families) {
    const holder = await findPasswordHolder(family, user, to, from)
    if (holder === null) continue
    throw new LockstepError(
      'USER_NOT_ROTATABLE',
      new Message(
        `the family ${family.settings.name} manages the password of ${user.name}`,
        `That password is kept in ${holder}, which this command wouldn't update.`,
      ),
      await chooseFamilyStep(family, skip, user, regions),
    )
  }
}

/**
 * Returns the next steps for a user, given what these targets have listed and answered. A managed
 * user gets its family's next step, and any other user those of `stepsForUser`. A family that lists
 * the user, but whose state or secret can't be read, counts as managing it.
 */
export async function chooseUserSteps(
  clones: ClonesContext,
  user: HsmUserRef,
  listings: readonly TriedListing[],
): Promise<Step[]> {
  const to = listings.map(({ target }) => ({ target, action: 'overwrite' as const }))
  const unusableIn = listings
    .filter((listing) => !canLogIn(listing, user))
    .map(({ target }) => target.region)
  for (const family of clones.families) {
    if (!(await catchExpected(findPasswordHolder(family, user, to)))) continue
    const step = await chooseFamilyStep(family, clones.skip, user, unusableIn, listings)
    return step ? [step] : []
  }
  return stepsForUser(clones, user, listings)
}

/**
 * Returns the next step for a user that this family manages, or null if nothing is to be done.
 * @param unusableIn the Regions in which the user is missing or locked, or a person wants to change
 *   it
 */
async function chooseFamilyStep(
  family: FamilyContext,
  skip: Skip,
  user: HsmUserRef,
  unusableIn: readonly RegionName[],
  listings: readonly TriedListing[] = [],
): Promise<Step | null> {
  const allRegions = await catchExpected(readRegionsWaitingForLost(family, skip))
  if (allRegions instanceof LockstepError) return allRegions.remedy
  const regions = readableRegions(allRegions)
  const published = publishedAnywhere(family.settings, regions)
  const isInactive = isInactiveUser(family, regions, user)
  if (isInactive && !published.some((credential) => sameUser(credential.user, user))) {
    const instruction = `Applications don't use ${user.name} now, so only a rotation unlocks it, creates it or sets its password.`
    return { instruction }
  }
  // A repair that is given the inactive user's password would switch the applications to that user.
  const acceptedCredentials = listings.flatMap(({ outcome, credential = [] }) =>
    outcome === 'accepted' ? credential : [],
  )
  if (
    !isInactive &&
    acceptedCredentials.some((credential) => isNewToFamily(family, regions, credential))
  )
    return nextStep(family, allRegions, skip, { unknownPasswordOf: user })

  // A login with a typed password says little about the passwords that applications use.
  const isInDoubt = listings.some(
    ({ outcome, credential }) =>
      credential && (outcome === 'refused' || !includesCredential(published, credential)),
  )
  if (isInDoubt && unusableIn.length === 0) {
    return {
      instruction:
        "Try the password that each Region's applications use (a refusal counts as one failed login):",
      command: family.command('check', { skip: skip.flagValues }),
    }
  }
  const observations = new Map(unusableIn.map((name) => [name, { probe: 'refused' } as const]))
  return nextStep(family, allRegions, skip, { observations, omitsRotation: true })
}

/**
 * Returns the name of the state or secret that has a user's password for these targets, or null.
 */
async function findPasswordHolder(
  family: FamilyContext,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  from?: Target,
): Promise<string | null> {
  const { name, users, members, regions } = family.settings
  const familyDestinations = to.filter(({ target }) =>
    members.some(({ clusterId }) => clusterId === target.clusterId),
  )
  if (familyDestinations.length === 0 || !users.some((familyUser) => sameUser(familyUser, user)))
    return null

  for (const region of regions) {
    const actions = familyDestinations
      .filter(({ target }) => target.region === region)
      .map(({ action }) => action)
    if (actions.length === 0 && region !== from?.region) continue
    const state = await family.states.read(region)
    if (hasPasswordFor(state.document, user)) return `the state of ${name}`
    // Before the first rotation, only a secret says which password applications use.
    const secrets = actions.includes('overwrite') ? await readSecrets(family, region) : []
    const holder = secrets.find(({ credential }) => credential && sameUser(credential.user, user))
    if (holder) return `the secret ${holder.secret.name}`
  }
  return null
}

/** Tells whether the family doesn't know this password yet, and a repair could adopt it. */
function isNewToFamily(
  { settings }: FamilyContext,
  regions: Region[],
  credential: Credential,
): boolean {
  if (regions.length === 0 || settings.stateName === 'admin-state') return false
  const history = historyOf(regions)
  if (hasPasswordFor(history, credential.user)) return !isKnownCredential(history, credential)
  return !includesCredential(publishedAnywhere(settings, regions), credential)
}

/** Tells whether this is the alternating user that applications aren't using. */
function isInactiveUser({ settings }: FamilyContext, regions: Region[], user: HsmUserRef): boolean {
  if (!settings.alternate) return false
  const desired = credentialsOf(settings, desiredGeneration(historyOf(regions)))
  const [active] = [...desired, ...publishedAnywhere(settings, regions)]
  return active !== undefined && !sameUser(active.user, user)
}
