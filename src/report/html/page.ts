import { groupBy } from '../../common/group-by.js'
import { formatUsers } from '../../common/hsm-user.js'
import { cutShort, formatSecond } from '../../common/text.js'
import { formatWhere } from '../../hsm/target.js'
import type { PasswordState } from '../../rotation/history/state.js'
import { nounOf } from '../../rotation/record/alternate.js'
import type { Incident } from '../incidents.js'
import { describeJournal } from '../journal-text.js'
import { type Fact, knownFacts, type Report, SIMULATOR_NOTICE } from '../report.js'
import { eventsOf, formatClock, type RecordedRun, signingRequestsOf } from '../runs.js'
import { conditionsOf, formatPasswordState, type UserGroup } from '../user-groups.js'
import { adviceList, renderPage, sign } from './frame.js'
import { type Content, factList, limited, type Markup, markup, section, table } from './markup.js'
import { timeline } from './timeline.js'

/** The report of a rotation as one HTML file. */
export const renderHtml = (report: Report): string => {
  const { isSimulator, summary, next, present, runs } = report
  const title = `${isSimulator ? 'SIMULATOR ' : ''}${summary.rotationId}: ${summary.outcome}`
  return renderPage('report', title, [
    header(report),
    passwordsSection(report),
    adviceList([present]),
    next.length > 0 && section('next', 'What to do next', adviceList(next)),
    runs.length > 0 && [incidentsSection(report), runsSection(report)],
    journalSection(report),
  ])
}

const header = ({
  summary,
  status,
  isSimulator,
  warning,
  headline,
  remarks,
  facts,
  locations,
}: Report): Markup =>
  markup`<header>
${isSimulator && markup`<p class="simulator">${SIMULATOR_NOTICE}</p>`}
${warning !== null && markup`<p class="warning">${warning}</p>`}
<p class="over">AWS CloudHSM password ${nounOf(summary)} <code>${summary.rotationId}</code></p>
<h1>${sign(status)}<span>${headline}</span></h1>
<ul class="remarks">${remarks.map((remark) => markup`<li>${remark}</li>`)}</ul>
${factList(facts)}
${factList(locations)}
</header>`

const RUN_VERBS = {
  start: 'started the rotation',
  repair: 'started the repair',
  resume: 'resumed it',
  rollback: 'started the rollback',
} as const

const runsSection = ({ runs, summary }: Report): Markup =>
  section('runs', 'Who did what, and when', [
    runs.map(
      (run, index) => markup`<div class="run">
<h3>${run.owner.user} on ${run.owner.host} ${RUN_VERBS[run.command]} <small>${formatSecond(run.from)} UTC</small></h3>
${factList(changedFacts(run, runs[index - 1]))}
${timeline(run, summary.startedAt)}
${commands(run, summary.startedAt)}
${signatures(run, summary.startedAt)}</div>`,
    ),
    markup`<p class="note">Gray bars are steps. On a cluster, a thick bar changes a password, and a thin one only logs in.
${runs.some(({ command }) => command === 'resume') && `A resumed ${nounOf(summary)} may set the same password again.`}</p>`,
  ])

const factsOf = ({ invocation, record }: RecordedRun): readonly Fact[] =>
  knownFacts({
    'HSM admin': invocation.admins.join(', '),
    'AWS identity': invocation.identities.join(', '),
    Programs: `lockstep ${invocation.version}, ${record.utility}`,
  })

const changedFacts = (run: RecordedRun, previous: RecordedRun | undefined): readonly Fact[] => {
  const known = new Map(previous && factsOf(previous))
  return factsOf(run).filter(([name, value]) => known.get(name) !== value)
}

/** The writes of a run, with one row for those of a kind on a cluster. */
const commands = ({ entries, record }: RecordedRun, startedAt: string): Content => {
  const writes = eventsOf(entries, 'write')
  const alike = groupBy(writes, ({ operation, where }) => `${operation} ${where.clusterId}`)
  const distinct = <T>(values: readonly T[]) => [...new Set(values)]
  const rows = [...alike.values()].map((some) => {
    const [{ at, where }] = some
    const hsmIds = distinct(some.flatMap((write) => write.where.hsmIds))
    return [
      formatClock(at, startedAt),
      markup`<code>${cutShort(distinct(some.map(({ command }) => command)))}</code>`,
      formatUsers(distinct(some.map(({ user }) => user))),
      `${record.utility === 'cmu' ? cutShort(hsmIds) : where.clusterId} (${where.region})`,
    ]
  })
  return rows.length > 0 && table(['First sent (UTC)', "AWS's command", 'User', 'To'], rows)
}

