import type { FamilyCheck } from '../../check/check-family.js'
import { type Finding, type Readiness, readinessOf } from '../../check/findings.js'
import { formatDay, formatMinute } from '../../common/text.js'
import { VERSION } from '../../common/version.js'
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
  type CheckReport,
  cellsOf,
  describePassword,
  groupFindings,
  headlineOf,
  READINESS,
  reasonOf,
  SEVERITIES,
  verdictOnRegion,
  workingRegions,
  worstLast,
} from './check.js'
import type { Verdict } from './status.js'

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
  ['Keys', 'How many private and secret keys the users saw.'],
]

/** Renders a check as one HTML file. For several families, it begins with an overview. */
export function renderCheckPage({ checkedAt, families }: CheckReport): string {
  const sorted = worstLast(families).reverse()
  const simulated = families.some((family) => family.simulated)
  const names = families.map(({ family }) => family).join(', ')
  return renderPage(
    `${simulated ? 'SIMULATOR ' : ''}${formatDay(checkedAt)}: readiness of ${names}`,
    [
      simulated &&
        markup`<p class="simulator">SIMULATOR: this check used a local endpoint instead of AWS.</p>`,
      markup`<p class="over">AWS CloudHSM readiness check</p>`,
      families.length > 1 && overviewArticle(sorted),
      sorted.map((family) => familyArticle(family, checkedAt)),
      section('terms', 'How to read this page', factList(TERMS, 'legend')),
    ],
  )
}

function overviewArticle(families: readonly FamilyCheck[]): Content {
  const ready = families.filter(({ state }) => state === 'ready')
  const worst = readinessOf(families.flatMap(({ findings }) => findings))
  const rows = families.map((check) => [
    markup`<a href="#family-${check.family}"><b>${check.family}</b></a>`,
    stateLabel(READINESS[check.state]),
    workingRegions(check),
    reasonOf(check),
  ])
  return markup`<article>${heading(worst, `${ready.length} of ${families.length} families ready`)}
${section('families', 'Families', table(['Family', 'State', 'Works in', 'Why'], rows))}</article>\n`
}

function familyArticle(check: FamilyCheck, checkedAt: string): Content {
  const { family, state, users, password, regions, findings, notChecked } = check
  const facts = factList([
    ['Checked', formatMinute(checkedAt)],
    ['Users', users.join(', ') || 'not known'],
    ['Password', password === null ? 'age not known' : describePassword(password)],
    ['Program', `lockstep ${VERSION}`],
  ])
  const rows = regions.map((region) => [
    markup`<b>${region.region}</b>${region.clusters.map((id) => markup`<code>${id}</code>`)}`,
    stateLabel(verdictOnRegion(region)),
    ...cellsOf(region),
  ])
  const head = ['Region', 'State', 'HSMs', 'Login', 'Keys', 'Newest backup']
  const working = workingRegions(check)
  const remark =
    working === '' ? 'No Region was seen to work.' : `Every login succeeded in ${working}.`
  return markup`<article id="family-${family}"><header>${heading(state, headlineOf(check))}
<p class="remarks">${remark}</p>
${facts}</header>
${rows.length > 0 && section(`${family}-regions`, 'Regions', table(head, rows))}
${section(`${family}-findings`, 'Findings', findingList(findings))}
${notChecked.length > 0 && markup`<p class="note">Not checked: ${notChecked.join(', ')}</p>`}
</article>\n`
}

function findingList(findings: readonly Finding[]): Content {
  if (findings.length === 0) return markup`<p>None in what was checked.</p>`
  const items = groupFindings(findings).map(({ severity, code, headlines, details, next }) => {
    const paragraphs = [
      headlines.map((line) => markup`<p><b>${line}</b></p>`),
      details.map((line) => markup`<p>${line}</p>`),
      hintList(next),
      markup`<p class="note">${code}</p>`,
    ]
    return markup`<li><div>${label(SEVERITIES[severity], severity)}</div>\n<div>${paragraphs}</div></li>\n`
  })
  return markup`<ul class="findings">${items}</ul>`
}

function heading(state: Readiness, text: string): Content {
  return markup`<h1>${sign(READINESS[state].tone)}<span>${text}</span></h1>`
}

function stateLabel({ tone, text }: Verdict): Content {
  return label(tone, text)
}
