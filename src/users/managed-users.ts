// A user is *managed* if a family's state or secret has its password. The `users` commands don't
// change such a user, and take their next step from the family.

import { nextStep } from '../advice/next-step.js'
import type { Step } from '../advice/step.js'
import { joinSteps } from '../advice/step.js'
import { LockstepError, orError } from '../common/errors.js'
import { formatUser, type HsmUserRef, sameUser, summarizeUsers } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Credential } from '../common/password.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { asksForPassphrase } from '../family/settings.js'
import type { SyncDestination } from '../hsm/copy-rules.js'
import type { Target } from '../hsm/target.js'
import {
  historyOf,
  publishedAnywhere,
  publishedCredentials,
  type Region,
  type RegionsByName,
  readableRegions,
  readRegions,
  readValidState,
} from '../regions/region.js'
import { readSecrets } from '../regions/secrets/published-secret.js'
import { credentialsOf, includesCredential } from '../regions/slots.js'
import { describeFamily } from '../regions/status.js'
import { desiredGeneration, hasUser, isKnown } from '../state/history.js'
import type { OpenClones } from './clones.js'

/** What a `users` command has found out about one user. */
interface UserFinding {
  readonly user: HsmUserRef
  /** The Regions in which the user is missing or locked, or a person wants to change it. */
  readonly unusableIn: readonly RegionName[]
  /** The login that `users verify` has tried, with the Regions that gave each answer. */
  readonly tried?:
    | {
        readonly credential: Credential
        readonly acceptedIn: readonly RegionName[]
        readonly refusedIn: readonly RegionName[]
      }
    | undefined
}

/**
 * Checks that a write wouldn't replace a password that a family manages. It could undo a rotation,
 * or give a skipped Region a password that its applications don't have.
 * @param from the source of a sync
 * @throws {LockstepError} `USER_NOT_ROTATABLE`, or the error of a state or secret that can't be
 *   read
 */
export async function requireUnmanaged(
  { families, skip }: OpenClones,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  from?: Target,
): Promise<void> {
  for (const family of families) {
    const holder = await findHolder(family, user, to, from)
    if (holder === null) continue
    throw new LockstepError(
      'USER_NOT_ROTATABLE',
      `${holder} has the password of ${formatUser(user)}`,
      await stepOfFamily(family, skip, { user, unusableIn: to.map(({ target }) => target.region) }),
    )
  }
}

/**
 * Finds the family that manages a user on any of these targets. A family that lists the user, but
 * whose state or secret can't be read, counts as managing it.
 */
export async function findManager(
  { families }: OpenClones,
  user: HsmUserRef,
  targets: readonly Target[],
): Promise<OpenFamily | null> {
  const to = targets.map((target) => ({ target, action: 'overwrite' as const }))
  for (const family of families) if (await orError(findHolder(family, user, to))) return family
  return null
}

/** Returns the next step for a user that this family manages, or none if nothing is to be done. */
export async function stepOfFamily(
  family: OpenFamily,
  skip: Skip,
  { user, unusableIn, tried }: UserFinding,
): Promise<Step | null> {
  const allRegions = await orError(readRegions(family, skip))
  if (allRegions instanceof LockstepError) return allRegions.remedy
  const regions = readableRegions(allRegions)
  const { credential, acceptedIn = [], refusedIn = [] } = tried ?? {}
  const isUnknown =
    credential && acceptedIn.length > 0 && isNewToFamily(family, regions, credential)
  const isWrong = unusableIn.length + refusedIn.length > 0
  const published = publishedAnywhere(family.settings, regions)
  const isInactive = isInactiveUser(family, regions, user)
  if (isInactive && !published.some((one) => sameUser(one.user, user))) {
    const remark = `Applications don't use ${user.name} now, so only a rotation unlocks it, creates it or sets its password.`
    const lead = isWrong || isUnknown ? { instruction: remark } : null
    return joinSteps(lead, pendingStep(family, allRegions, skip))
  }
  // A repair that is given the inactive user's password would switch the applications to that user.
  if (isUnknown && !isInactive) {
    const next = nextStep(family, allRegions, skip, { unknownPasswordOf: user })
    return joinSteps({ instruction: "lockstep doesn't have this password." }, next)
  }

  const lastPublished = regions
    .filter(
      (region) =>
        credential && includesCredential(publishedCredentials(family.settings, region), credential),
    )
    .map(({ name }) => name)
  const command = family.command('check', { skip: skip.names })
  const unpublished = [...new Set(acceptedIn)].filter((name) => !lastPublished.includes(name))
  if (unpublished.length > 0)
    return {
      instruction: `This may not be the current password in ${formatList(unpublished)}. To try the one that applications use:`,
      command,
    }
  if (!isWrong) return pendingStep(family, allRegions, skip)

  // A Region may rightly refuse any other password than the one that its applications have.
  const refusing = [...unusableIn, ...refusedIn.filter((name) => lastPublished.includes(name))]
  if (refusing.length > 0 && (acceptedIn.length > 0 || refusedIn.length === 0))
    return nextStep(family, allRegions, skip, {
      seen: new Map(refusing.map((name) => [name, { contact: 'refused' }])),
    })
  return {
    instruction:
      'Your password may be mistyped or outdated. To try the current password in each Region:',
    command,
  }
}

