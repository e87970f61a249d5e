import {
  codeOf,
  type GeneralProblem,
  type Notice,
  type Problem,
} from '../../common/problems/problem.js'
import type { RotationProblem } from '../../common/problems/rotation.js'
import { isRotationProblem } from '../../common/recorded-problems.js'
import { type CommandLine, NO_LINE } from '../command-line.js'
import { type NextStep, renderNext, renderWarning, resolveAdvice } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import { ADMINS_NOTICES, ADMINS_ROWS } from './admins.js'
import { APPROVALS_ROWS } from './approvals.js'
import { AWS_ROWS } from './aws.js'
import { CLIENT_CONFIG_NOTICES, CLIENT_CONFIG_ROWS } from './client-config.js'
import { CLUSTERS_NOTICES, CLUSTERS_ROWS } from './clusters.js'
import { COMMAND_LINE_ROWS } from './command-line.js'
import { DR_NOTICES, DR_ROWS } from './dr.js'
import { FAMILY_NOTICES, FAMILY_ROWS } from './family.js'
import { HOST_ROWS } from './host.js'
import { HSM_ROWS } from './hsm.js'
import { JOURNAL_NOTICES, JOURNAL_ROWS } from './journal.js'
import { LOCKS_NOTICES, LOCKS_ROWS } from './locks.js'
import { NOTIFICATIONS_NOTICES, NOTIFICATIONS_ROWS } from './notifications.js'
import { QUESTIONS_ROWS } from './questions.js'
import { adviceOnRefusal } from './refusals.js'
import { REPORT_ROWS } from './report.js'
import { ALTERNATE_ROWS } from './rotation/alternate-rows.js'
import { RUN_ROWS } from './rotation/run-rows.js'
import { RECORD_ROWS } from './rotation/store-rows.js'
import { TARGET_ROWS } from './rotation/target-rows.js'
import { ADMIN_ROWS, USER_ROWS } from './rotation/user-rows.js'
import {
  type Nested,
  type Notices,
  type NoticeWords,
  type RotationRow,
  type RotationRows,
  type Row,
  type Rows,
  type Said,
  type Say,
  type SayNotice,
  step,
  type Words,
} from './row.js'
import { SECRETS_NOTICES, SECRETS_ROWS } from './secrets.js'
import { SETTINGS_ROWS } from './settings.js'
import { Situation } from './situation.js'
import { STORE_NOTICES, STORE_ROWS } from './store.js'
import { USERS_ROWS } from './users.js'

/** The rows of the problems that any command may have. */
export const GENERAL_ROWS: Rows<GeneralProblem> = {
  ...ADMINS_ROWS,
  ...APPROVALS_ROWS,
  ...AWS_ROWS,
  ...CLIENT_CONFIG_ROWS,
  ...CLUSTERS_ROWS,
  ...COMMAND_LINE_ROWS,
  ...DR_ROWS,
  ...FAMILY_ROWS,
  ...HOST_ROWS,
  ...HSM_ROWS,
  ...JOURNAL_ROWS,
  ...LOCKS_ROWS,
  ...NOTIFICATIONS_ROWS,
  ...QUESTIONS_ROWS,
  ...REPORT_ROWS,
  ...SECRETS_ROWS,
  ...SETTINGS_ROWS,
  ...STORE_ROWS,
  ...USERS_ROWS,
}

/** The rows of a rotation's own problems. */
export const ROTATION_ROWS: RotationRows<RotationProblem> = {
  ...TARGET_ROWS,
  ...ADMIN_ROWS,
  ...USER_ROWS,
  ...ALTERNATE_ROWS,
  ...RECORD_ROWS,
  ...RUN_ROWS,
  EXTERNAL: {
    meaning: 'A record or a journal has only the code of the problem',
    message: ({ cause }) => [cause.message || meaningAsMessage(cause.code)],
    next: ({ cause, refusal }, situation) => [
      ...resolveAdvice(adviceOnRefusal(refusal)),
      stepAfterFix(cause.code, situation),
    ],
  },
}

const NOTICES: Notices<Notice> = {
  ...ADMINS_NOTICES,
  ...CLIENT_CONFIG_NOTICES,
  ...CLUSTERS_NOTICES,
  ...DR_NOTICES,
  ...FAMILY_NOTICES,
  ...JOURNAL_NOTICES,
  ...LOCKS_NOTICES,
  ...NOTIFICATIONS_NOTICES,
  ...SECRETS_NOTICES,
  ...STORE_NOTICES,
}

