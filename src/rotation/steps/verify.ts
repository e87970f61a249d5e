import { allSettled } from '../../common/all-settled.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { HsmUser, UserKey } from '../../common/hsm-user.js'
import type { Secret } from '../../common/secret.js'
import { HsmFailure, type HsmSession } from '../../hsm/hsm-client.js'
import { hasSeveralHsms, type Target, whereOf } from '../../hsm/target.js'
import { currentLabelOf, isLocked, type Login } from '../../locks/failed-logins/login-gate.js'
import { MAX_RETRIES, withoutRetry } from '../engine/attempt.js'
import { labelsOfUser, type OwningRun, type Run } from '../engine/run.js'
import type { TargetState, UserProgress } from '../engine/target-states.js'
import type { WhichPassword } from '../journal/events.js'
import { loginResult, requireClear } from './admin-login.js'
import { isMissing, readUsers } from './inspect.js'

/** One user on one target, and the password that it should have. */
export interface Job {
  readonly state: TargetState
  readonly progress: UserProgress
  readonly user: UserKey
  readonly password: Secret
  readonly which: WhichPassword
}

/** Verifies a password by one login. If the target refuses it, it has to be set (again). */
export const verify = async (run: OwningRun, job: Job): Promise<void> => {
  const { state, progress } = job
  const { hsmIds } = whereOf(state.target)
  const wasSet = hsmIds.every((hsmId) => progress.reached.includes(hsmId))

  if (progress.failure !== null) progress.checkedFailure = true
  // This login may fail, so the gate needs the failure count as it is now.
  if (!wasSet) await readUsers(run, state)
  const { row } = progress
  if (row === null || isMissing(row)) return markNotSet(progress)
  if (!wasSet && needsMfa(run, job, row)) return markNotSet(progress)
  if (!wasSet && (await wasRefusedEarlier(run, job, row))) return markRefused(run, job)

  const result = await tryPassword(run, job, row, wasSet)
  if (result === 'busy') return
  if (result === 'accepted') {
    run.ownership.noteLogin(state.target.clusterId, job.which)
    progress.reached = hsmIds
    progress.verified = true
    return
  }

  if (wasSet) markNotSet(progress)
  else await markRefused(run, job)
  if (progress.sync === 'replicated') progress.sync = 'failed'
  else if (wasSet) await markRefusedAfterWrite(run, job)
}

/** A user that was just created has the password, but only a write registers its MFA. */
const needsMfa = ({ ownership: { record } }: OwningRun, { user }: Job, row: HsmUser): boolean =>
  record.direction === 'forward' && !row.mfa && record.mfa.some((known) => known.user === user)

const markNotSet = (progress: UserProgress): void => {
  progress.reached = []
  progress.verified = false
  progress.needsWrite = true
}

/**
 * For a login that took the place of a write. If a repair hadn't known that this cluster refuses
 * the password, its applications stop too, and the write gets another chance.
 */
const markRefused = async (run: OwningRun, { state, progress }: Job): Promise<void> => {
  markNotSet(progress)
  const { clusterId } = state.target
  const { repair, downtime } = run.ownership.record
  if (!repair || downtime.includes(clusterId)) return
  await run.ownership.update((now) => ({ downtime: [...new Set([...now.downtime, clusterId])] }))
  if (run.ports.hooks['before-change'] === undefined) return
  run.did.ranBeforeHook = false
  progress.failure = null
}

const markRefusedAfterWrite = async (run: OwningRun, { state, progress }: Job): Promise<void> => {
  progress.refused = true
  await readUsers(run, state)
  progress.wasLocked = progress.row !== null && isLocked(progress.row, run.options.lockoutLimit)
}

/**
 * The name under which the gate remembers that the job's password was refused. A repair shares it
 * with every command that tries the current password.
 */
const gateLabelOf = (run: OwningRun, { user, which }: Job): string => {
  const { rotationId, repair } = run.ownership.record
  return repair ? currentLabelOf(labelsOfUser(run, user)) : `${rotationId} ${which}`
}

/** Without this, each `resume` would add another failed login. */
const wasRefusedEarlier = async (run: OwningRun, job: Job, row: HsmUser): Promise<boolean> => {
  // A write that seemed to fail may have restored the old password since it was refused, so a
  // person's rollback looks again.
  if (run.command === 'rollback' && job.progress.failure !== null) return false
  // This repair's preflight saw the cluster accept it, whatever this host remembers from before.
  const { repair, downtime } = run.ownership.record
  if (repair && !downtime.includes(job.state.target.clusterId)) return false
  return (await run.gate.refusedAt(row, job.state.target, gateLabelOf(run, job))) !== null
}

