// The state remembers which passwords were refused, because about five failed logins lock a user.

import { scryptSync } from 'node:crypto'
import { getOrCreate } from '../../core/collections.js'
import type { ClusterId, HsmId } from '../../core/ids.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { Secret } from '../../core/text/secret.js'
import { type Refusal, type RegionState, setUserRecord, userRecord } from './document.js'

/** Some HSMs of a cluster or, without `hsmIds`, the cluster as a whole. */
export interface RefusalScope {
  readonly clusterId: ClusterId
  readonly hsmIds?: readonly HsmId[] | undefined
}

/** The results of `hashRefusedPassword`, by cluster and password, since scrypt is slow on purpose. */
const hashes = new Map<string, string>()

/** Tells whether the state remembers that any of these HSMs has refused this password. */
export function wasRefused(
  state: RegionState,
  scope: RefusalScope,
  credential: Credential,
): boolean {
  return refusalAppliesTo(findRefusal(state, scope, credential), scope.hsmIds)
}

/**
 * Tells whether a refusal holds for any of these HSMs. One that names its HSMs doesn't hold for
 * another, such as an HSM that has replaced them.
 */
export function refusalAppliesTo(
  refusal: Pick<Refusal, 'hsms'> | undefined,
  hsmIds: readonly HsmId[] | undefined,
): boolean {
  if (refusal === undefined) return false
  const { hsms } = refusal
  return hsms === undefined || hsmIds === undefined || hsms.some((hsmId) => hsmIds.includes(hsmId))
}

/**
 * Remembers that these HSMs have refused a password. If others have done so before, it now counts
 * for the whole cluster. A new HSM may inherit the count of failed logins, so one try on each of a
 * series of new HSMs could lock the user.
 *
 * The price is that with CMU, a repair may stop applications that the cluster's other HSMs would
 * still serve. With `--retry`, every HSM is tried again.
 */
export function addRefusal(draft: RegionState, scope: RefusalScope, credential: Credential): void {
  const isFirst = findRefusal(draft, scope, credential) === undefined
  setRefusal(draft, isFirst ? scope : { clusterId: scope.clusterId }, credential)
}

/** Remembers that exactly these HSMs refuse a password. */
export function setRefusal(draft: RegionState, scope: RefusalScope, credential: Credential): void {
  const { clusterId, hsmIds } = scope
  const earlierRefusal = findRefusal(draft, scope, credential)
  forgetRefusal(draft, clusterId, credential)
  const { refused } = userRecord(draft, clusterId, credential.user)
  const passwordHash = hashRefusedPassword(credential.password, clusterId)
  const refusal = { ...earlierRefusal, passwordHash, hsms: hsmIds && [...hsmIds] }
  setUserRecord(draft, clusterId, credential.user, { refused: [...refused, refusal] })
}

/** Forgets that any of a cluster's HSMs has refused a password. */
export function forgetRefusal(
  draft: RegionState,
  clusterId: ClusterId,
  credential: Credential,
): void {
  const { refused } = userRecord(draft, clusterId, credential.user)
  const otherRefusals = refused.filter(
    ({ passwordHash }) => passwordHash !== hashRefusedPassword(credential.password, clusterId),
  )
  setUserRecord(draft, clusterId, credential.user, { refused: otherRefusals })
}

/**
 * Tells whether the state remembers that any of these HSMs has refused the acting admin. It takes
 * no password, since a family's state must not have the admin's.
 */
export function wasAdminRefused(
  state: RegionState,
  scope: RefusalScope,
  admin: HsmUserRef,
): boolean {
  return refusalAppliesTo(userRecord(state, scope.clusterId, admin).refusedAsAdmin, scope.hsmIds)
}

/**
 * Remembers that these HSMs have refused the acting admin. As in `addRefusal`, a second refusal
 * counts for the whole cluster.
 */
export function addAdminRefusal(
  draft: RegionState,
  { clusterId, hsmIds }: RefusalScope,
  admin: HsmUserRef,
): void {
  const isFirst = !wasAdminRefused(draft, { clusterId }, admin)
  const refusedAsAdmin = isFirst && hsmIds ? { hsms: [...hsmIds] } : {}
  setUserRecord(draft, clusterId, admin, { refusedAsAdmin })
}

/** Forgets that any of a cluster's HSMs has refused the acting admin. */
export function forgetAdminRefusal(
  draft: RegionState,
  clusterId: ClusterId,
  admin: HsmUserRef,
): void {
  setUserRecord(draft, clusterId, admin, { refusedAsAdmin: undefined })
}

/** Returns what the state remembers of a cluster's refusal of this password. */
export function findRefusal(
  state: RegionState,
  { clusterId }: RefusalScope,
  { user, password }: Credential,
): Refusal | undefined {
  return userRecord(state, clusterId, user).refused.find(
    ({ passwordHash }) => passwordHash === hashRefusedPassword(password, clusterId),
  )
}

/**
 * Returns a password's scrypt hash in hexadecimal, salted with a cluster's ID. Every host must get the
 * same result, so the parameters are part of the state's format. They take 16 MiB of memory.
 */
export function hashRefusedPassword(password: Secret, clusterId: ClusterId): string {
  return getOrCreate(hashes, `${clusterId} ${password.reveal()}`, () =>
    scryptSync(password.reveal(), clusterId, 32, { N: 2 ** 14, r: 8, p: 1 }).toString('hex'),
  )
}
