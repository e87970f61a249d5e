import type { Readiness, RegionCheck, RegionState } from '../../check/result.js'
import { counted, formatDay, formatList, formatSecond } from '../../common/text.js'
import { adviceList, renderPage, type Sign, sign } from '../../report/html/frame.js'
import { type Content, factList, type Markup, markup, section } from '../../report/html/markup.js'
import { type Fact, knownFacts } from '../../report/report.js'
import { describeAge } from './age.js'
import { describeCold, isAllCold } from './cold.js'
import {
  type CheckDocument,
  type CheckedFamily,
  isReadyWithoutLogin,
  type WordedFinding,
  withWarnings,
} from './document.js'

/** Who made a check, and with what. */
export interface CheckOrigin {
  readonly user: string
  readonly host: string
  /** The version of lockstep. */
  readonly version: string
  /** Whether any family's settings lead to the simulator. */
  readonly isSimulator: boolean
}

/** A check as one HTML file. For several families, it begins with an overview. */
export const renderCheckPage = (document: CheckDocument, origin: CheckOrigin): string => {
  const families = document.families.toSorted(worstFirst)
  const only = families.length === 1 ? families[0] : undefined
  const verdict = only === undefined ? verdictOnFleet(families) : verdictOnFamily(only)
  const checkedAt = `${formatSecond(document.checkedAt)} UTC`
  const facts: readonly Fact[] = [
    ['Checked', checkedAt],
    ...(only === undefined ? [] : factsOf(only)),
    ['Checked by', `${origin.user} on ${origin.host}`],
    ['Program', `lockstep ${origin.version}`],
  ]
  const header = markup`<header>
${origin.isSimulator && markup`<p class="simulator">SIMULATOR: this check used a local endpoint instead of AWS.</p>`}
<p class="over">AWS CloudHSM readiness check</p>
<h1>${sign(STATES[verdict.state].sign)}<span>${verdict.headline}</span></h1>
<p class="remarks">${verdict.remark}</p>
${factList(facts)}
</header>\n`
  const simulator = origin.isSimulator ? 'SIMULATOR ' : ''
  return renderPage('check', `${simulator}${formatDay(document.checkedAt)}: ${verdict.headline}`, [
    header,
    only === undefined ? fleetSections(families) : familySections(only),
    section('terms', 'How to read this page', factList(TERMS, 'legend')),
  ])
}

/** A word with the sign that stands before it. */
interface Label {
  readonly sign: Sign
  readonly text: string
}

const label = ({ sign: name, text }: Label): Markup =>
  markup`<b class="${name}">${sign(name)}${text}</b>`

const STATES: Readonly<Record<RegionState, Label>> = {
  'not-ready': { sign: 'bad', text: 'not ready' },
  unknown: { sign: 'unsure', text: 'unknown' },
  ready: { sign: 'good', text: 'ready' },
  cold: { sign: 'cold', text: 'cold' },
  lost: { sign: 'bad', text: 'lost' },
}

const WORST_FIRST: readonly Readiness[] = ['not-ready', 'unknown', 'ready']

const worstFirst = (first: CheckedFamily, second: CheckedFamily): number =>
  WORST_FIRST.indexOf(first.state) - WORST_FIRST.indexOf(second.state)

const TERMS: readonly Fact[] = [
  ['ready', 'Nothing was wrong at the time of the check, in all that it looked at.'],
  ['not ready', 'At least one finding is an error.'],
  ['unknown', "Nothing wrong was seen, but something that was asked for couldn't be checked."],
  ['cold', 'A standby without HSMs, as intended. Applications can use it only once it is started.'],
  ['lost', "The family has failed over without this Region, so it wasn't checked."],
  ['Login', "A login on the Region's clusters, with the password that its applications get."],
  ['behind', 'The store says that a cluster missed a change of the password. No login was tried.'],
  ['Users', 'Whether the HSMs have the same users, and none is locked.'],
  ['Keys', 'Whether the user sees the same private and secret keys in each cluster.'],
  ['Secret', "The Region's copy of the secret in AWS Secrets Manager."],
]

// The verdict

interface Verdict {
  readonly state: Readiness
  readonly headline: string
  readonly remark: string
}

const nameOf = ({ family }: CheckedFamily): string => family ?? 'The family'

