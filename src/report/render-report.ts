import { readFile } from 'node:fs/promises'
import { refusal } from '../common/errors.js'
import { jsonPieces } from '../host/terminal/json-pieces.js'
import { journalPath } from '../rotation/journal/journal-directory.js'
import { bundleOf } from './bundle.js'
import type { ReportFormat } from './formats.js'
import { renderHtml } from './html/page.js'
import { renderMarkdown } from './markdown.js'
import type { Report } from './report.js'
import { eventsOf } from './runs.js'

/**
 * @param document the JSON of every rotation command
 * @throws {OperatorError} `NO_JOURNAL` for a bundle
 */
export const renderReport = async (
  report: Report,
  document: object,
  format: ReportFormat,
): Promise<string | Buffer> => {
  if (format === 'bundle') return renderBundle(report, document)
  if (format === 'json') return renderJson(document)
  return format === 'html' ? renderHtml(report) : renderMarkdown(report)
}

const renderJson = (document: object): string => [...jsonPieces(document)].join('')

const renderBundle = async (report: Report, document: object): Promise<Buffer> => {
  const { runs, checkpoint } = report
  const { rotationId } = report.summary
  const lastRun = runs.at(-1)
  if (lastRun === undefined || checkpoint === null) {
    throw refusal('NO_JOURNAL', `this machine has no journal of ${rotationId}`, [
      'Write the bundle on a machine that ran the rotation.',
    ])
  }
  // Only the run that started the rotation has a plan.
  const plan = runs.flatMap(({ entries }) => eventsOf(entries, 'plan')).at(-1)?.plan
  const files = {
    'journal.jsonl': firstLines(await readFile(journalPath(rotationId)), checkpoint.entries),
    ...(plan !== undefined && { 'plan.json': renderJson(plan) }),
    'report.html': renderHtml(report),
    'report.json': renderJson(document),
  }
  return bundleOf(rotationId, files, lastRun.until)
}

/** A running rotation may have added lines since the report read the journal. */
const firstLines = (file: Buffer, count: number): Buffer => {
  let end = 0
  for (let line = 0; line < count; line++) end = file.indexOf('\n', end) + 1
  return file.subarray(0, end)
}
