import type { ClusterId } from '../../core/ids.js'
import { canonicalUser, type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { FamilySettings } from '../settings/settings.js'
import { type Generation, type RegionState, userRecord } from '../state/document.js'
import { generationById } from '../state/history.js'

/**
 * An identity with which applications log in, as the list of users who can stand for it: a single
 * user, or with `alternate` the two users who take turns. Applications get one credential for each
 * identity. With `secret`, each identity has a secret of its own.
 */
export type AppIdentity = readonly [HsmUserRef, ...HsmUserRef[]]

/** Returns a family's identities: one for each user, or with `alternate` one for both users. */
export function appIdentitiesOf({ users, alternate }: FamilySettings): AppIdentity[] {
  return alternate ? [users] : users.map((user) => [user])
}

/** Finds the first credential that belongs to one of an identity's users. */
export function credentialFor<T extends Pick<Credential, 'user'>>(
  appIdentity: AppIdentity,
  credentials: readonly T[],
): T | undefined {
  return credentials.find((credential) =>
    appIdentity.some((user) => sameUser(user, credential.user)),
  )
}

/** Returns the first credential for each identity. An identity without a credential is left out. */
export function onePerIdentity(
  settings: FamilySettings,
  credentials: readonly Credential[],
): Credential[] {
  return appIdentitiesOf(settings).flatMap(
    (appIdentity) => credentialFor(appIdentity, credentials) ?? [],
  )
}

/** Returns the identities for which these credentials have no password. */
export function identitiesWithoutPassword(
  settings: FamilySettings,
  credentials: readonly Pick<Credential, 'user'>[],
): AppIdentity[] {
  return appIdentitiesOf(settings).filter(
    (appIdentity) => credentialFor(appIdentity, credentials) === undefined,
  )
}

/** Tells whether these credentials have a password for every identity. */
export function hasAllCredentials(
  settings: FamilySettings,
  credentials: readonly Credential[],
): boolean {
  return identitiesWithoutPassword(settings, credentials).length === 0
}

/**
 * Returns a generation's credentials, at most one for each identity. Ignores users that
 * lockstep.yaml doesn't name.
 */
export function credentialsOf(
  settings: FamilySettings,
  generation: Generation | undefined,
): Credential[] {
  const credentials = settings.users.flatMap((user) => {
    const password = generation?.passwords[canonicalUser(user)]
    return password === undefined ? [] : [{ user, password }]
  })
  return onePerIdentity(settings, credentials)
}

/** Returns the password that the state has verified on a cluster, for each user that has one. */
export function verifiedCredentials(
  settings: FamilySettings,
  state: RegionState,
  clusterId: ClusterId,
): Credential[] {
  return settings.users.flatMap((user) => {
    const generation = generationById(state, userRecord(state, clusterId, user).generation)
    return credentialFor([user], credentialsOf(settings, generation)) ?? []
  })
}

/** Returns the candidate that belongs to the inactive alternating user, who isn't in `active`. */
export function inactiveCredential(
  candidates: readonly Credential[],
  active: readonly Credential[],
): Credential | undefined {
  return candidates.find(({ user }) => !credentialFor([user], active))
}

/** Tells whether a list has this user with this password. */
export function includesCredential(
  credentials: readonly Credential[],
  { user, password }: Credential,
): boolean {
  return credentials.some(
    (credential) => sameUser(credential.user, user) && credential.password.equals(password),
  )
}

/** Tells whether `credentials` includes every credential in `required`. */
export function includesCredentials(
  credentials: readonly Credential[],
  required: readonly Credential[],
): boolean {
  return required.every((credential) => includesCredential(credentials, credential))
}