type AnyRow = Omit<Row<Problem>, 'say'> & { say: Say<Problem> | Record<string, Say<Problem>> }

const generalRowOf = (code: string) =>
  (GENERAL_ROWS as Record<string, unknown>)[code] as AnyRow | undefined

const reasonOf = (problem: Problem): string => ('reason' in problem ? String(problem.reason) : '')

const rotationRowOf = (problem: RotationProblem) =>
  ROTATION_ROWS[problem.code] as RotationRow<RotationProblem>

const OUTSIDE = new Situation(null, NO_LINE)

/** The message of a problem and its advice, without what a rotation would add. */
export const wordsFor = (problem: Problem, situation = OUTSIDE): Said => {
  const [message, ...next] = isRotationProblem(problem)
    ? sayOfRotation(problem, situation)
    : sayOf(problem)(problem, situation, nestedIn(situation))
  return [message, ...next.filter((advice) => advice !== false)]
}

const sayOf = (problem: Problem): Say<Problem> => {
  const { say } = generalRowOf(problem.code) as AnyRow
  return typeof say === 'function' ? say : (say[reasonOf(problem)] as Say<Problem>)
}

const sayOfRotation = (problem: RotationProblem, situation: Situation): Words => {
  const row = rotationRowOf(problem)
  const lines = row.message(problem, situation).filter((line) => line !== '')
  return [lines.join('\n'), ...row.next(problem, situation)]
}

const nestedIn =
  (outer: Situation): Nested =>
  (problem, situation = outer) =>
    wordsFor(problem, situation)

/** The message of a problem, without its advice. */
export const messageOf = (problem: Problem): string => wordsFor(problem)[0]

/** The same without the sentences that a rotation's own problem has after its first line. */
export const headlineOf = (problem: Problem): string =>
  isRotationProblem(problem)
    ? rotationRowOf(problem).message(problem, OUTSIDE)[0]
    : messageOf(problem)

/** What a rotation adds to the words of a problem. */
export const extrasOf = (
  problem: Problem,
): Pick<RotationRow<Problem>, 'skip' | 'rollback' | 'details'> =>
  isRotationProblem(problem) ? rotationRowOf(problem) : {}

/** @param isOpen whether a rotation has begun, and hasn't ended */
export const exitCodeOf = (problem: Problem, isOpen = false): ExitCode => {
  const byOutcome = isOpen ? EXIT.paused : EXIT.refused
  if (isRotationProblem(problem) && problem.code !== 'EXTERNAL') {
    if (problem.code === 'INTERRUPTED' && !isOpen) return EXIT.interrupted
    return rotationRowOf(problem).exitCode ?? byOutcome
  }
  const row = generalRowOf(codeOf(problem))
  const own = row?.exitCodes?.[reasonOf(problem)] ?? row?.exitCode ?? byOutcome
  return isOpen && own !== EXIT.locked ? EXIT.paused : own
}

const wordsOfNotice = (notice: Notice, line: CommandLine): NoticeWords => {
  const situation = new Situation(null, line)
  const say = NOTICES[notice.code] as SayNotice<Notice>
  return say(notice, situation, nestedIn(situation))
}

/** The text of a notice, for stderr. */
export const formatNotice = (notice: Notice, line = NO_LINE): string => {
  const words = wordsOfNotice(notice, line)
  return typeof words === 'string' ? words : renderWarning(words)
}

/** The text of a notice without its label, for a list of warnings in JSON. */
export const formatWarning = (notice: Notice, line = NO_LINE): string => {
  const words = wordsOfNotice(notice, line)
  return typeof words === 'string' ? words : [words.message, ...renderNext(words.next)].join('\n')
}

/** How a rotation continues after a problem that isn't its own. */
export const stepAfterFix = (code: string, situation: Situation): NextStep =>
  step(
    // The other run may be this very rotation, started twice.
    code === 'LOCKED'
      ? 'Afterward, unless it has made your change, run'
      : 'When that is fixed, run',
    situation.retryReplacing(),
  )

const meaningAsMessage = (code: string): string => {
  const meaning = generalRowOf(code)?.meaning
  if (!meaning) return `stopped by the error ${code}`
  // An abbreviation such as AWS keeps its capital.
  return meaning.replace(/^[A-Z](?![A-Z])/, (first) => first.toLowerCase()).replaceAll('`', '')
}
