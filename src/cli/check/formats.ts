import { hostname } from 'node:os'
import { extname } from 'node:path'
import { formatJson } from '../../common/printable.js'
import { hideCommand } from '../../common/text.js'
import { VERSION } from '../../common/version.js'
import { operatorName } from '../../host/system-user.js'
import { stepForOthers } from '../advice/for-others.js'
import type { CommandLine } from '../command-line.js'
import { formatFor } from '../terminal/wrap.js'
import type { CheckDocument, CheckedFamily } from './document.js'
import { renderCheckPage } from './html.js'
import { renderEmf, renderPrometheus } from './metrics.js'
import { renderCheck } from './table.js'

/** The values of `--format`. */
export const FORMATS = ['table', 'json', 'html', 'prometheus', 'emf'] as const

/** One of those values. */
export type Format = (typeof FORMATS)[number]

const EXTENSIONS: Readonly<Record<string, Format>> = {
  '.json': 'json',
  '.html': 'html',
  '.htm': 'html',
  '.prom': 'prometheus',
}

/** The format of a file that `--format` doesn't name. */
export const formatOfFile = (path: string): Format =>
  EXTENSIONS[extname(path).toLowerCase()] ?? 'table'

/** What the formats need besides the document. */
interface Circumstances {
  readonly line: CommandLine
  readonly verbose: boolean
  /** Whether any family's settings lead to the simulator. */
  readonly isSimulator: boolean
}

/** Others read these formats, and a `command:` value that the operator typed may contain a token. */
const familyForOthers = (family: CheckedFamily): CheckedFamily => ({
  ...family,
  why: family.why && hideCommand(family.why),
  findings: family.findings.map((finding) => ({
    ...finding,
    message: hideCommand(finding.message),
    next: finding.next.map(stepForOthers),
  })),
})

/** The whole content of a file in this format. */
export const renderAs = (format: Format, checked: CheckDocument, how: Circumstances): string => {
  const document = { ...checked, families: checked.families.map(familyForOthers) }
  switch (format) {
    case 'table':
      // A stream that is no terminal has no colors, and no width.
      return `${formatFor({}, renderCheck(document, how))}\n`
    case 'json':
      return formatJson(document)
    case 'html': {
      const origin = { user: operatorName(), host: hostname(), version: VERSION }
      return renderCheckPage(document, { ...origin, isSimulator: how.isSimulator })
    }
    case 'prometheus':
    case 'emf':
      return renderMetrics(format, document)
  }
}

type MetricsFormat = 'prometheus' | 'emf'

/** Whether a format feeds alarms. */
export const isMetrics = (format: Format): format is MetricsFormat =>
  format === 'prometheus' || format === 'emf'

/** The whole content of a file in one of those formats. */
export const renderMetrics = (format: MetricsFormat, document: CheckDocument): string =>
  `${format === 'emf' ? renderEmf(document) : renderPrometheus(document)}\n`
