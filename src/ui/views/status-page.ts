import { formatDay, formatMinute, formatSecond } from '../../common/text.js'
import { VERSION } from '../../common/version.js'
import type { RegionStatus, Status } from '../../regions/status.js'
import type { StatusReport } from '../../regions/status-report.js'
import {
  type Content,
  type Fact,
  factList,
  hintList,
  label,
  markup,
  renderPage,
  section,
  sign,
  table,
} from '../html.js'
import {
  describeDecision,
  nextSteps,
  remarksOn,
  TONES,
  verdictOn,
  verdictOnCluster,
} from './status.js'

const TERMS: readonly Fact[] = [
  [
    'current',
    "The Region's applications get the wanted password, and its running clusters accepted it.",
  ],
  [
    'behind',
    'Its applications get another password, or a running cluster may lack the wanted one.',
  ],
  ['pending', "A change hasn't reached the Region yet, or was undone there."],
  ['changing', "A change has begun in the Region, and hasn't ended."],
  [
    'Verified',
    'A login with this password succeeded at that time, when the cluster had these HSMs.',
  ],
  ['not known', 'The password may have changed, and no login has succeeded since.'],
  ['Source', "This page shows lockstep's state. To log in now, run lockstep check."],
]

/** Renders the auditor's report as one HTML file. */
export function renderStatusPage({ readAt, simulated, families, errors }: StatusReport): string {
  const names = families.map(({ family }) => family).join(', ')
  return renderPage(`${simulated ? 'SIMULATOR ' : ''}${formatDay(readAt)}: passwords of ${names}`, [
    simulated &&
      markup`<p class="simulator">SIMULATOR: this report used a local endpoint instead of AWS.</p>`,
    markup`<p class="over">AWS CloudHSM password report</p>`,
    errors.map(
      ({ message }) =>
        markup`<p>${label('failed', 'Left out:')} ${message.replaceAll('\n', ' ')}</p>`,
    ),
    families.map((status) => familyArticle(status, readAt)),
    section('terms', 'How to read this page', factList(TERMS, 'legend')),
  ])
}

function familyArticle(status: Status, readAt: string): Content {
  const { family, wanted, regions, history } = status
  const next = nextSteps(status)
  const { tone, text } = verdictOn(status)
  const facts = factList([
    ['Family', family],
    ['Users', wanted?.users.join(', ') ?? 'none yet'],
    ['Read', formatMinute(readAt)],
    ['Program', `lockstep ${VERSION}`],
  ])
  const clusters = table(
    ['Region', 'State', 'HSMs', 'Verified', 'Login (UTC)'],
    regions.flatMap((region) => clusterRows(region, status)),
  )
  const decisions = table(
    ['When', 'Password', 'By', 'Reason'],
    history.toReversed().map(describeDecision),
  )
  return markup`<article><header>
<h1>${sign(tone)}<span>${text}</span></h1>
<ul class="remarks">${remarksOn(status).map((remark) => markup`<li>${remark}</li>`)}</ul>
${facts}</header>
${section(`${family}-clusters`, 'Which password each cluster accepted', clusters)}
${next.length > 0 && section(`${family}-next`, 'What to do next', hintList(next))}
${history.length > 0 && section(`${family}-history`, 'Who decided what, and when', decisions)}
</article>\n`
}

function clusterRows({ region, state, clusters }: RegionStatus, status: Status): Content[][] {
  const regionState = label(TONES[state], state)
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