/**
 * Makes the login of `verify`. One that the gate doesn't allow counts as refused, because a write
 * unlocks the user and clears its failed logins.
 * @param wasSet whether a write has reached every HSM of the target
 */
const tryPassword = async (
  run: OwningRun,
  job: Job,
  row: HsmUser,
  wasSet: boolean,
): Promise<'accepted' | 'refused' | 'busy'> => {
  const { state, progress } = job
  let sent = false
  const onSend = async () => {
    // After another host's rollback, this login would fail.
    await run.ownership.guard()
    sent = true
  }
  const options = { onSend, label: gateLabelOf(run, job), insteadOfWrite: !wasSet }
  try {
    return (await logIn(run, job, row, options)) === 'accepted' ? 'accepted' : 'refused'
  } catch (error) {
    // A login without an answer may have counted as failed. The next write clears that.
    if (sent) markNotSet(progress)
    if (hasCode(error, 'USER_LOCKED', 'LOCKOUT_RISK')) return 'refused'
    // The driver doesn't repeat this login, because the other HSMs may have counted it. After
    // another write it's safe.
    const isBusy =
      error instanceof HsmFailure && error.kind === 'busy' && hasSeveralHsms(state.target)
    if (isBusy && wasSet && progress.retries++ < MAX_RETRIES) return 'busy'
    throw error
  }
}

interface LoginOptions extends Pick<Login, 'onSend' | 'label'> {
  readonly oneFirst?: boolean
  readonly insteadOfWrite?: boolean
  readonly whileLoggedIn?: (session: HsmSession) => Promise<void>
}

/**
 * Like `logIn`, for a step that is repeated after a lost connection. A login that may have failed
 * ends those retries.
 */
export const logInOnce = async (
  run: Run,
  job: Job,
  row: HsmUser,
  options: Omit<LoginOptions, 'onSend'>,
): ReturnType<typeof logIn> => {
  let mayHaveFailed = false
  const onSend = () => {
    mayHaveFailed = !job.progress.verified
  }
  const whileLoggedIn = async (session: HsmSession) => {
    mayHaveFailed = false
    await options.whileLoggedIn?.(session)
  }
  try {
    return await logIn(run, job, row, { ...options, onSend, whileLoggedIn })
  } catch (error) {
    throw mayHaveFailed ? withoutRetry(error) : error
  }
}

/**
 * One login and logout of a rotated user.
 * @returns with `oneFirst`, the target that refused this password earlier; then no login was made
 * @throws {HsmFailure} if the login got no clear answer
 */
const logIn = (
  run: Run,
  job: Job,
  row: HsmUser,
  { oneFirst = false, insteadOfWrite = false, whileLoggedIn, ...options }: LoginOptions,
): Promise<'accepted' | 'refused' | Target> =>
  run.sessions.use(job.state.target, async (sessions) => {
    const { target } = job.state
    const where = whereOf(target)
    const { user } = job
    const mfa = row.mfa ? { ...mfaSigner(run, job, row, 'login'), isQuorumKey: false } : undefined

    const session = await sessions.user()
    const login = { target, user: row, password: job.password, mfa, ...options }
    const answer = await (oneFirst
      ? run.gate.loginOneFirst(session, login)
      : run.gate.login(session, login))
    if (answer.kind === 'refused-by') return answer.target

    const result = loginResult(answer, target)
    // The gate decides about the next login by the count that the HSM has listed.
    if (result !== 'accepted' && row.loginFailureCount !== null)
      job.progress.row = { ...row, loginFailureCount: row.loginFailureCount + 1 }
    const event = { type: 'login', user, where, password: job.which, result } as const
    const journaled = run.recorder.emit(insteadOfWrite ? { ...event, insteadOfWrite } : event)
    const useAndLogOut = async () => {
      await whileLoggedIn?.(session)
      sessions.logOut(session)
    }
    await allSettled([journaled, ...(result === 'accepted' ? [useAndLogOut()] : [])])
    requireClear(answer, target)
    return result === 'accepted' ? result : 'refused'
  })

/**
 * Returns the signer of a rotated user's MFA key.
 * @throws {LockstepError} `USER_NEEDS_MFA`
 */
export const mfaSigner = (
  run: Run,
  job: Job,
  row: HsmUser,
  operation: 'login' | 'set-password',
) => {
  const { target } = job.state
  const admin = run.ports.adminOf(target.clusterId).user
  const password = operation === 'login' ? null : job.which
  const signer = run.approvals.mfa({ operation, target, user: row, password, admin })
  if (signer !== undefined) return signer
  throw new LockstepError({ code: 'USER_NEEDS_MFA', where: whereOf(target), user: job.user })
}
