import type { Summary } from '../../rotation/history/summary.js'
import { exitCodeOf } from '../catalog/catalog.js'
import { EXIT, type ExitCode } from '../exit-codes.js'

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
  return exitCodeOf(problem, isOpen)
}
