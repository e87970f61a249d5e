import type { Subject } from '../../approvals/approvals.js'
import { LockstepError } from '../../common/errors.js'
import { type HsmUser, userOfKey } from '../../common/hsm-user.js'
import {
  type Answer,
  type CommandOptions,
  HsmFailure,
  type HsmSession,
  type WriteOptions,
} from '../../hsm/hsm-client.js'
import { type Target, whereOf } from '../../hsm/target.js'
import type { WriteCommand } from '../../hsm/write-command.js'
import { MAX_RETRIES } from '../engine/attempt.js'
import type { OwningRun } from '../engine/run.js'
import { changeQuorumOf } from '../engine/target-states.js'
import { keepSpread } from '../passwords/keep-passwords.js'
import { logInAdmin, lostConnection } from './admin-login.js'
import {
  adminAndSignerProblems,
  hasMfa,
  hasQuorumKey,
  mayCreate,
  rowProblem,
} from './eligibility.js'
import { isMissing } from './inspect.js'
import { type Job, mfaSigner } from './verify.js'

/** One command that changes a user. */
interface Write {
  readonly operation: Exclude<Subject['operation'], 'login'>
  readonly from?: Target
  /** How many admins must approve it. */
  readonly needed: number
  readonly send: (session: HsmSession, options: WriteOptions) => Promise<Answer>
}

/**
 * Makes one write toward the job's password: `syncUser` if possible, or creating the user, or
 * changing its password.
 */
export const setPassword = async (run: OwningRun, job: Job): Promise<void> => {
  const { state, progress, user } = job
  const { target } = state
  const { row } = progress
  const problem =
    rowProblem(user, row, target, mayCreate(run.ownership.record, user)) ??
    adminAndSignerProblems(run, user, row, state)[0]
  if (problem !== undefined) throw new LockstepError(problem)

  const source = replicationSource(run, job)
  if (source !== null) return replicate(run, job, source)
  if (row === null || isMissing(row)) return createUser(run, job)
  return changePassword(run, job, row)
}

const createUser = async (run: OwningRun, job: Job): Promise<void> => {
  const { state, progress, user, password } = job
  const { target } = state
  const created = progress.row ?? userOfKey(user)
  const answer = await write(run, job, {
    operation: 'create-user',
    needed: changeQuorumOf(state),
    send: (session, options) => session.createUser(target, created, password, options),
  })
  // HSMs that had the user keep their password, and a new user has no MFA. So the password is set
  // next.
  progress.needsWrite = true
  if (answer.kind !== 'done') return retryOrFail(job, answer.text)
  if (progress.created) return retryOrFail(job, 'the user is still missing')
  progress.created = true
  state.inspection = null
}

const changePassword = async (run: OwningRun, job: Job, row: HsmUser): Promise<void> => {
  const { state, progress, user, password } = job
  const { target } = state
  const mfa = mfaToKeep(run, job, row)
  const answer = await write(run, job, {
    operation: 'set-password',
    needed: changeQuorumOf(state),
    send: (session, options) => session.setPassword(target, row, password, { ...options, mfa }),
  })
  if (answer.kind === 'done') {
    const loginFailureCount = row.loginFailureCount === null ? null : 0
    progress.row = {
      ...row,
      locked: false,
      loginFailureCount,
      inconsistent: [],
      mfa: mfa !== undefined,
    }
    if (progress.sync === 'replicated') progress.sync = 'failed'
    // Whether MFA is registered now decides whether `syncUser` may read from here.
    if (mfa !== undefined && !row.mfa) state.inspection = null
    await run.gate.clear(row, target)
    return
  }
  if (answer.kind === 'refused' && answer.reason === 'user-logged-in') {
    progress.failure = { code: 'USER_LOGGED_IN', where: whereOf(target), user }
  } else if (!mayRetry(job)) progress.failure = changeFailed(job, answer.text)
}

/** The listing may be outdated: the user was deleted, or a quorum was set. */
const mayRetry = ({ state, progress }: Job): boolean => {
  state.inspection = null
  return progress.retries++ < MAX_RETRIES
}

const changeFailed = ({ state, user }: Job, detail: string) =>
  ({ code: 'CHANGE_FAILED', where: whereOf(state.target), user, detail }) as const

const retryOrFail = (job: Job, detail: string): void => {
  if (!mayRetry(job)) throw new LockstepError(changeFailed(job, detail))
}

/** A password change drops MFA, so it's registered again. */
const mfaToKeep = (run: OwningRun, job: Job, row: HsmUser): CommandOptions['mfa'] => {
  const recorded = run.ownership.record.mfa.find((known) => known.user === job.user)
  if (recorded === undefined && !hasMfa(row)) return undefined
  const signer = mfaSigner(run, job, row, 'set-password')
  return { ...signer, isQuorumKey: recorded?.isQuorumKey === true || hasQuorumKey(row) }
}

interface ReplicationSource {
  readonly target: Target
  readonly row: HsmUser
  readonly needed: number
}

