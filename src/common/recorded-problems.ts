import { LockstepError } from './errors.js'
import { codeOf, type Problem } from './problems/problem.js'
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
    }
  if (problem.code === 'REGION_NOT_RESPONDING' && problem.failure !== undefined) {
    const { code, where, failure } = problem
    const detail = describe?.({ code: 'DISCOVERY_FAILED', reason: 'one-region', failure }) ?? ''
    return { code, where, detail }
  }
  if ('network' in problem)
    return { code: problem.code, where: problem.where, detail: problem.detail }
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
