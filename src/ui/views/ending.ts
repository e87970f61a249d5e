// The last screen of a change, for one family or for several, and each family's notification.

import { type Ending, exitCodeFor, Failure, OUTCOMES } from '../../advice/ending.js'
import type { Finding } from '../../advice/findings.js'
import { stepLines } from '../../advice/step.js'
import { distinctBy, groupBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import { TakenOver } from '../../state/stored-state.js'
import { renderErrorMessage, reportOf } from '../errors.js'
import { type Line, marked, paragraphs } from '../lines.js'
import type { NoticeView } from '../outbox.js'
import { paint } from '../style.js'
import { type Row, renderTable } from '../table.js'

/** The parts of the last screen that differ between commands. */
export interface EndingView<Result extends Ending> {
  /** Returns the paragraphs above the verdict. `isOneOfSeveral` asks for fewer, with the family's name. */
  details(result: Result, isOneOfSeveral: boolean): Line[][]
  /** Returns the verdict of a screen that is about one family. */
  verdict(result: Result): Line[]
  /** Returns a shorter verdict for a notification, if the screen's is long. */
  briefVerdict?(result: Result): Line[]
  /** Returns the lines above the table of several families, if that alone wouldn't say enough. */
  summary?(results: readonly Result[]): Line[]
  /** The titles of the columns that follow FAMILY and RESULT in the table of several families. */
  readonly columns: readonly string[]
  cells(result: Result): string[]
}

/**
 * Renders the last screen, without the next step. The verdict comes last, so that it doesn't scroll
 * away, together with what it doesn't rest on. For several families, it's a table in the file's order.
 */
export function renderEndings<Result extends Ending>(
  endings: readonly (Result | Failure)[],
  view: EndingView<Result>,
): Line[] {
  const isSeveral = endings.length > 1
  const shown = isSeveral ? endings : endings.filter(wasCarriedOut)
  const details = endings.flatMap((one) =>
    one instanceof Failure
      ? [renderErrorMessage(one.error, isSeveral ? `${one.family}: ` : '')]
      : view.details(one, isSeveral),
  )
  const rows = endings.map((one) => rowOf(one, view))
  const results = shown.filter((one): one is Result => !(one instanceof Failure))
  const verdict = isSeveral
    ? [
        ...(view.summary?.(results) ?? []),
        ...renderTable(['FAMILY', 'RESULT', ...view.columns], rows),
      ]
    : results.flatMap((one) => view.verdict(one))
  // Families that share a cluster have the same commands to create it, which must run only once.
  const distinct = distinctBy(details, (lines) => JSON.stringify(lines))
  return paragraphs([...distinct, [...verdict, ...renderQualifications(shown)]])
}

/** Builds a family's notification, which says what its own screen would. Null if it gets none. */
export function noticeOf<Result extends Ending>(
  ending: Result | Failure,
  view: EndingView<Result>,
): NoticeView | null {
  if (ending instanceof Failure) return failureNotice(ending.error)
  const { outcome, error, findings, next } = ending
  if (!OUTCOMES[outcome].notifies) return null
  const screen = renderEndings([ending], { ...view, verdict: view.briefVerdict ?? view.verdict })
  const cause = error ?? findings.find(({ severity }) => severity !== 'note')
  return { outcome, code: cause?.code ?? null, lines: [...screen, ...stepLines(next)] }
}

/** Builds the notification for an error that a run has thrown. */
export function failureNotice(error: unknown): NoticeView {
  const { code, message, remedy } = reportOf(error)
  const wasTakenOver = error instanceof TakenOver
  return { outcome: 'failed', code, lines: [...message.lines, ...stepLines(remedy)], wasTakenOver }
}

/** Tells whether there is more to show than the plan, which the operator has just seen. */
export function wasCarriedOut({ outcome }: Pick<Ending, 'outcome'>): boolean {
  return outcome !== 'declined' && outcome !== 'planned'
}

/** Tells whether a finding stands below the verdict, such as that keys weren't compared. */
export function qualifiesVerdict({ severity, region, code }: Finding): boolean {
  return severity === 'note' && (region === null || code === 'STARTED')
}

function rowOf<Result extends Ending>(ending: Result | Failure, view: EndingView<Result>): Row {
  const tone = ending.error ? 'failed' : 'warning'
  const outcome = paint(exitCodeFor(ending) ? tone : 'ok', ending.outcome.replaceAll('-', ' '))
  const cells =
    ending instanceof Failure
      ? [...view.columns.slice(1).map(() => 'not known'), ending.error.text.headline]
      : view.cells(ending)
  return [ending.family, outcome, ...cells]
}

/** Prints each such finding once. If only some of the families have it, it names those. */
function renderQualifications(endings: readonly Ending[]): Line[] {
  const all = endings.flatMap(({ family, findings }) =>
    findings.filter(qualifiesVerdict).map(({ message }) => ({ family, text: message.headline })),
  )
  return [...groupBy(all, ({ text }) => text)].map(([text, alike]) => {
    const names =
      alike.length < endings.length ? `${formatList(alike.map(({ family }) => family))}: ` : ''
    return marked('warning', names + text)
  })
}
