import { formatUsers } from '../common/hsm-user.js'
import { cutShort, formatSecond } from '../common/text.js'
import { describeJournal } from './journal-text.js'
import { code, codeBlock, table, text } from './markdown-text.js'
import { type Report, SIMULATOR_NOTICE } from './report.js'
import { formatClock } from './runs.js'
import { conditionsOf, formatPasswordState, type GroupRow } from './user-groups.js'

/** The length of a list that still fits in a ticket. */
const MAX_ITEMS = 20

const SIGNS = { good: '✅', 'rolled-back': '↩️', issues: '⚠️', open: '⏸️' } as const

/** For a ticket or a chat, in GitHub's Markdown. */
export const renderMarkdown = (report: Report): string => {
  const { summary, warning, evidence } = report
  const clock = (at: string) => formatClock(at, summary.startedAt)
  const rows = report.userGroups.flatMap((group) =>
    group.rows.map((row) => [
      formatUsers(group.users),
      `${row.region} ${row.clusterId}`,
      cutShort(row.hsmIds),
      [formatPasswordState(row.state, summary.repair), ...conditionsOf(row)].join(', '),
      formatVerified(row),
    ]),
  )
  const incidents = report.incidents.map(({ at, text: what, resolution }) => {
    return `${clock(at)} ${what}${resolution === undefined ? '' : ` → ${clock(resolution.at)} ${resolution.text}`}`
  })
  const paragraphs = [
    report.isSimulator ? `**${SIMULATOR_NOTICE}**` : '',
    warning === null ? '' : `**${text(warning)}**`,
    `**${SIGNS[report.status]} ${text(report.headline)}**`,
    list(report.remarks),
    table(['Users', 'Cluster', 'HSMs', 'State', 'Verified (UTC)'], rows.slice(0, MAX_ITEMS)),
    omitted(rows),
    ...[...report.next, report.present].flatMap((step) =>
      step.command === null
        ? text(step.text)
        : [`${text(step.text)}:`, codeBlock([step.command], 'sh')],
    ),
    `${summary.repair ? 'Repair' : 'Rotation'} ${code(summary.rotationId)}:`,
    list([...report.facts, ...report.locations].map(([name, value]) => `${name}: ${value}`)),
    incidents.length === 0 ? '' : `Pauses and errors (UTC):\n\n${list(incidents)}`,
    describeJournal(evidence),
    evidence.sha256 === null
      ? ''
      : `SHA-256 of line ${evidence.entries.length}: ${code(evidence.sha256)}`,
  ]
  return `${paragraphs.filter((paragraph) => paragraph !== '').join('\n\n')}\n`
}

const formatVerified = ({ verifiedAt, isFromEnding }: GroupRow): string => {
  if (verifiedAt === null) return ''
  return isFromEnding ? `by ${formatSecond(verifiedAt)}` : formatSecond(verifiedAt)
}

const list = (items: readonly string[]): string =>
  [...items.slice(0, MAX_ITEMS).map(text), omitted(items)]
    .filter((item) => item !== '')
    .map((item) => `- ${item}`)
    .join('\n')

const omitted = ({ length }: readonly unknown[]): string =>
  length > MAX_ITEMS ? `${length - MAX_ITEMS} more aren't shown. See the HTML report.` : ''
