import type { Approvals } from '../../approvals/approvals.js'
import { allSettled } from '../../common/all-settled.js'
import { LockstepError, stopAt } from '../../common/errors.js'
import { findUser, type HsmUser, type HsmUserRef, userKey } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import { type Answer, HsmFailure, type HsmSession } from '../../hsm/hsm-client.js'
import { type Target, whereOf } from '../../hsm/target.js'
import type { Login } from '../../locks/failed-logins/login-gate.js'
import { attemptWithRetries, withoutRetry } from '../engine/attempt.js'
import type { ReadingRun, Run } from '../engine/run.js'
import type { TargetState } from '../engine/target-states.js'
import { readUsers } from './inspect.js'

/**
 * The signers that are missing for a write by this admin.
 * @param users what the target lists
 * @param needed the target's quorum
 */
export const signerProblems = (
  approvals: Approvals,
  admin: HsmUserRef,
  target: Target,
  users: readonly HsmUser[],
  needed: number,
): readonly Problem[] => {
  const where = whereOf(target)
  const approvers = approvals.approvers(target.clusterId, admin)
  const problems: Problem[] = []
  if (needed > 1 && approvers.length < needed)
    problems.push({ code: 'QUORUM_REQUIRED', where, needed, approvers })
  if (findUser(users, admin)?.mfa && !approvals.hasMfaSigner(target.clusterId, admin)) {
    problems.push({ code: 'ADMIN_NEEDS_MFA', where, admin: admin.name })
  }
  return problems
}

/** @throws {LockstepError} `ADMIN_NOT_FOUND` */
export const listedAdmin = (
  admin: HsmUserRef,
  target: Target,
  users: readonly HsmUser[],
): HsmUser => {
  const user = findUser(users, admin)
  if (user === undefined)
    throw new LockstepError({ code: 'ADMIN_NOT_FOUND', where: whereOf(target), admin: admin.name })
  return user
}

/** @throws {LockstepError} `ADMIN_NOT_FOUND`, `ADMIN_NEEDS_MFA` */
export const adminLogin = (
  approvals: Approvals,
  { user: admin, password }: ReturnType<Run['ports']['adminOf']>,
  target: Target,
  users: readonly HsmUser[],
): Login => {
  const user = listedAdmin(admin, target, users)
  stopAt(signerProblems(approvals, admin, target, users, 0))
  const signer = user.mfa
    ? approvals.mfa({ operation: 'login', target, user, password: null, admin })
    : undefined
  return { target, user, password, mfa: signer && { ...signer, isQuorumKey: false }, isAdmin: true }
}

/**
 * Logs the admin in on one target of a session.
 * @throws {LockstepError} an `AdminProblem`, or `USER_LOCKED`
 */
export const logInAdmin = async (run: Run, session: HsmSession, target: Target): Promise<void> => {
  const where = whereOf(target)
  const users = run.targets.get(target.id)?.inspection?.users
  if (users === undefined)
    throw new HsmFailure('disconnected', 'its users must be listed again', where)
  const admin = run.ports.adminOf(target.clusterId)
  const login = adminLogin(run.approvals, admin, target, users)

  const refusedOn = (refusingTarget: Target) =>
    new LockstepError({
      code: 'ADMIN_LOGIN_FAILED',
      where: whereOf(refusingTarget),
      admin: admin.user.name,
      at: null,
    })
  let mayHaveFailed = false
  const onSend = (acceptedElsewhere: boolean) => {
    mayHaveFailed = !acceptedElsewhere
  }
  try {
    const answer = await run.gate.loginOneFirst(session, { ...login, onSend })
    if (answer.kind === 'refused-by') throw refusedOn(answer.target)
    const result = loginResult(answer, target)
    await run.recorder.emit({
      type: 'login',
      user: userKey(login.user),
      where,
      password: 'admin',
      result,
    })
    if (result === 'refused') throw refusedOn(target)
    requireClear(answer, target)
  } catch (error) {
    // A lost connection is tried again, but not with a password that no HSM has accepted yet.
    throw mayHaveFailed ? withoutRetry(error) : error
  }
}

/** @throws {HsmFailure} if the target was too busy to look at the password */
export const loginResult = (answer: Answer, target: Target): 'accepted' | 'refused' | 'unknown' => {
  if (answer.kind === 'done') return 'accepted'
  if (answer.kind !== 'refused') return 'unknown'
  if (answer.reason === 'busy') throw new HsmFailure('busy', answer.text, whereOf(target))
  return 'refused'
}

/**
 * After a login without a clear answer the session may be logged in or not, so it's treated as
 * lost.
 */
export const requireClear = (answer: Answer, target: Target): void => {
  if (answer.kind === 'unknown' || answer.kind === 'failed')
    throw lostConnection(target, answer.text)
}

/** Doesn't name an HSM if the target has several: it isn't known which one is at fault. */
export const lostConnection = (target: Target, text: string): HsmFailure => {
  const where = whereOf(target)
  return new HsmFailure(
    'disconnected',
    text,
    where.hsmIds.length > 1 ? { ...where, hsmIds: [] } : where,
  )
}

/** With CMU, the admin's session also reaches the HSM that `syncUser` reads from. */
export const adminTargetsOf = (
  { targets, recorder }: ReadingRun,
  { target }: TargetState,
): readonly Target[] => {
  const origin = targets.get(target.origin?.id)
  const mayReplicate = origin?.error === null && recorder.state.record.direction === 'forward'
  return mayReplicate ? [origin.target, target] : [target]
}

/**
 * Logs the admin in on every target that has answered, before anything is stopped or written: first
 * where the fewest logins may have failed, then on the others.
 * @throws {LockstepError} `ADMIN_LOGIN_FAILED` if an earlier run's login was refused
 */
export const logInAdmins = async (run: Run): Promise<void> => {
  const answering = run.targets.all.filter(
    ({ inspection, error }) => inspection !== null && error === null,
  )
  const ranked = await Promise.all(
    answering.map(async (state) => {
      const failures = await run.gate.checkAdmin(
        run.ports.adminOf(state.target.clusterId).user,
        state.target,
      )
      return { state, unanswered: failures.unanswered }
    }),
  )
  const [first, ...others] = ranked
    .sort((a, b) => a.unanswered - b.unanswered)
    .map(({ state }) => state)

  const logIn = (state: TargetState) =>
    attemptWithRetries(run, state, async () => {
      if (state.inspection === null) await readUsers(run, state)
      await run.sessions.use(state.target, ({ admin }) =>
        admin([state.target], (session, target) => logInAdmin(run, session, target)),
      )
    })
  for (const state of answering) run.sessions.prepareAdmin(state.target, adminTargetsOf(run, state))
  if (first !== undefined) await logIn(first)
  await allSettled(others.map(logIn))
}