const verdictOnFamily = (family: CheckedFamily): Verdict => {
  const { state, why } = family
  const regions = family.regions.filter((region) => region.state !== 'cold')
  const name = nameOf(family)
  const remark = state === 'ready' || why === null ? describeLogins(family.regions) : `Why: ${why}`
  if (state === 'unknown') return { state, headline: `${name} couldn't be fully checked.`, remark }
  if (state === 'ready') {
    const where = counted(regions.length, 'Region')
    return { state, headline: `${name} was ready in ${where}${withWarnings(family)}.`, remark }
  }
  const failing = regions.filter((region) => region.state === state).map(({ region }) => region)
  const where = failing.length === 0 ? '' : ` in ${formatList(failing)}`
  return { state, headline: `${name} wasn't ready${where}.`, remark }
}

/** A family can be ready without a login, and then a reader must not assume one. */
const describeLogins = (regions: readonly RegionCheck[]): string => {
  const running = regions.filter((region) => !isAllCold(region))
  const untried = running.filter(({ login }) => login !== 'accepted').map(({ region }) => region)
  const each = running.length < regions.length ? "Each Region that isn't cold" : 'Each Region'
  if (untried.length === 0) return `${each} accepted a login with the current password.`
  return `No login was tried in ${formatList(untried, 'or')}.`
}

const verdictOnFleet = (families: readonly CheckedFamily[]): Verdict => {
  const count = (state: Readiness) => families.filter((family) => family.state === state).length
  const state = families[0]?.state ?? 'unknown'
  const share = `${count(state)} of ${families.length} families`
  const headlines = {
    'not-ready': `${share} ${count(state) === 1 ? "wasn't" : "weren't"} ready.`,
    unknown: `${share} couldn't be fully checked.`,
    ready: `All ${families.length} families were ready.`,
  }
  const counts = WORST_FIRST.map((each) => `${count(each)} ${STATES[each].text}`).join(', ')
  const untried = families.filter(isReadyWithoutLogin).length
  const caveat = untried === 0 ? '' : ` In ${untried} of the ready ones, a login wasn't tried.`
  return { state, headline: headlines[state], remark: `${counts}.${caveat}` }
}

// One family

const factsOf = ({ users, password, rotation }: CheckedFamily): readonly Fact[] =>
  knownFacts({
    Users: users.join(', '),
    'Password age': password === null ? '' : describeAge(password),
    'Password stored on': password?.changedAt ? formatDay(password.changedAt) : '',
    'Open rotation':
      rotation === null
        ? ''
        : `${rotation.rotationId}, ${rotation.state}, last run ${formatSecond(rotation.since)} UTC`,
  })

const familySections = ({ regions, findings, notChecked }: CheckedFamily): Content => [
  regions.length > 0 && section('regions', 'Regions', regionTable(regions)),
  section(
    'findings',
    'Findings',
    findings.length === 0 ? markup`<p>None in what was checked.</p>` : findingList(findings),
  ),
  notChecked.length > 0 &&
    section(
      'not-checked',
      'Not checked',
      markup`<ul>${notChecked.map((what) => markup`<li>${what}</li>`)}</ul>`,
    ),
]

/** The cells of one row by the names of their columns. The first cell names the row. */
type Row = Readonly<Record<string, Content>>

/** On a phone, each row becomes a list, so each cell has the name of its column. */
const glance = (rows: readonly Row[]): Markup => {
  const head = Object.keys(rows[0] ?? {}).map((name) => markup`<th scope="col">${name}</th>`)
  const cell = ([name, content]: [string, Content], index: number) =>
    index === 0
      ? markup`<th scope="row">${content}</th>`
      : markup`<td data-label="${name}"><div>${content}</div></td>`
  return markup`<table class="glance"><thead><tr>${head}</tr></thead>
<tbody>${rows.map((row) => markup`<tr>${Object.entries(row).map(cell)}</tr>\n`)}</tbody></table>`
}

const NOT_CHECKED = markup`<small>not checked</small>`

/** What a column says if something is wrong. Its other values are shown as they are. */
const WRONG: Readonly<Record<string, Label>> = {
  refused: { sign: 'bad', text: 'refused' },
  behind: { sign: 'bad', text: 'behind' },
  missing: { sign: 'bad', text: 'missing' },
  locked: { sign: 'bad', text: 'locked' },
  outdated: { sign: 'bad', text: 'outdated' },
  different: { sign: 'issues', text: 'different' },
  none: { sign: 'issues', text: 'no replica' },
}

