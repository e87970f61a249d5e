// The exit codes of rotations. Other commands set theirs in their own file, and errors carry one
// (`common/errors.ts`).
import { EXIT, type ExitCode } from '../../common/errors.js'
import type { Problem } from '../../common/problems/problem.js'
import type { Summary } from '../../rotation/history/summary.js'
import { rowOf } from './table.js'

/**
 * 0 if done, 3 if refused, 4 if paused, 6 if it ended with issues, unless the problem has an exit
 * code of its own.
 */
export const exitCodeOfRotation = ({
  outcome,
  problems,
}: Pick<Summary, 'outcome' | 'problems'>): ExitCode => {
  const [problem] = problems
  const isOpen = outcome === 'running' || outcome === 'paused'
  if (problem === undefined) return isOpen ? EXIT.paused : EXIT.done
  if (outcome === 'completed' || outcome === 'rolled-back') return EXIT.issues
  return exitCodeOfProblem(problem, isOpen)
}

export const exitCodeOfProblem = (problem: Problem, isOpen: boolean): ExitCode => {
  if (problem.code === 'EXTERNAL' && (!isOpen || problem.cause.exitCode === EXIT.locked))
    return problem.cause.exitCode
  if (problem.code === 'INTERRUPTED' && !isOpen) return EXIT.interrupted
  return rowOf(problem).exitCode ?? (isOpen ? EXIT.paused : EXIT.refused)
}
