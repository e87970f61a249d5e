import { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { isClusterId, isRegionName } from '../../common/ids.js'
import { codeOf, type Problem } from '../../common/problems/problem.js'
import { isRotationProblem } from '../../common/recorded-problems.js'
import type { Where } from '../../hsm/target.js'
import type { Summary } from '../../rotation/history/summary.js'
import { skippedIn } from '../../rotation/record/skips.js'
import { exitCodeOf, extrasOf, headlineOf, stepAfterFix, wordsFor } from '../catalog/catalog.js'
import { TARGET_ROWS } from '../catalog/rotation/target-rows.js'
import { step } from '../catalog/row.js'
import { Situation } from '../catalog/situation.js'
import type { CommandLine } from '../command-line.js'
import { type ErrorReport, type NextStep, resolveAdvice } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'

/** The JSON of every rotation command. */
export interface RotationDocument extends Omit<Summary, 'problems' | 'journalOnly'> {
  readonly error: ErrorReport | null
}

/**
 * The message and the next commands for a rotation's first problem. Null if it has none.
 * @param verbose false omits the details, and what the lines of the clusters show
 */
export const advise = (summary: Summary, line: CommandLine, verbose = true): ErrorReport | null => {
  const [problem] = summary.problems
  return problem === undefined ? null : explain(problem, new Situation(summary, line), verbose)
}

/** The same for a problem outside a rotation. */
export const errorOf = (
  problem: Problem,
  line: CommandLine,
  others: readonly Problem[] = [],
): ErrorReport => explain(problem, new Situation(null, line, [problem, ...others]))

/** The report and the exit code for anything that a command has thrown. */
export const explainError = (
  error: Error,
  line: CommandLine,
): { readonly report: ErrorReport; readonly exitCode: ExitCode } => {
  if (!(error instanceof LockstepError)) {
    return {
      report: { code: 'UNEXPECTED', message: error.message, next: [] },
      exitCode: EXIT.unexpected,
    }
  }
  const { problem, others } = error
  return { report: errorOf(problem, line, others), exitCode: exitCodeOf(problem) }
}

/** A rotation as `--json` prints it. */
export const documentOf = (summary: Summary, line: CommandLine): RotationDocument => {
  const { problems: _problems, journalOnly: _journalOnly, ...facts } = summary
  return { ...facts, error: advise(summary, line) }
}

/** These would stop a rollback too. */
const NEEDS_STORE = ['STORE_UNREADABLE', 'STORE_UNWRITABLE', 'STORE_OUTDATED']

const explain = (problem: Problem, situation: Situation, verbose = true): ErrorReport => {
  const { summary } = situation
  const [message, ...advice] = wordsFor(problem, situation)
  const extras = extrasOf(problem)
  const obstacles = (extras.skip ? situation.problems : [])
    .filter((other) => 'where' in other)
    .filter(({ code }) => code === problem.code || code in TARGET_ROWS)
  const details = verbose ? (extras.details?.(problem) ?? []) : []
  const unshown = obstacles.filter(
    (other) => verbose || !situation.hasBegun || !isShownAsSilent(other),
  )
  const others = [...new Set(unshown.map(headlineOf))].filter(
    (other) => other !== headlineOf(problem),
  )

  const offersRollback =
    extras.rollback !== false && situation.offersRollback && !NEEDS_STORE.includes(codeOf(problem))
  const next = [
    ...resolveAdvice(advice, (flags) => situation.retryReplacing(flags)),
    summary !== null &&
      !isRotationProblem(problem) &&
      problem.code !== 'ADMIN_PASSWORD_NEEDED' &&
      stepAfterFix(problem.code, situation),
    obstacles.length > 0 && skipStep(obstacles, situation),
    offersRollback && step(rollbackTextOf(summary), situation.onRotation('rotate rollback')),
  ].filter((step) => step !== false)
  return {
    code: codeOf(problem),
    message: [message, ...details, ...formatOthers(others, verbose ? 5 : 1)]
      .filter((line) => line !== '')
      .join('\n'),
    next: situation.complete(next),
  }
}

const rollbackTextOf = (summary: Summary | null): string => {
  const { repair, alternate, rollback } = summary ?? {}
  if (repair) return 'Or cancel the repair'
  if (alternate && alternate.inUse !== alternate.from) return `Or switch back to ${alternate.from}`
  const restoresNothing = alternate || rollback?.reason === 'nothing-written'
  return restoresNothing ? 'Or cancel the rotation' : 'Or restore the old password everywhere'
}

const isShownAsSilent = ({ code, where }: Obstacle): boolean =>
  (code === 'HSM_UNREACHABLE' || code === 'HSM_NOT_RESPONDING') && where.hsmIds.length > 0

const formatOthers = (headlines: readonly string[], shown: number): readonly string[] => [
  ...headlines.slice(0, shown).map((headline) => `Also: ${headline}`),
  headlines.length > shown ? `And ${headlines.length - shown} more.` : '',
]

interface Obstacle {
  readonly code: string
  readonly where: Where
}

/** One command that continues without all of these targets. False if there is none. */
const skipStep = (obstacles: readonly Obstacle[], situation: Situation): NextStep | false => {
  const values = valuesToSkip(obstacles, situation)
  if (values.length === 0) return false
  const skip = [...new Set([...situation.typed('skip'), ...values])]
  const isInterrupted = situation.problems[0]?.code === 'INTERRUPTED'
  const command = isInterrupted ? situation.retryReplacing({ skip }) : situation.retry({ skip })
  return step(`Or continue without ${nameOfSkipped(values)}`, command)
}

/** What `--skip` needs for all of these targets. It's empty if no HSM would be left to change. */
export const valuesToSkip = (
  obstacles: readonly Obstacle[],
  situation: Situation,
): readonly string[] => {
  const { summary, retryCommand } = situation
  if (summary === null || !situation.maySkip) return []
  const byCluster = groupBy(obstacles, ({ where }) => where.clusterId)
  const isUnusable = ({ clusterId }: Pick<Where, 'clusterId'>) =>
    hasNoHsmLeft(summary, clusterId, byCluster.get(clusterId) ?? [])
  // Without a rollback, skipping everything is the only way to end an open rotation.
  const mustKeepOne =
    !situation.hasBegun ||
    (retryCommand !== 'rotate rollback' && summary.rollback.possible !== false)
  // An admin's repair has only the clusters that are behind, and the users come after it.
  if (mustKeepOne && !summary.ofAdmin && summary.clusters.every(isUnusable)) return []

  const values = new Set(
    obstacles.flatMap(({ where }): readonly string[] => {
      const isSilent = obstacles.some(
        (other) =>
          ['REGION_NOT_RESPONDING', 'COPY_NOT_RESPONDING'].includes(other.code) &&
          other.where.region === where.region,
      )
      if (
        isSilent &&
        summary.clusters.filter(({ region }) => region === where.region).every(isUnusable)
      ) {
        return [where.region]
      }
      return isUnusable(where) ? [where.clusterId] : where.hsmIds
    }),
  )
  return [...values]
}

/** Says what is skipped, which after a problem of one HSM may be its whole cluster. */
export const nameOfSkipped = ([first = '', ...others]: readonly string[]): string => {
  if (others.length > 0) return 'them'
  if (isRegionName(first)) return 'the whole Region'
  return isClusterId(first) ? 'the whole cluster' : first
}

/** Whether every HSM of a cluster has a problem or is already skipped. */
const hasNoHsmLeft = (
  summary: Summary,
  clusterId: Where['clusterId'],
  obstacles: readonly Obstacle[],
): boolean => {
  if (summary.cold.includes(clusterId)) return true
  const skipped = skippedIn(summary.skipped, clusterId)
  if (skipped.includes(null) || obstacles.some(({ where }) => where.hsmIds.length === 0))
    return true
  const unusable = new Set([...skipped, ...obstacles.flatMap(({ where }) => where.hsmIds)])
  const hsmIds = summary.hsmUsers.flatMap((row) => (row.clusterId === clusterId ? row.hsmIds : []))
  return hsmIds.length > 0 && hsmIds.every((hsmId) => unusable.has(hsmId))
}