const signatures = (run: RecordedRun, startedAt: string): Markup =>
  limited(signingRequestsOf(run), 'the journal', (requests) => {
    const rows = requests.map(({ at, kind, operation, user, where, signedBy, needed }) => [
      formatClock(at, startedAt),
      `${kind === 'mfa' ? 'MFA' : 'Quorum'}: ${operation} ${user} on ${formatWhere(where)}`,
      `${signedBy.join(', ') || 'no one'} (${needed} needed)`,
    ])
    return rows.length > 0 && table(['Time (UTC)', 'Signing request', 'Signed by'], rows)
  })

const incidentsSection = ({ incidents, summary }: Report): Markup => {
  const time = (at: string) =>
    markup`<time datetime="${at}">${formatClock(at, summary.startedAt)}</time>`
  const item = ({ at, text, resolution }: Incident) =>
    markup`<li>${time(at)}<div><p>${text}</p>
${resolution !== undefined && markup`<p class="resolution">${time(resolution.at)} ${resolution.text}</p>`}</div></li>\n`
  return section(
    'incidents',
    'Pauses and errors',
    incidents.length === 0
      ? markup`<p>The journal shows no pause, no failed login and no failed password change.</p>`
      : limited(
          incidents,
          'the journal',
          (shown) => markup`<ol class="incidents">${shown.map(item)}</ol>`,
        ),
  )
}

const journalSection = ({ evidence }: Report): Markup =>
  section('journal', 'Journal', [
    markup`<p>${describeJournal(evidence)}</p>`,
    evidence.sha256 !== null &&
      markup`<dl class="facts"><div><dt>SHA-256 of line ${evidence.entries.length}</dt><dd><code>${evidence.sha256}</code></dd></div></dl>`,
  ])

/** Each state has its own shape, so that color isn't needed to tell them apart. */
const SHAPES: Readonly<Record<PasswordState, Markup>> = {
  new: markup`<circle cx="8" cy="8" r="7" class="fill"/><path d="M4.6 8.3l2.3 2.3 4.6-4.9" class="cut"/>`,
  old: markup`<circle cx="8" cy="8" r="6" class="line"/>`,
  unchanged: markup`<circle cx="8" cy="8" r="6" class="line" stroke-dasharray="1 3.7"/>`,
  missing: markup`<path d="M3.5 3.5l9 9m0-9l-9 9" class="line"/>`,
  unknown: markup`<path d="M5 5.6a3 3 0 113.9 2.9c-.6.2-.9.6-.9 1.2v.6M8 13v.6" class="line"/>`,
}

const MEANINGS: Readonly<Record<PasswordState, string>> = {
  new: 'A login with this password succeeded after the last change.',
  old: 'A login with this password succeeded, and lockstep changed nothing after it.',
  unchanged: "lockstep didn't change the password, and didn't verify it.",
  missing: "The user didn't exist on these HSMs.",
  unknown: 'The password may have changed. This journal shows no successful login since then.',
}

const passwordsSection = ({ userGroups, summary }: Report): Markup => {
  const legend = new Map(
    userGroups
      .flatMap(({ rows }) => rows)
      .map(({ state }) => [formatPasswordState(state, summary.repair), MEANINGS[state]]),
  )
  return section('passwords', 'Which password each HSM had', [
    limited(userGroups, 'the JSON report', (shown) =>
      shown.map((group) => groupTable(group, summary)),
    ),
    factList([...legend], 'legend'),
  ])
}

const groupTable = ({ users, rows }: UserGroup, { repair }: Report['summary']): Markup => {
  const cells = rows.map((row) => [
    markup`<b>${row.region}</b> <code>${row.clusterId}</code>`,
    row.hsmIds.map((hsmId) => markup`<code>${hsmId}</code> `),
    [
      markup`<b class="${row.state}"><svg class="shape" viewBox="0 0 16 16" aria-hidden="true">${SHAPES[row.state]}</svg>${formatPasswordState(row.state, repair)}</b>`,
      conditionsOf(row).map((condition) => markup`<b class="condition">${condition}</b>`),
    ],
    row.verifiedAt !== null &&
      markup`${row.isFromEnding && markup`<small>by</small> `}${formatSecond(row.verifiedAt)}`,
  ])
  return markup`<div class="passwords"><h3>${formatUsers(users)}</h3>
${table(['Cluster', 'HSMs', 'State', 'Last login (UTC)'], cells)}
${users.length > 2 && markup`<p class="note">${users.join(', ')}</p>`}</div>`
}
