// A rotation, `rotate start`: sets a new password in every Region. If the state lacks the current
// password, the rotation first stores that, so that it can be rolled back.

import { LockstepError, Message } from '../../core/errors/errors.js'
import { type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import { type Credential, generatePassword } from '../../core/model/password.js'
import { matchUsers, type UserPasswordFlag } from '../../family/context/given-passwords.js'
import { publishedCredentials } from '../../family/regions/region.js'
import {
  credentialsOf,
  hasAllCredentials,
  identitiesWithoutPassword,
  includesCredential,
  onePerIdentity,
} from '../../family/secrets/credentials.js'
import { PROMPT_SOURCE } from '../../family/settings/password-source.js'
import type { FamilySettings } from '../../family/settings/settings.js'
import { adoptedGeneration, isKnownCredential, newGeneration } from '../../family/state/history.js'
import {
  type ChangeContext,
  type DesiredPasswords,
  desiredEverywhere,
  type GivenPasswords,
  type LeasedContext,
  type PasswordSources,
  storedHistory,
  withCallerDecision,
} from '../model/change-context.js'
import type { ChangeKind } from '../model/change-kind.js'
import {
  credentialsInUse,
  currentRefusedError,
  currentSources,
  generationInUse,
  tryCurrentPassword,
} from '../model/current-passwords.js'
import { requireOwnSecrets } from '../model/own-secrets.js'
import type { PlanNote } from '../model/plan-note.js'
import { familyNextStep, stepForUnknownPassword } from '../model/remedies.js'
import { BASE_KIND } from './base.js'

/** The flags that a rotation has, besides those of every change. */
export interface RotationOptions {
  /** The sources of `--current-password`. */
  readonly currentPasswords?: readonly UserPasswordFlag[] | undefined
  /** The sources of `--new-password`. A user who isn't listed gets a generated password. */
  readonly newPasswords?: readonly UserPasswordFlag[] | undefined
}

/** Returns the kind of change for `rotate start`, which sets a new password in every Region. */
export function rotationKind(options: RotationOptions = {}): ChangeKind {
  return {
    ...BASE_KIND,
    name: 'rotate',
    passwordSources: (context) => sourcesOf(context, options),
    requireReady: requireOnePublishedUser,
    verifyCurrentPasswords,
    choosePasswords,
    notes: notesOnRollback,
  }
}

/**
 * Returns the flags' sources and, if the request allows it, a prompt for each unknown current
 * password.
 */
function sourcesOf(
  context: ChangeContext,
  { currentPasswords = [], newPasswords = [] }: RotationOptions,
): PasswordSources {
  const { settings } = context.family
  const current = currentSources(context, currentPasswords)
  const inUse = credentialsInUse(context, [])
  if (context.request.promptsForCurrentPassword) {
    for (const [user] of identitiesWithoutPassword(settings, [...current, ...inUse]))
      current.push({ user, source: PROMPT_SOURCE, mayBeEmpty: true })
  }
  const users = usersToSet(settings, [...current, ...inUse])
  return { current, next: matchUsers('--new-password', newPasswords, users) }
}

/** Returns all users or, with `alternate`, the one that applications don't have now. */
function usersToSet(
  { users, alternate }: FamilySettings,
  [current]: readonly Pick<Credential, 'user'>[],
): readonly HsmUserRef[] {
  if (!alternate) return users
  return users.filter((user) => !current || !sameUser(user, current.user)).slice(0, 1)
}

/**
 * Throws if the Regions' applications have different users of `alternate`. The new password is for
 * the inactive user, which no application may be using.
 */
function requireOnePublishedUser(context: ChangeContext): void {
  const { family, regions } = context
  if (!family.settings.alternate) return
  const published = regions.flatMap(({ region }) =>
    publishedCredentials(family.settings, region).map(({ user }) => ({
      user,
      region: region.name,
    })),
  )
  const [first] = published
  const differing = published.find(({ user }) => first && !sameUser(user, first.user))
  if (first === undefined || differing === undefined) return
  throw new LockstepError(
    'UNFINISHED_CHANGE',
    new Message(
      "the Regions' applications have different users",
      `${first.region} has ${first.user.name}, and ${differing.region} has ${differing.user.name}. A new password for either one would stop applications.`,
    ),
    familyNextStep(context),
  )
}

/**
 * Returns the current passwords if the state lacks any of them and the source cluster accepts
 * those. Storing them makes a rollback possible.
 * @throws {LockstepError} `LOGIN_REFUSED` for a password that a person gave, or `PASSWORD_UNKNOWN`
 * if a job's first rotation would have no rollback. For a job, also as `requireOwnSecrets` does.
 */
async function verifyCurrentPasswords(
  context: LeasedContext,
  givenPasswords: GivenPasswords,
): Promise<Credential[]> {
  const { family, request } = context
  const history = storedHistory(context)
  const current = credentialsInUse(context, givenPasswords.current)
  const unknownCredentials = current.filter((credential) => !isKnownCredential(history, credential))
  const canAdopt = unknownCredentials.length > 0 && hasAllCredentials(family.settings, current)
  if (canAdopt && (await tryOnSourceCluster(context, givenPasswords, unknownCredentials)))
    return current
  if (request.scheduledAttempt && history.decisions.length === 0) {
    // The step below leads to overwriting the secret, which is wrong if it's another family's.
    await requireOwnSecrets(context, choosePasswords(context, givenPasswords, []), [])
    throw new LockstepError(
      'PASSWORD_UNKNOWN',
      "the current password is refused, so a job's first rotation couldn't be rolled back",
      stepForUnknownPassword(context, family.settings.users[0]),
    )
  }
  return []
}

/**
 * Tells whether the first cluster with HSMs, normally the source, accepts these current passwords.
 * If it refuses a password from a secret, the rotation goes on with a warning. If it refuses one
 * that a person gave, this throws.
 */
async function tryOnSourceCluster(
  context: LeasedContext,
  givenPasswords: GivenPasswords,
  credentials: readonly Credential[],
): Promise<boolean> {
  const [source] = context.regions.flatMap(({ clusters }) => clusters)
  if (source === undefined) return false
  for (const credential of credentials) {
    const message = await tryCurrentPassword(context, givenPasswords, [source], credential)
    if (message === null) continue
    if (includesCredential(givenPasswords.current, credential)) {
      const alternative = {
        instruction:
          'A rotation also works if you give no current password, but then you may have no rollback.',
      }
      throw currentRefusedError(context, givenPasswords, credential, message, alternative)
    }
    const warning = message.withDetails("So you can't roll back to the current password.")
    context.family.io.report({ type: 'warning', message: warning })
    return false
  }
  return true
}

/** Adopts the confirmed passwords, if any, and chooses a new generation for every Region. */
function choosePasswords(
  context: ChangeContext,
  givenPasswords: GivenPasswords,
  confirmed: readonly Credential[],
): DesiredPasswords {
  const { settings, clock, randomId } = context.family
  const current = credentialsInUse(context, givenPasswords.current)
  let history = storedHistory(context)

  // A current password that is unknown and wasn't confirmed may have replaced the stored one after
  // a leak. Then there is no rollback, which would restore the leaked password. Nor is there one to a
  // generation that lacks an added user. Either way, the decision gets no `previous`, from which the
  // history can tell that it has replaced a password of unknown age.
  const inUse = generationInUse(context)
  const isStored =
    hasAllCredentials(settings, credentialsOf(settings, inUse)) &&
    current.every((credential) => isKnownCredential(history, credential))
  const adopted =
    confirmed.length > 0
      ? adoptedGeneration(history, confirmed, clock.now(), randomId())
      : undefined
  const previous = isStored ? inUse : adopted
  if (adopted) history = withCallerDecision(context, history, adopted, { kind: 'adopt' })

  const users = usersToSet(settings, current)
  const givenCredentials = givenPasswords.next.filter((credential) =>
    users.some((user) => sameUser(user, credential.user)),
  )
  const generated = users.map((user) => ({ user, password: generatePassword() }))
  const credentials = onePerIdentity(settings, [...givenCredentials, ...generated])
  const next = newGeneration(
    credentials,
    givenCredentials.length > 0 ? 'given' : 'generated',
    clock.now(),
    randomId(),
  )
  const { skip } = context.request
  const skipped = settings.alternate ? [...skip.regions, ...skip.hsms] : []
  history = withCallerDecision(context, history, next, {
    kind: 'rotate',
    previous: previous?.id,
    ...(skipped.length > 0 && { skipped }),
  })
  return desiredEverywhere(context, history, adopted)
}

/** Returns a note if lockstep lacks the current password, which a rollback would need. */
function notesOnRollback(
  context: ChangeContext,
  placeholders: GivenPasswords,
  sources: PasswordSources,
): PlanNote[] {
  const current = credentialsInUse(context, placeholders.current)
  if (!hasAllCredentials(context.family.settings, current))
    return [{ type: 'current-password-unknown' }]
  if (sources.current.some(({ mayBeEmpty }) => mayBeEmpty))
    return [{ type: 'asks-for-current-password' }]
  return []
}
