import { NotApproved } from '../../approvals/approvals.js'
import { LockstepError } from '../../common/errors.js'
import type { Problem } from '../../common/problems/problem.js'
import { HsmFailure } from '../../hsm/hsm-client.js'
import { problemOfFailure } from '../../hsm/session-pool.js'
import { whereOf } from '../../hsm/target.js'
import type { ReadingRun } from './run.js'
import type { TargetState, UserProgress } from './target-states.js'

/** How often something is tried again after a lost connection or a failed write. */
export const MAX_RETRIES = 2

/**
 * Does something on one target. What goes wrong there becomes the error of the target or of the
 * user, so that the other targets continue. Problems of the store, the journal or the locks are
 * thrown.
 * @param counter counts the retries; a user's progress also takes the problems that concern only
 *   that user
 * @returns true if the connection was lost, and it's worth trying again
 */
export const attempt = async (
  run: ReadingRun,
  state: TargetState,
  counter: UserProgress | { retries: number },
  work: () => Promise<void>,
): Promise<boolean> => {
  try {
    await work()
    return false
  } catch (error) {
    const problem = problemOn(state, error)
    // An interrupt ends sessions and signing requests. That says nothing about the target.
    if (run.sessions.isClosing) return false
    if (
      error instanceof HsmFailure &&
      error.kind === 'disconnected' &&
      counter.retries++ < MAX_RETRIES
    ) {
      state.inspection = null
      return true
    }

    const isUsers = 'user' in problem && !('isAdmin' in problem && problem.isAdmin)
    if (isUsers && 'error' in counter) counter.error = problem
    else state.error ??= problem
    // An HSM with a new serial number may come from a backup.
    if (problem.code === 'HSMS_CHANGED') for (const user of state.users) user.reached = []
    await run.recorder.emit({ type: 'problem', problem })
    return false
  }
}

/** Like `attempt`, for work that `nextSteps` doesn't repeat. */
export const attemptWithRetries = async (
  run: ReadingRun,
  state: TargetState,
  work: () => Promise<void>,
) => {
  const counter = { retries: 0 }
  let again = true
  while (again) again = await attempt(run, state, counter, work)
}

/** Turns a lost connection into a failure that `attempt` doesn't try again. */
export const withoutRetry = (error: unknown): unknown =>
  error instanceof HsmFailure && error.kind === 'disconnected'
    ? new HsmFailure('not-responding', error.message, error.where)
    : error

const problemOn = ({ target }: TargetState, error: unknown): Problem => {
  if (error instanceof HsmFailure) return problemOfFailure(error)
  if (error instanceof NotApproved)
    return { code: 'NOT_APPROVED', where: whereOf(target), detail: error.message }
  if (error instanceof LockstepError && 'where' in error.problem) return error.problem
  throw error
}
