import { groupBy } from '../../common/group-by.js'
import { firstLine, formatDay, formatList } from '../../common/text.js'
import type { NotDue } from '../../family/actions/due.js'
import type { RotationResult } from '../../family/actions/run.js'
import type { Settings } from '../../family/settings.js'
import { documentOf, explainError } from '../advice/advise.js'
import { exitCodeOfRotation } from '../advice/exit-code.js'
import type { CommandLine } from '../command-line.js'
import { renderError } from '../error-report.js'
import { EXIT, type ExitCode, worstExitCode, worstLast } from '../exit-codes.js'
import type { Output } from '../output.js'
import type { FinalDocument } from '../progress/notifier.js'
import { paint } from '../terminal/style.js'
import { renderTable } from '../terminal/table.js'
import { type NotDueDocument, notDueDocument } from '../views/not-due.js'
import { renderPreview } from '../views/plan.js'
import { headlineOfRotation, renderRotation } from '../views/rotation.js'

/** How one of several families has ended. */
export interface FamilyResult {
  readonly family: string
  /** That of its rotation, `not-due`, or `failed` for a bug. */
  readonly outcome: string
  /** What a command for this family alone exits with, and what it prints with `--json`. */
  readonly exitCode: ExitCode
  readonly document: FinalDocument | NotDueDocument
  /** One line about it. */
  readonly detail: string
  /** What that command prints for people. It's null unless it needs a person, or was asked for. */
  readonly screen: string | null
}

/** The result of a family whose action has thrown. */
export const resultOfError = (
  error: Error,
  { name, line }: { readonly name: string; readonly line: CommandLine },
): FamilyResult => {
  const { report, exitCode } = explainError(error, line)
  return {
    family: name,
    outcome: exitCode === EXIT.unexpected ? 'failed' : 'refused',
    exitCode,
    document: { error: report },
    detail: firstLine(report.message),
    screen: exitCode === EXIT.interrupted ? null : renderError(report),
  }
}

/** The result of a family whose action has returned. */
export const resultOfRun = (
  result: RotationResult | NotDue,
  settings: Settings,
  output: Output,
  isDryRun: boolean,
): FamilyResult => {
  const { line, verbose } = output
  if (!('summary' in result)) return resultOfNotDue(notDueDocument(result, settings, line))
  const { summary, preview } = result
  const document = documentOf(summary, line)
  const { outcome, error } = document
  const common = { family: line.family ?? '', outcome, document }
  if (isDryRun && error === null) {
    const detail = outcome === 'planned' ? 'would rotate' : 'would continue'
    const screen = preview && renderPreview(preview, settings, output)
    return { ...common, exitCode: EXIT.done, detail, screen }
  }
  return {
    ...common,
    exitCode: exitCodeOfRotation(summary),
    detail: error === null ? headlineOfRotation(document) : firstLine(error.message),
    screen: error !== null || verbose ? renderRotation(summary, { settings, line, verbose }) : null,
  }
}

const resultOfNotDue = (document: NotDueDocument): FamilyResult => {
  const { family, outcome, dueAt, rolledBackAt, error } = document
  const common = { family: family ?? '', outcome, document }
  if (error === null) {
    const due = `due on ${formatDay(dueAt ?? '')}`
    const detail = rolledBackAt === null ? due : `rolled back, so rotate it by hand; ${due}`
    return { ...common, exitCode: EXIT.done, detail, screen: null }
  }
  const detail = `needs attention: ${firstLine(error.message)}`
  return { ...common, exitCode: EXIT.issues, detail, screen: renderError(error) }
}

/** The JSON of `rotate start --due` for several families. */
export const fleetDocument = (results: readonly FamilyResult[]) => ({
  schemaVersion: 1,
  exitCode: worstExitCode(results.map(({ exitCode }) => exitCode)),
  families: results.map(({ family, outcome, exitCode, document }) => ({
    ...document,
    family,
    outcome,
    exitCode,
  })),
})

/** A row and perhaps a screen for each family, the worst last, and then which need a person. */
export const renderFleet = (results: readonly FamilyResult[]): string => {
  const sorted = results.toSorted((a, b) => worstLast(a.exitCode, b.exitCode))
  const rows = sorted.map(({ family, outcome, exitCode, detail }) => {
    const words = outcome.replace('-', ' ')
    const result = exitCode === EXIT.done ? words : paint('failed', words)
    return [family, result, String(exitCode), detail]
  })
  const screens = sorted
    .filter(({ screen }) => screen !== null)
    .map(({ family, screen }) => `${paint('heading', `Family ${family}`)}\n${screen}`)
  const table = renderTable(['FAMILY', 'RESULT', 'EXIT', 'DETAIL'], rows)
  return [table, ...screens, verdictOf(results)].join('\n\n')
}

const COUNTED_AS: Readonly<Record<string, string>> = {
  completed: 'rotated',
  planned: 'would rotate',
}

/** Those that weren't due come last. */
const countOutcomes = (results: readonly FamilyResult[]): string =>
  [...groupBy(results, ({ outcome }) => outcome)]
    .sort(([a], [b]) => Number(a === 'not-due') - Number(b === 'not-due') || a.localeCompare(b))
    .map(([outcome, { length }]) => `${length} ${COUNTED_AS[outcome] ?? outcome.replace('-', ' ')}`)
    .join(', ')

const verdictOf = (results: readonly FamilyResult[]): string => {
  const names = results.filter(({ exitCode }) => exitCode !== EXIT.done).map(({ family }) => family)
  const verdict = `${countOutcomes(results)}. ${results.length - names.length} of ${results.length} without a problem.`
  return names.length === 0 ? verdict : `${verdict} Look at ${formatList(names)}.`
}