const seen = (value: string | null): Content => {
  if (value === null) return NOT_CHECKED
  const wrong = WRONG[value]
  return wrong === undefined ? value : label(wrong)
}

const regionTable = (regions: readonly RegionCheck[]): Markup => {
  const hasKeys = regions.some(({ keys }) => keys !== null)
  const hasSecret = regions.some(({ secret }) => secret !== null)
  const table = glance(
    regions.map((region) => ({
      Region: markup`<b>${region.region}</b>${region.clusters.map((id) => markup`<code>${id}</code>`)}`,
      State: label(STATES[region.state]),
      'HSMs answering': isAllCold(region) ? 'no HSMs' : hsmsCell(region),
      Login: seen(region.login),
      Users: seen(region.users),
      ...(hasKeys && { Keys: seen(region.keys) }),
      ...(hasSecret && { Secret: seen(region.secret) }),
      'Newest backup': backupCell(region),
    })),
  )
  return markup`${table}${describeCold(regions).map((text) => markup`<p class="note">${text}</p>`)}`
}

const hsmsCell = ({ hsms }: RegionCheck): Content => {
  if (hsms === null) return NOT_CHECKED
  const text = `${hsms.answered} of ${hsms.listed}`
  return hsms.listed > 0 && hsms.answered === hsms.listed ? text : label({ sign: 'bad', text })
}

const backupCell = ({ backup }: RegionCheck): Content => {
  if (backup === null) return markup`<small>none seen</small>`
  const { createdAt, mayHaveOlderPasswords } = backup
  return markup`<time datetime="${createdAt}">${formatDay(createdAt)}</time>${mayHaveOlderPasswords === true && markup`<small>may have an older password</small>`}`
}

const SEVERITIES: Readonly<Record<WordedFinding['severity'], Label>> = {
  error: { sign: 'bad', text: 'Error' },
  unknown: { sign: 'unsure', text: 'Not checked' },
  warning: { sign: 'issues', text: 'Warning' },
}

const findingList = (findings: readonly WordedFinding[]): Markup =>
  markup`<ol class="findings">${findings.map(findingItem)}</ol>`

const findingItem = ({ severity, region, code, message, next }: WordedFinding): Markup => {
  const [headline = '', ...sentences] = message.split('\n')
  return markup`<li><div>${label(SEVERITIES[severity])}${region !== null && markup`<small>${region}</small>`}</div>
<div><p><b>${headline}</b></p>${sentences.map((sentence) => markup`<p>${sentence}</p>`)}${adviceList(next)}
<p class="note"><code>${code}</code></p></div></li>\n`
}

// Several families

const fleetSections = (families: readonly CheckedFamily[]): Content => [
  section('families', 'Families', glance(families.map(overviewRow))),
  families.map(familyInFleet),
]

const overviewRow = (family: CheckedFamily, index: number): Row => ({
  Family: markup`<a href="#family-${index}"><b>${nameOf(family)}</b></a>`,
  State: label(STATES[family.state]),
  Regions: [family.regions.map(regionChip), whyLine(family)],
  'Password age':
    family.password === null
      ? NOT_CHECKED
      : markup`<span class="age">${describeAge(family.password)}</span>`,
})

const whyLine = ({ why }: CheckedFamily): Content =>
  why !== null && markup`<p class="why">${why}</p>`

const regionChip = ({ region, state }: RegionCheck): Markup =>
  markup`<span class="chip">${sign(STATES[state].sign)}${region}<span class="said"> ${STATES[state].text}</span></span>`

const familyInFleet = (family: CheckedFamily, index: number): Markup => {
  const { state, regions, findings, notChecked } = family
  const facts = factsOf(family)
  return markup`<section class="family"><h2 id="family-${index}">${sign(STATES[state].sign)}${verdictOnFamily(family).headline}</h2>
${facts.length > 0 && factList(facts)}
${regions.length > 0 && regionTable(regions)}
${findings.length > 0 && findingList(findings)}
${notChecked.length > 0 && markup`<p class="note">Not checked: ${notChecked.join(', ')}</p>`}</section>\n`
}
