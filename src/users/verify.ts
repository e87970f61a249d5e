import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import { isRotationError } from '../common/problems/recorded.js'
import type { Secret } from '../common/secret.js'
import type { HsmSession } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import type { LoginGate } from '../locks/failed-logins/login-gate.js'
import { isPartial } from './drift.js'
import { type ListedHsms, type UserList, type Visited, visitTargets } from './list.js'

/** The reasons for which the login gate keeps a password from being tried. */
export const USER_IS_LOCKED = 'the user is locked'
export const USER_IS_NEARLY_LOCKED = 'the user is close to being locked'

/**
 * The result of a login. With CloudHSM CLI, it fails for the whole cluster if one HSM rejects the
 * password.
 */
export interface Verdict {
  readonly target: Target
  readonly result: 'accepted' | 'refused' | 'missing' | 'not-checked'
  /** Why it wasn't checked. */
  readonly reason: string | null
}

/** Tries a password with one login on each target, unless that could lock the user. */
export const verifyPassword = (
  hsms: ListedHsms,
  { user, password }: { user: HsmUserRef; password: Secret },
  gate: LoginGate,
): Promise<Visited<Verdict>> => {
  const check = async ({ target, users }: UserList, session: HsmSession): Promise<Verdict> => {
    const notChecked = (reason: string): Verdict => ({ target, result: 'not-checked', reason })
    const row = findUser(users, user)
    if (row === undefined || isPartial(row)) return { target, result: 'missing', reason: null }
    if (row.mfa || row.inconsistent.includes('mfa')) return notChecked('the user has MFA')
    try {
      const answer = await gate.login(session, { target, user: row, password })
      if (answer.kind === 'done') {
        // A logged-in user's password can't be changed.
        await session.logout()
        return { target, result: 'accepted', reason: null }
      }
      const isRefused = answer.kind === 'refused' && answer.reason === 'login-refused'
      return isRefused ? { target, result: 'refused', reason: null } : notChecked(answer.text)
    } catch (error) {
      if (!isRotationError(error)) throw error
      return notChecked(
        error.problem.code === 'USER_LOCKED' ? USER_IS_LOCKED : USER_IS_NEARLY_LOCKED,
      )
    }
  }
  return visitTargets(hsms, check)
}
