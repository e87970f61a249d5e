// The state remembers which passwords were refused, because about five failed logins lock a user.

import type { ClusterId, HsmId } from '../common/ids.js'
import type { Login } from '../common/password.js'
import { type Refusal, type RegionState, setUserRecord, userRecord } from './document.js'

/** Some HSMs of a cluster or, without `hsmIds`, the cluster as a whole. */
export interface RefusalScope {
  readonly clusterId: ClusterId
  readonly hsmIds?: readonly HsmId[] | undefined
}

/** Tells whether the state remembers that any of these HSMs has refused this password. */
export function wasRefused(state: RegionState, scope: RefusalScope, login: Login): boolean {
  const refusal = findRefusal(state, scope, login)
  return refusal !== undefined && concernsAny(refusal, scope.hsmIds)
}

/**
 * Tells whether a refusal holds for any of these HSMs. One that names its HSMs doesn't hold for
 * another, such as an HSM that has replaced them.
 */
export function concernsAny({ hsms }: Refusal, hsmIds: readonly HsmId[] | undefined): boolean {
  return hsms === undefined || hsmIds === undefined || hsms.some((one) => hsmIds.includes(one))
}

/** Remembers that these HSMs have refused a password, besides any that did so before. */
export function addRefusal(draft: RegionState, scope: RefusalScope, login: Login): void {
  const { hsms: earlier } = findRefusal(draft, scope, login) ?? { hsms: [] }
  const hsms = earlier && scope.hsmIds && [...new Set([...earlier, ...scope.hsmIds])]
  replaceRefusal(draft, scope, login, [{ password: login.password, hsms }])
}

/**
 * Forgets that these HSMs have refused a password. A refusal by a cluster as a whole is forgotten
 * only for the cluster as a whole.
 */
export function forgetRefusal(draft: RegionState, scope: RefusalScope, login: Login): void {
  const refusal = findRefusal(draft, scope, login)
  if (refusal === undefined) return
  const { hsmIds } = scope
  const hsms = hsmIds ? refusal.hsms?.filter((one) => !hsmIds.includes(one)) : []
  replaceRefusal(draft, scope, login, hsms?.length === 0 ? [] : [{ ...refusal, hsms }])
}

function findRefusal(
  state: RegionState,
  { clusterId }: RefusalScope,
  { user, password }: Login,
): Refusal | undefined {
  return userRecord(state, clusterId, user).refused.find((one) => one.password.equals(password))
}

function replaceRefusal(
  draft: RegionState,
  { clusterId }: RefusalScope,
  { user, password }: Login,
  replacement: readonly Refusal[],
): void {
  const { refused } = userRecord(draft, clusterId, user)
  const others = refused.filter((one) => !one.password.equals(password))
  setUserRecord(draft, clusterId, user, { refused: [...others, ...replacement] })
}
