import type { Problem } from '../../common/problems/problem.js'
import type { NotDue } from '../../family/actions/due.js'
import { userKeysIn } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import { errorOf } from '../advice/advise.js'
import { type CommandLine, formatCommand, typedValues } from '../command-line.js'
import type { ErrorReport } from '../error-report.js'

/** It has the keys of a rotation, so that a script needs no second case. */
export type NotDueDocument = ReturnType<typeof notDueDocument>

/** The JSON of a `--due` that had nothing to do. */
export const notDueDocument = (result: NotDue, settings: Settings, line: CommandLine) => ({
  schemaVersion: 1,
  rotationId: null,
  family: line.family,
  users: userKeysIn(settings),
  alternate: null,
  direction: null,
  repair: false,
  outcome: 'not-due' as const,
  step: null,
  startedAt: null,
  endedAt: null,
  changedAt: result.changedAt,
  dueAt: result.dueAt,
  rolledBackAt: result.rolledBackAt,
  clusters: [],
  hsmUsers: [],
  unconfirmed: null,
  skipped: [],
  cold: result.cold,
  downtime: [],
  behind: result.behind,
  rollback: { possible: null, reason: 'not-checked' },
  error: result.problem && explainNotDue(result.problem, line),
})

/** Without a rotation, no other advice offers to skip the silent Region of a cold cluster. */
export const explainNotDue = (problem: Problem, line: CommandLine): ErrorReport => {
  const error = errorOf(problem, line)
  if (problem.code !== 'REGION_NOT_RESPONDING') return error
  const skip = [...typedValues(line, 'skip'), problem.where.region]
  const command = formatCommand(line, line.command, { skip })
  return {
    ...error,
    next: [...error.next, { text: 'Or continue without the whole Region', command }],
  }
}