/**
 * Where `syncUser` may read the user: an HSM that this run has verified, on which its ID means the
 * same user.
 */
const replicationSource = (
  { targets, ownership }: OwningRun,
  job: Job,
): ReplicationSource | null => {
  const { state, progress } = job
  const origin = targets.get(state.target.origin?.id)
  const originUser = origin?.users.find(({ user }) => user === job.user)
  if (ownership.record.direction === 'back' || progress.sync !== 'untried') return null
  if (
    !origin?.inspection ||
    !state.inspection ||
    origin.error !== null ||
    !originUser?.verified ||
    !originUser.row
  )
    return null
  if (progress.row?.mfa && !originUser.row.mfa) return null

  const { userId } = originUser.row
  const needed = Math.max(origin.inspection.quorum.replicate, state.inspection.quorum.replicate)
  const source = { target: origin.target, row: originUser.row, needed }
  if (progress.row === null)
    return state.inspection.users.some((other) => other.userId === userId) ? null : source
  // Unlike `changePswd`, it isn't known to clear failed logins. With a quorum of its own it would
  // save no signature.
  return progress.row.userId === userId && progress.row.loginFailureCount === 0 && needed < 2
    ? source
    : null
}

/** If `syncUser` doesn't work, the next write is `changePswd`. */
const replicate = async (run: OwningRun, job: Job, source: ReplicationSource): Promise<void> => {
  const { state, progress } = job
  progress.sync = 'failed'
  try {
    const answer = await write(run, job, {
      operation: 'replicate',
      from: source.target,
      needed: source.needed,
      send: (session, options) =>
        session.replicate(source.target, state.target, source.row, options),
    })
    if (answer.kind !== 'done') return
    progress.sync = 'replicated'
    if (progress.row === null) state.inspection = null
  } catch (error) {
    const named = error instanceof HsmFailure ? error.where.hsmIds.join() : null
    if (named === null || named === state.target.id) throw error
    // The other end may be at fault. Without an inspection it's no origin, so that no other target
    // waits for it.
    for (const end of [state, run.targets.get(source.target.id)])
      if (end !== undefined) end.inspection = null
  }
}

/**
 * Sends one command: signatures, the intent on disk, the check of ownership, the command, its
 * answer on disk.
 */
const write = (
  run: OwningRun,
  job: Job,
  { operation, from, needed, send }: Write,
): Promise<Answer> =>
  run.sessions.use(job.state.target, async (sessions) => {
    const { recorder, ports } = run
    const { progress, user, which } = job
    const { target } = job.state
    const where = whereOf(target)
    const session = await sessions.admin(from ? [from, target] : [target], (...on) =>
      logInAdmin(run, ...on),
    )

    const origin = from && { from: whereOf(from) }
    const intent = { type: 'write', user, where, password: which, operation, ...origin } as const
    const sendOnce = async (approval: CommandOptions['approval']): Promise<Answer> => {
      let sentAt: number | null = null
      const beforeSend = async (command: WriteCommand) => {
        if (from && run.ownership.record.mixed)
          await keepSpread(run, user, from.clusterId, target.clusterId)
        await run.ownership.beforeWrite(target.clusterId, async () => {
          await ports.store.requireAuthority?.(run.ownership.firstUser, where)
          await recorder.emit({ ...intent, command })
          await run.lock.assertHeld()
        })
        sentAt = ports.clock.now().getTime()
      }
      let answer: Answer = { kind: 'unknown', text: 'no answer' }
      try {
        answer = await send(session, { approval, beforeSend })
        return answer
      } finally {
        if (sentAt !== null) {
          noteAnswer(run, job, { operation, sentAt }, answer)
          await recorder.emit({ type: 'answer', user, where, answer })
        }
      }
    }

    const admin = ports.adminOf(target.clusterId).user
    const subject = {
      operation,
      target,
      user: progress.row ?? userOfKey(user),
      password: which,
      admin,
    }
    const answer = await run.approvals.withQuorum(session, subject, needed, sendOnce)

    if (answer.kind === 'unknown') throw lostConnection(target, answer.text)
    if (answer.kind === 'refused' && answer.reason === 'busy')
      throw new HsmFailure('busy', answer.text, where)
    if (answer.kind === 'done' && operation !== 'create-user') progress.reached = where.hsmIds
    return answer
  })

/**
 * Whatever the answer says, some HSMs may have taken the write: a utility may show only one HSM's
 * refusal.
 */
const noteAnswer = (
  { ownership }: OwningRun,
  { state, progress }: Job,
  { operation, sentAt }: { readonly operation: Write['operation']; readonly sentAt: number },
  { kind }: Answer,
): void => {
  progress.reached = []
  progress.verified = false
  // After a failure, a login that was refused before would most likely be refused again.
  if (kind === 'done' || kind === 'unknown') progress.needsWrite = false
  if (kind !== 'unknown') return
  ownership.noteUnanswered([state.target.clusterId], sentAt)
  // It carries whatever its source has when it arrives.
  if (operation === 'replicate') ownership.note({ mixed: true })
}
