import { extname } from 'node:path'
import { usageError } from '../common/errors.js'

export type ReportFormat = 'html' | 'markdown' | 'json' | 'bundle'

const EXTENSIONS: Readonly<Record<string, ReportFormat>> = {
  '.html': 'html',
  '.htm': 'html',
  '.md': 'markdown',
  '.json': 'json',
  '.tar': 'bundle',
}

/**
 * The format that `--format` names, or else the extension of `--out`.
 * @param out undefined for stdout
 * @throws {OperatorError} `FORMAT_MISSING` (exit 2)
 */
export const formatOf = (format: ReportFormat | undefined, out: string | undefined): ReportFormat => {
  if (format !== undefined) return format
  if (out === undefined) return 'markdown'
  const implied = EXTENSIONS[extname(out).toLowerCase()]
  if (implied !== undefined) return implied
  const page = `${out.slice(0, out.length - extname(out).length)}.html`
  throw usageError('FORMAT_MISSING', `can't tell the format from the name "${out}"`, [
    'Use the extension .html, .md, .json or .tar.',
    { text: 'For a PDF, write the HTML report and print it from a browser', flags: { out: page } },
  ])
}