/**
 * Returns the family's step, for a screen that has none of its own. That isn't worth a question for
 * a passphrase, or an error.
 */
export async function readPendingStep({ family, skip }: OpenClones): Promise<Step | null> {
  if (family === null || asksForPassphrase(family.settings)) return null
  const allRegions = await orError(readRegions(family, skip))
  return allRegions instanceof LockstepError ? null : pendingStep(family, allRegions, skip)
}

/** Returns a family's step, unless that is only a rotation. */
function pendingStep(family: OpenFamily, allRegions: RegionsByName, skip: Skip): Step | null {
  const next = nextStep(family, allRegions, skip, { isAside: true })
  if (next === null) return null
  // An error's remedy makes no sense without that error, which a check shows.
  const step = describeFamily(family, allRegions).regions.some(({ error }) => error)
    ? { instruction: 'To see why:', command: family.command('check', { skip: skip.names }) }
    : next
  const users = summarizeUsers(family.settings.users.map(formatUser))
  const instruction = `Apart from this, the family ${family.settings.name} (${users}) needs attention.`
  return joinSteps({ instruction }, step)
}

/** Names the state or secret that has a user's password for these targets, or returns null. */
async function findHolder(
  family: OpenFamily,
  user: HsmUserRef,
  to: readonly SyncDestination[],
  from?: Target,
): Promise<string | null> {
  const { name, users, members, regions } = family.settings
  const own = to.filter(({ target }) =>
    members.some(({ clusterId }) => clusterId === target.clusterId),
  )
  if (own.length === 0 || !users.some((listed) => sameUser(listed, user))) return null

  for (const region of regions) {
    const actions = own.filter(({ target }) => target.region === region).map(({ action }) => action)
    if (actions.length === 0 && region !== from?.region) continue
    const state = await readValidState(family, region)
    if (hasUser(state.document, user)) return `the state of ${name}`
    // Before the first rotation, only a secret says which password applications use.
    const secrets = actions.includes('overwrite') ? await readSecrets(family, region) : []
    const lastPublished = secrets.find(
      ({ credential }) => credential && sameUser(credential.user, user),
    )
    if (lastPublished) return lastPublished.secret.name
  }
  return null
}

/** Tells whether a repair would have to be given this password, and could take it. */
function isNewToFamily(
  { settings }: OpenFamily,
  regions: Region[],
  credential: Credential,
): boolean {
  if (regions.length === 0 || settings.repairedBy !== 'repair') return false
  const history = historyOf(regions)
  if (hasUser(history, credential.user)) return !isKnown(history, credential)
  return !includesCredential(publishedAnywhere(settings, regions), credential)
}

/** Tells whether this is the alternating user that applications aren't using. */
function isInactiveUser({ settings }: OpenFamily, regions: Region[], user: HsmUserRef): boolean {
  if (!settings.alternate) return false
  const desired = credentialsOf(settings, desiredGeneration(historyOf(regions)))
  const [active] = [...desired, ...publishedAnywhere(settings, regions)]
  return active !== undefined && !sameUser(active.user, user)
}
