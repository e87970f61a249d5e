import { canonicalUser, type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { FamilySettings } from '../settings/settings.js'
import type { Generation } from '../state/document.js'

/**
 * A *slot* is one credential that applications get. It lists the users who can fill it: a single user, or
 * with `alternate` the two users who take turns. With `secret`, each slot has a secret of its own.
 */
export type UserSlot = readonly [HsmUserRef, ...HsmUserRef[]]

/** Returns a family's slots: one for each user, or with `alternate` one for both users. */
export function slotsOf({ users, alternate }: FamilySettings): UserSlot[] {
  return alternate ? [users] : users.map((user) => [user])
}

/** Finds the first credential that belongs to one of a slot's users. */
export function credentialFor<T extends Pick<Credential, 'user'>>(
  slot: UserSlot,
  credentials: readonly T[],
): T | undefined {
  return credentials.find((credential) => slot.some((user) => sameUser(user, credential.user)))
}

/** Returns the first credential for each slot. A slot without a credential is left out. */
export function oneForEachSlot(
  settings: FamilySettings,
  credentials: readonly Credential[],
): Credential[] {
  return slotsOf(settings).flatMap((slot) => credentialFor(slot, credentials) ?? [])
}

/** Returns the slots for which these credentials have no password. */
export function emptySlots(
  settings: FamilySettings,
  credentials: readonly Pick<Credential, 'user'>[],
): UserSlot[] {
  return slotsOf(settings).filter((slot) => credentialFor(slot, credentials) === undefined)
}

/** Tells whether these credentials have a password for every slot. */
export function fillsAllSlots(
  settings: FamilySettings,
  credentials: readonly Credential[],
): boolean {
  return emptySlots(settings, credentials).length === 0
}

/**
 * Returns a generation's credentials, at most one for each slot. Ignores users that lockstep.yaml
 * doesn't name.
 */
export function credentialsOf(
  settings: FamilySettings,
  generation: Generation | undefined,
): Credential[] {
  const credentials = settings.users.flatMap((user) => {
    const password = generation?.passwords[canonicalUser(user)]
    return password === undefined ? [] : [{ user, password }]
  })
  return oneForEachSlot(settings, credentials)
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

/** Tells whether `credentials` includes every credential in `all`. */
export function includesCredentials(
  credentials: readonly Credential[],
  all: readonly Credential[],
): boolean {
  return all.every((credential) => includesCredential(credentials, credential))
}
