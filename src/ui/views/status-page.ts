import { formatMinute, formatSecond } from '../../common/text.js'
import type { StatusReport } from '../../regions/read-status.js'
import type { RegionStatus, Status } from '../../regions/status.js'
import {
  type Content,
  type Fact,
  factList,
  heading,
  hintList,
  label,
  legend,
  markup,
  renderReport,
  section,
  table,
} from '../html.js'
import { errorsOf, historyRows, remarksOn, STATES, verdictOn, verdictOnCluster } from './status.js'

const TERMS: readonly Fact[] = [
  [
    'up to date',
    "The Region's applications get the password that was last chosen, and its running clusters accepted it.",
  ],
  [
    'behind',
    'The Region has missed a change. Its applications or clusters may have another password.',
  ],
  ['pending', "A change hasn't reached the Region yet, or was undone there."],
  ['changing', "A change has begun in the Region, and hasn't ended."],
  [
    'Last accepted',
    'A login with this password succeeded at that time, when the cluster had these HSMs.',
  ],
  [
    'finished',
    'The last change has ended in every Region. Of earlier ones, lockstep keeps only the decision.',
  ],
  ['not known', 'The password may have changed, and no login has succeeded since.'],
  [
    'Source',
    'This page shows what lockstep has recorded. To test the logins now, run lockstep check.',
  ],
]

/** Renders the status of the families as one HTML file for auditors. */
export function renderStatusPage({ readAt, simulated, families, errors }: StatusReport): string {
  const names = families.map(({ family }) => family).join(', ')
  return renderReport({ kind: 'password report', names, at: readAt, simulated }, [
    errors.map(
      ({ text }) => markup`<p>${label('failed', 'Left out:')} ${text.lines.join(' ')}</p>`,
    ),
    families.map((status) => familyArticle(status, readAt)),
    legend(TERMS),
  ])
}

function familyArticle(status: Status, readAt: string): Content {
  const { family, wanted, regions, history, next } = status
  const remarks = [...errorsOf(status).flatMap(({ lines }) => lines), ...remarksOn(status)]
  const { tone, text } = verdictOn(status)
  const facts = factList([
    ['Family', family],
    ['Users', wanted?.users.join(', ') ?? 'none yet'],
    ['Read', formatMinute(readAt)],
  ])
  const clusters = table(
    ['Region', 'State', 'HSMs', 'Last accepted', 'Login (UTC)'],
    regions.flatMap((region) => clusterRows(region, status)),
  )
  const decisions = table(['When', 'What', 'By', 'Reason'], historyRows(status).toReversed())
  return markup`<article><header>
${heading(tone, text)}
<ul class="remarks">${remarks.map((remark) => markup`<li>${String(remark)}</li>`)}</ul>
${facts}</header>
${section(`${family}-clusters`, 'Which password each cluster accepted', clusters)}
${next.length > 0 && section(`${family}-next`, 'What to do next', hintList(next))}
${history.length > 0 && section(`${family}-history`, 'Who decided what, and when', decisions)}
</article>\n`
}

function clusterRows({ region, state, clusters }: RegionStatus, status: Status): Content[][] {
  const regionState = label(STATES[state].tone, STATES[state].text)
  if (clusters.length === 0) return [[markup`<b>${region}</b>`, regionState, '', '', '']]
  return clusters.map((cluster) => {
    const { clusterId, hsms, verified } = cluster
    const { tone, text } = verdictOnCluster(cluster, status)
    return [
      markup`<b>${region}</b><code>${clusterId}</code>`,
      regionState,
      (verified?.hsms ?? hsms).map((hsmId) => markup`<code>${hsmId}</code>`),
      label(hsms.length === 0 ? 'cold' : tone, text),
      verified !== null && markup`<time>${formatSecond(verified.at)}</time>`,
    ]
  })
}
