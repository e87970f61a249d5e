import { readClusterRef } from '../clusters/cluster.js'
import { usageError } from '../common/errors.js'
import type { Target } from '../hsm/target.js'
import { ProblemError, type TargetProblem } from '../rotation/problem.js'
import type { SyncChoice } from './sync-plan.js'

/**
 * The targets that `--from` and `--to` name. Without `--to`, all targets are destinations.
 * @param problems what AWS's list says against other HSMs and clusters
 * @throws {OperatorError} `BAD_TARGET` (exit 2); {ProblemError} if one of the problems concerns them
 */
export const chooseTargets = (
  { from, to }: { from: string; to: readonly string[] | undefined },
  { targets, problems }: { targets: readonly Target[]; problems: readonly TargetProblem[] },
): Omit<SyncChoice, 'user'> => {
  const find = (flag: string, value: string): [Target, ...Target[]] => {
    const id = readClusterRef(value)?.clusterId ?? value
    const problem = problems.find(({ where }) => [where.clusterId, ...where.hsmIds].some((known) => known === id))
    if (problem !== undefined) throw new ProblemError(problem)
    const [first, ...others] = targets.filter((target) => target.id === id || target.clusterId === id)
    if (first !== undefined) return [first, ...others]

    const cluster = targets.find(({ hsms }) => hsms.some(({ hsmId }) => hsmId === id))
    throw usageError('BAD_TARGET', `${flag} can't be ${value}`, [
      cluster === undefined
        ? `Name one of these: ${targets.map((target) => target.id).join(', ')}.`
        : `CloudHSM CLI replicates whole clusters. Use ${flag} ${cluster.id}.`,
    ])
  }

  const origins = find('--from', from)
  if (to === undefined && problems[0] !== undefined) throw new ProblemError(problems[0])
  const destinations = to === undefined ? targets : [...new Set(to.flatMap((value) => find('--to', value)))]
  if (new Set([...origins, ...destinations]).size < 2) {
    throw usageError('BAD_TARGET', `there is nowhere to replicate to from ${from}`, [
      'Name a clone with --destination, and leave the origin out of --to.',
    ])
  }
  return { origins, destinations }
}
