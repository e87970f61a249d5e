import { LockstepError } from './errors.js'
import type { AwsFailure } from './problems/aws-failure.js'
import { refusalOf } from './problems/aws-failure.js'
import { codeOf, type Problem } from './problems/problem.js'
import type { Refusal } from './problems/refusal.js'
import { problemSchema, type RotationProblem } from './problems/rotation.js'

const SHAPES = new Map<string, object>(
  problemSchema.options.flatMap(({ shape }) =>
    shape.code.options.map((code) => [code, shape] as const),
  ),
)

/** Another area may use a rotation's code too. Its variant then has a `reason` of its own. */
export const isRotationProblem = (problem: Problem): problem is RotationProblem => {
  const shape = SHAPES.get(problem.code)
  return shape !== undefined && 'reason' in shape === 'reason' in problem
}

/** Whether a rotation's own rules threw this, and not the store, a lock or the host below them. */
export const isRotationError = (error: unknown): error is LockstepError =>
  error instanceof LockstepError && isRotationProblem(error.problem)

/** Returns the failed call to AWS that is behind a problem, if there is one. */
export const failureIn = (problem: Problem): AwsFailure | undefined => {
  if (problem.code === 'REPLICA_BEHIND') {
    if (problem.reason === 'unreadable') return failureIn(problem.cause)
    const { error } = problem.replica
    return error && { kind: 'rejected', cause: { reason: 'error', error } }
  }
  if (!('failure' in problem) || !problem.failure) return undefined
  return 'code' in problem.failure ? failureIn(problem.failure) : problem.failure
}

/** Returns the cause that AWS gave for a problem, also for one from a record or a journal. */
export const refusalBehind = (problem: Problem | null): Refusal | undefined => {
  if (problem === null) return undefined
  return 'refusal' in problem ? problem.refusal : refusalOf(failureIn(problem))
}

/** With these codes, another host still advises on the cause that AWS gave. */
const refusalCodes = (problem: Problem): { refusal?: Refusal } => {
  const failure = failureIn(problem)
  if (failure?.kind === 'no-credentials') return { refusal: { why: 'expired' } }
  const { why, policy } = refusalOf(failure) ?? {}
  return why === undefined ? {} : { refusal: { why, ...(policy && { policy }) } }
}

/** Returns the message of a problem, for people. */
export type Describe = (problem: Problem) => string

/**
 * A problem as a journal keeps it: without the facts that would become a command of their own,
 * because others can write a journal.
 */
export const withoutCommands = (problem: Problem, describe?: Describe): RotationProblem => {
  if (!isRotationProblem(problem))
    return {
      code: 'EXTERNAL',
      cause: { code: codeOf(problem), message: describe?.(problem) ?? '' },
      ...refusalCodes(problem),
    }
  if (problem.code === 'REGION_NOT_RESPONDING' && problem.failure !== undefined) {
    const { code, where, failure } = problem
    const detail = describe?.({ code: 'DISCOVERY_FAILED', reason: 'one-region', failure }) ?? ''
    return { code, where, detail, ...refusalCodes(problem) }
  }
  if ('network' in problem)
    return { code: problem.code, where: problem.where, detail: problem.detail }
  if (problem.code === 'COPY_NOT_RESPONDING' && problem.failure !== undefined)
    return { code: problem.code, where: problem.where, ...refusalCodes(problem) }
  if (problem.code === 'KEYS_NOT_SHARED') return { ...problem, keys: [] }
  if (problem.code === 'ROLLBACK_TOO_LATE') return { code: problem.code, versions: {} }
  return problem
}

const NO_TEXT = {
  detail: '',
  transcript: '',
  state: '',
  field: '',
  version: '',
  approvers: [],
  attributes: [],
}

/** A problem as a record keeps it: codes and IDs. Its advice must work without the rest. */
export const withoutText = (original: Problem): RotationProblem => {
  const problem = withoutCommands(original)
  if (problem.code === 'EXTERNAL') return { ...problem, cause: { ...problem.cause, message: '' } }
  // These facts would choose a flag of the advised command.
  if (problem.code === 'LOCKOUT_RISK') return { ...problem, failures: 0, unanswered: 0 }
  if (problem.code === 'HOOK_FAILED') return { code: problem.code, hook: problem.hook, detail: '' }
  const blanks = Object.entries(NO_TEXT).filter(([fact]) => fact in problem)
  return { ...problem, ...Object.fromEntries(blanks) }
}
