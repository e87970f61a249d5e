import type * as z from 'zod'
import type { Advice, ExitCode } from '../errors.js'
import type * as schemas from './rotation.js'

type OneOf<Schemas extends readonly z.ZodType[]> = Readonly<z.infer<Schemas[number]>>

export type TargetProblem = OneOf<typeof schemas.TARGET_PROBLEMS>
export type AdminProblem = OneOf<typeof schemas.ADMIN_PROBLEMS>
export type AlternateProblem = OneOf<typeof schemas.ALTERNATE_PROBLEMS>
export type UserProblem = OneOf<typeof schemas.USER_PROBLEMS>
export type StoreProblem = OneOf<typeof schemas.STORE_PROBLEMS>
export type RunProblem = OneOf<typeof schemas.RUN_PROBLEMS> | ExternalProblem
export type UnsharedKey = Readonly<z.infer<typeof schemas.unsharedKeySchema>>

/** An `OperatorError` of the store, the journal, a lock or the host. */
interface ExternalProblem {
  readonly code: 'EXTERNAL'
  readonly cause: { code: string; message: string; next: readonly Advice[]; exitCode: ExitCode }
}

/**
 * What stops a rotation, as plain facts. `problem-schema.ts` lists them. The sentences and next
 * commands are in `cli/advice`.
 */
export type Problem =
  | TargetProblem
  | AdminProblem
  | UserProblem
  | AlternateProblem
  | StoreProblem
  | RunProblem

/**
 * A problem without the facts that would become a command of their own. Others can write what this
 * is kept in.
 */
export const withoutCommands = (problem: Problem): Problem => {
  if (problem.code === 'EXTERNAL') return { ...problem, cause: { ...problem.cause, next: [] } }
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
export const withoutText = (original: Problem): Problem => {
  const problem = withoutCommands(original)
  if (problem.code === 'EXTERNAL') return { ...problem, cause: { ...problem.cause, message: '' } }
  // These facts would choose a flag of the advised command.
  if (problem.code === 'LOCKOUT_RISK') return { ...problem, failures: 0, unanswered: 0 }
  if (problem.code === 'HOOK_FAILED') return { code: problem.code, hook: problem.hook, detail: '' }
  const blanks = Object.entries(NO_TEXT).filter(([fact]) => fact in problem)
  return { ...problem, ...Object.fromEntries(blanks) }
}

/** Carries a problem out of a step. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError'

  /** @param others further problems that were found at the same time */
  constructor(
    readonly problem: Problem,
    readonly others: readonly Problem[] = [],
  ) {
    super(problem.code)
  }
}

/** Throws if there is any problem. */
export const stopAt = (problems: readonly Problem[]): void => {
  const [first, ...others] = new Map(
    problems.map((problem) => [JSON.stringify(problem), problem]),
  ).values()
  if (first !== undefined) throw new ProblemError(first, others)
}
