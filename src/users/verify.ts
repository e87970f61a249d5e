import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import type { Secret } from '../common/secret.js'
import type { HsmClient, HsmSession } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import type { LoginGate } from '../rotation/login-gate.js'
import { ProblemError } from '../rotation/problem.js'
import { isPartial } from './drift.js'
import { type UserList, type Visited, visitTargets } from './list.js'

/** What one target says to a password. With CloudHSM CLI, one HSM that refuses it makes the whole cluster refuse. */
export interface Verdict {
  readonly target: Target
  readonly result: 'accepted' | 'refused' | 'missing' | 'not-checked'
  /** Why it wasn't checked. */
  readonly reason: string | null
}

/** Tries a password with one login on each target, unless that could lock the user. */
export const verifyPassword = (
  { targets, user, password }: { targets: readonly Target[]; user: HsmUserRef; password: Secret },
  ports: { client: HsmClient; gate: LoginGate },
): Promise<Visited<Verdict>> => {
  const check = async ({ target, users }: UserList, session: HsmSession): Promise<Verdict> => {
    const notChecked = (reason: string): Verdict => ({ target, result: 'not-checked', reason })
    const row = findUser(users, user)
    if (row === undefined || isPartial(row)) return { target, result: 'missing', reason: null }
    if (row.mfa || row.inconsistent.includes('mfa')) return notChecked('the user has MFA')
    try {
      const answer = await ports.gate.login(session, { target, user: row, password })
      if (answer.kind === 'done') {
        // A logged-in user's password can't be changed.
        await session.logout()
        return { target, result: 'accepted', reason: null }
      }
      const isRefused = answer.kind === 'refused' && answer.reason === 'login-refused'
      return isRefused ? { target, result: 'refused', reason: null } : notChecked(answer.text)
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error
      return notChecked(
        error.problem.code === 'USER_LOCKED' ? 'the user is locked' : 'the user is close to being locked',
      )
    }
  }
  return visitTargets(ports.client, targets, check)
}
