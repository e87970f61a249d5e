import { EXIT, type ExitCode } from '../../common/errors.js'
import type { Problem } from '../../rotation/problem.js'
import type { Summary } from '../../rotation/summary.js'
import type { ErrorReport } from '../error-report.js'
import type { CommandLine } from './command-line.js'
import { RUN_ROWS } from './run-rows.js'
import { type Row, type Rows, Situation, step } from './situation.js'
import { skipStep } from './skip.js'
import { TARGET_ROWS } from './target-rows.js'
import { ADMIN_ROWS, USER_ROWS } from './user-rows.js'

export type { CommandLine }

/** The one table of advice. Screens, JSON, notifications, reports and `docs/scripts.md` all use it. */
export const ADVICE: Rows<Problem> = { ...TARGET_ROWS, ...ADMIN_ROWS, ...USER_ROWS, ...RUN_ROWS }

/** The first line of `message` is a fragment; sentences may follow. */
export interface Advice extends ErrorReport {
  readonly exitCode: ExitCode
}

/** The JSON of every rotation command. */
export interface RotationDocument extends Omit<Summary, 'problems'> {
  readonly error: ErrorReport | null
}

/** How many further targets a message names. */
const MORE_TARGETS = 5

const rowOf = (problem: Problem) => ADVICE[problem.code] as Row<Problem>

/** What to say about a rotation's first problem, and what to do next. Null if it has none. */
export const advise = (summary: Summary, line: CommandLine): Advice | null => {
  const [problem] = summary.problems
  if (problem === undefined) return null
  return { ...explain(problem, new Situation(summary, line)), exitCode: exitCodeOf(summary) }
}

/** The same for a `ProblemError` outside a rotation. */
export const errorOf = (problem: Problem, line: CommandLine): Advice => ({
  ...explain(problem, new Situation(null, line)),
  exitCode: exitCodeOfProblem(problem, false),
})

export const documentOf = (summary: Summary, line: CommandLine): RotationDocument => {
  const { problems, ...facts } = summary
  return { ...facts, error: problems[0] === undefined ? null : explain(problems[0], new Situation(summary, line)) }
}

export const exitCodeOf = ({ outcome, problems: [problem] }: Pick<Summary, 'outcome' | 'problems'>): ExitCode => {
  const isOpen = outcome === 'running' || outcome === 'paused'
  if (problem === undefined) return isOpen ? EXIT.paused : EXIT.done
  if (outcome === 'completed' || outcome === 'rolled-back') return EXIT.differences
  return exitCodeOfProblem(problem, isOpen)
}

const exitCodeOfProblem = (problem: Problem, isOpen: boolean): ExitCode => {
  if (problem.code === 'EXTERNAL' && (!isOpen || problem.cause.exitCode === EXIT.locked)) return problem.cause.exitCode
  if (problem.code === 'INTERRUPTED' && !isOpen) return EXIT.interrupted
  return rowOf(problem).exitCode ?? (isOpen ? EXIT.paused : EXIT.refused)
}

/** The first line of a problem's message. */
export const headlineOf = (problem: Problem): string =>
  rowOf(problem).message(problem, new Situation(null, { command: '', family: null, flags: [] }))[0]

const explain = (problem: Problem, situation: Situation): ErrorReport => {
  const { summary } = situation
  const row = rowOf(problem)
  const obstacles = (row.skip ? (summary?.problems ?? []) : [])
    .filter((other) => 'where' in other)
    .filter(({ code }) => code === problem.code || code in TARGET_ROWS)
  const [headline, ...sentences] = row.message(problem, situation)
  const others = [...new Set(obstacles.map(headlineOf))].filter((other) => other !== headline)
  const also = others.slice(0, MORE_TARGETS).map((other) => `Also: ${other}`)
  if (others.length > MORE_TARGETS) also.push(`And ${others.length - MORE_TARGETS} more.`)

  const offersRollback = row.rollback !== false && situation.offersRollback
  const restoresNothing = summary?.repeat || summary?.rollback.reason === 'nothing-written'
  const rollbackText = restoresNothing ? 'Or cancel the rotation' : 'Or restore the old password everywhere'
  return {
    code: problem.code === 'EXTERNAL' ? problem.cause.code : problem.code,
    message: [headline, ...sentences, ...also].filter((line) => line !== '').join('\n'),
    next: [
      situation.lacksAdmin && step('Add --admin and --admin-password to these commands.'),
      ...row.next(problem, situation),
      obstacles.length > 0 && skipStep(obstacles, situation),
      offersRollback && step(rollbackText, situation.onRotation('rotate rollback')),
    ].filter((next) => next !== false),
  }
}
