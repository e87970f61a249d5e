import type { Report } from '../../domain/evidence/report/report.js'
import { ReportDraft } from '../../domain/evidence/report/report-draft.js'
import type { RotationId } from '../../domain/ids.js'
import type { JournalShelf } from '../../domain/rotation/journal.js'

/**
 * The report of a rotation, from its journal alone. Whoever works on it meanwhile is not waited for: the report is that of the lines
 * that were there when it was begun.
 * @throws {OperatorError} as `JournalShelf.follow`
 */
export const readReport = async (
  shelf: Pick<JournalShelf, 'follow' | 'head'>,
  rotationId: RotationId,
): Promise<Report> => {
  const head = await shelf.head(rotationId)
  const drafts: ReportDraft[] = []
  const { torn } = await shelf.follow(rotationId, (entry) => {
    if (head !== null && entry.seq > head.lines) return
    if (drafts[0] === undefined) drafts.push(new ReportDraft(entry))
    else drafts[0].take(entry)
  })
  const [draft] = drafts
  if (draft === undefined) throw new Error('a journal begins with the facts of its rotation')
  return draft.end({
    sha256: head?.sha256 ?? null,
    isTorn: torn && head === null,
  })
}
