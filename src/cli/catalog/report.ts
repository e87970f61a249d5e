import { extname } from 'node:path'
import type { ReportProblem } from '../../common/problems/report.js'
import { type Rows, refused, usage } from './row.js'

const withExtension = (path: string, extension: string): string =>
  `${path.slice(0, path.length - extname(path).length)}${extension}`

export const REPORT_ROWS: Rows<ReportProblem> = {
  FORMAT_MISSING: usage("The name of the file of `--out` doesn't tell its format", {
    report: ({ path }) => [
      `can't tell the format from the name "${path}"`,
      'Use the extension .html, .md, .json or .tar.',
      {
        text: 'For a PDF, write the HTML report and print it from a browser',
        flags: { out: withExtension(path, '.html') },
      },
    ],
    plan: ({ path }) => [
      `a plan is JSON, and "${path}" doesn't end in .json`,
      { text: 'For rotate start --plan', flags: { out: withExtension(path, '.json') } },
    ],
  }),
  NO_JOURNAL: refused(
    "A bundle needs the rotation's journal, and this host has none",
    ({ rotationId }) => [
      `this host has no readable journal of ${rotationId}`,
      'Write the bundle on a host that ran the rotation.',
    ],
  ),
}
