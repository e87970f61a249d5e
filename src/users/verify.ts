import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import { isRotationError } from '../common/recorded-problems.js'
import type { Secret } from '../common/secret.js'
import type { HsmSession } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import type { Login, LoginGate } from '../locks/failed-logins/login-gate.js'
import { isPartial } from './drift.js'
import { type ListedHsms, type UserList, type Visited, visitTargets } from './list.js'

/**
 * The result of a login. With CloudHSM CLI, it fails for the whole cluster if one HSM rejects the
 * password.
 */
export interface Verdict {
  readonly target: Target
  readonly result: 'accepted' | 'refused' | 'missing' | 'not-checked'
  /** Why it wasn't checked. `answer` is what the utility said instead of yes or no. */
  readonly obstacle: 'mfa' | 'locked' | 'nearly-locked' | { readonly answer: string } | null
}

/** Tries a password with one login on each target, unless that could lock the user. */
export const verifyPassword = (
  hsms: ListedHsms,
  { user, password }: { user: HsmUserRef; password: Secret },
  gate: LoginGate,
): Promise<Visited<Verdict>> => {
  const check = async ({ target, users }: UserList, session: HsmSession): Promise<Verdict> => {
    const notChecked = (obstacle: Verdict['obstacle']): Verdict => ({
      target,
      result: 'not-checked',
      obstacle,
    })
    const row = findUser(users, user)
    if (row === undefined || isPartial(row)) return { target, result: 'missing', obstacle: null }
    if (row.mfa || row.inconsistent.includes('mfa')) return notChecked('mfa')
    try {
      return await logInAndOut(gate, session, { target, user: row, password })
    } catch (error) {
      if (!isRotationError(error)) throw error
      return notChecked(error.problem.code === 'USER_LOCKED' ? 'locked' : 'nearly-locked')
    }
  }
  return visitTargets(hsms, check)
}

const logInAndOut = async (
  gate: LoginGate,
  session: HsmSession,
  login: Login,
): Promise<Verdict> => {
  const { target } = login
  const answer = await gate.login(session, login)
  if (answer.kind === 'done') {
    // A logged-in user's password can't be changed.
    await session.logout()
    return { target, result: 'accepted', obstacle: null }
  }
  if (answer.kind === 'refused' && answer.reason === 'login-refused') {
    return { target, result: 'refused', obstacle: null }
  }
  return { target, result: 'not-checked', obstacle: { answer: answer.text } }
}
