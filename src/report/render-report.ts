import { readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { LockstepError } from '../common/errors.js'
import { formatJson } from '../common/printable.js'
import { sha256Of } from '../common/sha256.js'
import { journalPath } from '../rotation/journal/journal-directory.js'
import { renderHtml } from './html/page.js'
import { renderMarkdown } from './markdown.js'
import type { Report } from './report.js'
import { eventsOf } from './runs.js'

type ReportFormat = 'html' | 'markdown' | 'json' | 'bundle'

const EXTENSIONS: Readonly<Record<string, ReportFormat>> = {
  '.html': 'html',
  '.htm': 'html',
  '.md': 'markdown',
  '.json': 'json',
  '.tar': 'bundle',
}

/**
 * The format that `format` names, or else the extension of `out`.
 * @param out undefined for stdout
 * @throws {LockstepError} `FORMAT_MISSING`
 */
export const formatOf = (
  format: ReportFormat | undefined,
  out: string | undefined,
): ReportFormat => {
  if (format !== undefined) return format
  if (out === undefined) return 'markdown'
  const implied = EXTENSIONS[extname(out).toLowerCase()]
  if (implied !== undefined) return implied
  throw new LockstepError({ code: 'FORMAT_MISSING', reason: 'report', path: out })
}

/**
 * @param document the JSON of every rotation command
 * @throws {LockstepError} `NO_JOURNAL` for a bundle
 */
export const renderReport = async (
  report: Report,
  document: object,
  format: ReportFormat,
): Promise<string | Buffer> => {
  if (format === 'bundle') return renderBundle(report, document)
  if (format === 'json') return formatJson(document)
  return format === 'html' ? renderHtml(report) : renderMarkdown(report)
}

const renderBundle = async (report: Report, document: object): Promise<Buffer> => {
  const { runs, evidence } = report
  const { rotationId, startedAt } = report.summary
  if (evidence.lines === 0) {
    throw new LockstepError({ code: 'NO_JOURNAL', rotationId })
  }
  // Only the run that started the rotation has a plan.
  const plan = runs.flatMap(({ entries }) => eventsOf(entries, 'plan')).at(-1)?.plan
  const files = {
    'journal.jsonl': firstLines(await readFile(journalPath(rotationId)), evidence.lines),
    ...(plan !== undefined && { 'plan.json': formatJson(plan) }),
    'report.html': renderHtml(report),
    'report.json': formatJson(document),
  }
  return bundleOf(rotationId, files, runs.at(-1)?.until ?? startedAt)
}

/** A running rotation may have added lines since the report read the journal. */
const firstLines = (file: Buffer, count: number): Buffer => {
  let end = 0
  for (let line = 0; line < count; line++) end = file.indexOf('\n', end) + 1
  return file.subarray(0, end)
}

const BLOCK = 512

/**
 * A tar archive of one folder, with these files and their `SHA256SUMS`. The same files always give
 * the same bytes.
 * @param folder with a slash and a file name, at most 100 bytes
 * @param modifiedAt UTC, ISO 8601
 */
const bundleOf = (
  folder: string,
  files: Readonly<Record<string, string | Buffer>>,
  modifiedAt: string,
): Buffer => {
  const sums = Object.entries(files).map(([name, content]) => `${sha256Of(content)}  ${name}\n`)
  const members = Object.entries({ SHA256SUMS: sums.join(''), ...files }).flatMap(
    ([name, content]) => {
      const bytes = Buffer.from(content)
      const padding = Buffer.alloc((BLOCK - (bytes.length % BLOCK)) % BLOCK)
      return [headerOf(`${folder}/${name}`, bytes.length, modifiedAt), bytes, padding]
    },
  )
  return Buffer.concat([...members, Buffer.alloc(2 * BLOCK)])
}

/** Source of the offsets: POSIX, `pax`, "ustar Interchange Format". */
const headerOf = (path: string, size: number, modifiedAt: string): Buffer => {
  const header = Buffer.alloc(BLOCK)
  const octal = (value: number, offset: number, digits: number) =>
    header.write(value.toString(8).padStart(digits, '0'), offset)
  header.write(path, 0)
  octal(0o644, 100, 7)
  // Owner and group.
  octal(0, 108, 7)
  octal(0, 116, 7)
  octal(size, 124, 11)
  octal(Math.floor(Date.parse(modifiedAt) / 1000), 136, 11)
  // The checksum counts its own field as spaces. The type flag of a regular file follows.
  header.write('        0', 148)
  header.write('ustar\x0000', 257)
  const checksum = header.reduce((sum, byte) => sum + byte, 0)
  octal(checksum, 148, 7)
  return header
}
