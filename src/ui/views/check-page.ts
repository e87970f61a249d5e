import { readinessOf } from '../../advice/findings.js'
import { stepLines } from '../../advice/step.js'
import type { FamilyCheck } from '../../check/check-family.js'
import type { RepeatedFlags } from '../../common/repeated-flags.js'
import { formatMinute } from '../../common/text.js'
import {
  type Content,
  type Fact,
  factList,
  heading,
  label,
  legend,
  markup,
  prose,
  renderReport,
  section,
  table,
  verdictLabel,
} from '../html.js'
import {
  type CheckReport,
  cellsOf,
  describePassword,
  groupFindings,
  headlineOf,
  listWorkingRegions,
  READINESS,
  reasonOf,
  SEVERITIES,
  type ShownFinding,
  verdictOnRegion,
  withOwnRemedies,
  worstLast,
} from './check.js'
import { historyRows } from './history.js'

const TERMS: readonly Fact[] = [
  [
    'ready',
    'At the time of the check, nothing that it looked at would fail if the other Regions were lost.',
  ],
  ['not ready', 'At least one finding is an error. The Region may still have worked.'],
  ['unknown', "Nothing wrong was seen, but something couldn't be checked, or was skipped."],
  [
    'cold',
    'A standby without HSMs. No login was possible, and it has to be started from its backup.',
  ],
  [
    'Login',
    "A login on each of the Region's clusters, with the password that its applications get.",
  ],
  ['Keys', 'How many keys the users had. A key pair counts as two.'],
  ['done', 'Every Region has got the password, or the family has failed back.'],
  ['replaced', 'A later change or failover came before this one was done.'],
]

/** Renders a check as one HTML file. For several families, it begins with an overview. */
export function renderCheckPage(
  { checkedAt, families }: CheckReport,
  repeated: RepeatedFlags,
): string {
  const sorted = worstLast(families).reverse()
  const simulated = families.some((family) => family.simulated)
  const names = families.map(({ family }) => family).join(', ')
  return renderReport({ kind: 'readiness check', names, at: checkedAt, simulated }, [
    families.length > 1 && overviewArticle(sorted),
    sorted.map((family) => familyArticle(family, checkedAt, repeated)),
    legend(TERMS),
  ])
}

function overviewArticle(families: readonly FamilyCheck[]): Content {
  const ready = families.filter(({ state }) => state === 'ready')
  const worst = readinessOf(families.flatMap(({ findings }) => findings))
  const rows = families.map((check) => [
    markup`<a href="#family-${check.family}"><b>${check.family}</b></a>`,
    verdictLabel(READINESS[check.state]),
    listWorkingRegions(check),
    reasonOf(check),
  ])
  return markup`<article>${heading(READINESS[worst].tone, `${ready.length} of ${families.length} families ready`)}
${section('families', 'Families', table(['Family', 'State', 'Works in', 'Why'], rows))}</article>\n`
}

function familyArticle(check: FamilyCheck, checkedAt: string, repeated: RepeatedFlags): Content {
  const { family, state, users, password, regions, findings, next, notChecked, history } = check
  const facts = factList([
    ['Checked', formatMinute(checkedAt)],
    ['Users', users.join(', ') || 'not known'],
    ['Password dates from', password === null ? 'not known' : describePassword(password)],
  ])
  const rows = regions.map((region) => [
    markup`<b>${region.region}</b>${region.clusters.map((id) => markup`<code>${id}</code>`)}`,
    verdictLabel(verdictOnRegion(region, check)),
    ...cellsOf(region),
  ])
  const head = ['Region', 'State', 'HSMs', 'Login', 'Keys', 'Newest backup']
  const decisions = table(
    ['When (UTC)', 'What', 'Result', 'By', 'Reason'],
    historyRows(history, true),
  )
  const working = listWorkingRegions(check)
  const summary =
    working === '' ? 'No Region was seen to work.' : `Every login succeeded in ${working}.`
  return markup`<article id="family-${family}"><header>${heading(READINESS[state].tone, headlineOf(check))}
<p class="summary">${summary}</p>
${facts}</header>
${rows.length > 0 && section(`${family}-regions`, 'Regions', table(head, rows))}
${section(`${family}-findings`, 'Findings', findingList(withOwnRemedies(findings, next, true), repeated))}
${next !== null && section(`${family}-next`, 'What to do next', prose(stepLines(next), repeated))}
${history.length > 0 && section(`${family}-history`, 'Who decided what, and when', decisions)}
${notChecked.length > 0 && markup`<p class="note">Not checked: ${notChecked.join(', ')}</p>`}
</article>\n`
}

/** Lists findings with what to do about them. */
function findingList(findings: readonly ShownFinding[], repeated: RepeatedFlags): Content {
  if (findings.length === 0) return markup`<p>The check found nothing wrong.</p>`
  const items = groupFindings(findings).map(({ severity, code, headlines, message, remedy }) => {
    const paragraphs = [
      headlines.map((line) => markup`<p><b>${line}</b></p>`),
      prose([...message.details, ...stepLines(remedy)], repeated),
      markup`<p class="note">${code}</p>`,
    ]
    return markup`<li><div>${label(SEVERITIES[severity], severity)}</div>\n<div>${paragraphs}</div></li>\n`
  })
  return markup`<ul class="findings">${items}</ul>`
}
