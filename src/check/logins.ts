import { LockstepError } from '../common/errors.js'
import { findUser, type HsmUser, type HsmUserRef, userKey } from '../common/hsm-user.js'
import type { Problem } from '../common/problems/problem.js'
import type { Secret } from '../common/secret.js'
import { HsmFailure, type HsmSession, type TokenKey } from '../hsm/hsm-client.js'
import { problemOfFailure } from '../hsm/session-pool.js'
import { type Target, whereOf } from '../hsm/target.js'
import type { HeldLock } from '../locks/cluster-lock.js'
import { isLocked, type LoginGate } from '../locks/failed-logins/login-gate.js'
import { loginResult, requireClear } from '../rotation/steps/admin-login.js'
import { hasMfa } from '../rotation/steps/eligibility.js'
import { isMissing } from '../rotation/steps/inspect.js'
import { type Connection, readUserLists, type UserList } from '../users/list.js'
import { type Finding, type Findings, findingOf, unknown } from './findings.js'

/** One login that a check wants to make. */
export interface Trial {
  readonly user: HsmUserRef
  readonly password: Secret
  readonly isAdmin: boolean
  /** Names the password in the memory of failed logins. */
  readonly label?: string
  /** When lockstep last set a password on that cluster. An earlier refusal no longer counts. */
  readonly setAt?: string | undefined
}

/** What a target answered to a trial, now or in an earlier check. */
export interface Outcome {
  readonly target: Target
  readonly trial: Trial
  readonly isAccepted: boolean
  /** The time of an earlier failed login, or null if this check made the login. */
  readonly at: string | null
  /** What the user saw, if that was asked for and the utility lists keys. */
  readonly keys?: readonly TokenKey[] | undefined
}

interface Parts {
  readonly gate: LoginGate
  readonly lock: HeldLock
  readonly listsKeys: boolean
  readonly findings: Findings
  readonly lockoutLimit: number
  readonly trialsOn: (target: Target) => readonly Trial[]
}

/** With these, the gate has kept one login from being made. */
const DENIALS: readonly Problem['code'][] = ['ADMIN_LOGIN_FAILED', 'LOCKOUT_RISK', 'USER_LOCKED']

/**
 * Makes the logins on one cluster, one after the other. None is repeated.
 * @returns also the listings that decided which logins were made, since they say why one wasn't
 */
export const logInOn = async (
  { session, lists: earlier }: Connection,
  parts: Parts,
): Promise<{ readonly lists: readonly UserList[]; readonly outcomes: readonly Outcome[] }> => {
  let lists = earlier
  if (session === null) return { lists, outcomes: [] }
  const outcomes: (Outcome | null)[] = []
  try {
    lists = await withCurrentCounts(session, earlier)
    for (const list of lists) {
      for (const trial of parts.trialsOn(list.target))
        outcomes.push(await tryIfSafe(session, list, trial, parts))
    }
  } catch (thrown) {
    if (thrown instanceof HsmFailure) parts.findings.add(findingOf(problemOfFailure(thrown)))
    else if (thrown instanceof LockstepError) parts.findings.add(findingOfGate(thrown.problem))
    else throw thrown
  }
  return { lists, outcomes: outcomes.filter((outcome) => outcome !== null) }
}

/**
 * The users were listed before the lock was taken, and each check that had it meanwhile may have
 * added a failed login. Only CMU lists those.
 * @throws {HsmFailure}
 */
const withCurrentCounts = async (
  session: HsmSession,
  lists: readonly UserList[],
): Promise<readonly UserList[]> => {
  const hasCounts = lists.some(({ users }) => users.some((user) => user.loginFailureCount !== null))
  if (!hasCounts) return lists
  const targets = lists.map(({ target }) => target)
  return readUserLists(session, targets)
}

/**
 * Returns null if no login is made. Then the listing or a finding says why.
 * @throws {HsmFailure} or `LockstepError` if the session can't be used any more
 */
const tryIfSafe = async (
  session: HsmSession,
  { target, users }: UserList,
  trial: Trial,
  parts: Parts,
): Promise<Outcome | null> => {
  const { lockoutLimit, findings } = parts
  const row = findUser(users, trial.user) ?? null
  if (row === null || isMissing(row) || isLocked(row, lockoutLimit)) return null
  if (hasMfa(row)) {
    const facts = { user: userKey(row), where: whereOf(target) }
    findings.add(unknown(target.region, { code: 'LOGIN_NEEDS_MFA', ...facts }))
    return null
  }
  return tryOnce(session, target, row, trial, parts).catch((thrown: unknown) => {
    // Another error may come from the middle of a login, where it leaves the utility at a prompt.
    if (!(thrown instanceof LockstepError && DENIALS.includes(thrown.problem.code))) throw thrown
    findings.add(findingOfGate(thrown.problem))
    return null
  })
}

/** @throws {HsmFailure} and what the gate throws */
const tryOnce = async (
  session: HsmSession,
  target: Target,
  user: HsmUser,
  trial: Trial,
  { gate, lock, listsKeys }: Parts,
): Promise<Outcome | null> => {
  const { password, label, isAdmin, setAt } = trial
  const at = label === undefined ? null : await gate.refusedAt(user, target, label, setAt)
  if (at !== null) return { target, trial, isAccepted: false, at }

  // A rotation that has waited long enough may have changed the password by now.
  await lock.assertHeld()
  const login = { target, user, password, label, isAdmin }
  // A user's password is tried in every Region, because that is the question. A wrong password of
  // the admin would block the rotations of each cluster that it's tried on.
  const answer = await (isAdmin ? gate.loginOneFirst(session, login) : gate.login(session, login))
  if (answer.kind === 'refused-by') return null
  const isAccepted = loginResult(answer, target) === 'accepted'
  requireClear(answer, target)
  if (!isAccepted) return { target, trial, isAccepted, at: null }
  const keys = listsKeys && !isAdmin ? await session.listKeys?.(target) : undefined
  // An HSM refuses to change a user that is logged in.
  await session.logout()
  return { target, trial, isAccepted, at: null, keys }
}

const findingOfGate = (problem: Problem): Finding => {
  if (problem.code === 'LOCK_LOST' && problem.reason !== 'not-renewed')
    return unknown(null, { code: 'ROTATION_RUNNING', rotationId: null })
  if (problem.code !== 'LOCKOUT_RISK' || problem.isAdmin) return findingOf(problem)
  const { user, where, failures, unanswered } = problem
  return unknown(where.region, { code: 'LOGIN_TOO_RISKY', user, where, failures, unanswered })
}
