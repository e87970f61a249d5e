import type { Readiness, RegionCheck } from '../../check/result.js'
import { groupBy } from '../../common/group-by.js'
import { firstLine, formatDay, formatList, formatMinute } from '../../common/text.js'
import { type CommandLine, formatCommand } from '../command-line.js'
import { renderNext } from '../error-report.js'
import { columns, marks, paint } from '../terminal/style.js'
import { renderTable } from '../terminal/table.js'
import { formatAge } from './age.js'
import { describeCold, isAllCold } from './cold.js'
import {
  type CheckDocument,
  type CheckedFamily,
  isReadyWithoutLogin,
  type WordedFinding,
  withWarnings,
} from './document.js'

/** How the screen of a check was asked for. */
interface Screen {
  readonly line: CommandLine
  readonly verbose: boolean
}

/** Findings of one family on the screen without `--verbose`. */
const SHOWN = 10

/** One family in detail, or a line for each of several. */
export const renderCheck = ({ checkedAt, families }: CheckDocument, screen: Screen): string => {
  const details = (family: CheckedFamily) => renderFamily(family, checkedAt, screen)
  const [only] = families
  if (only !== undefined && families.length === 1) return details(only)
  const overview = renderOverview(families, checkedAt, screen)
  return [...(screen.verbose ? families.map(details) : []), overview].join('\n\n')
}

const markOf = (severity: WordedFinding['severity']): string =>
  ({
    error: marks().failed,
    unknown: paint('unknown', '?'),
    warning: paint('warning', '!'),
  })[severity]

const renderFamily = (family: CheckedFamily, checkedAt: string, screen: Screen): string => {
  const { regions, password, notChecked } = family
  const isDated = password !== null && password.changedAt !== null && password.ageMs !== null
  const summary = [
    `${verdictOf(family)} (checked ${formatMinute(checkedAt)})`,
    ...workingLines(family),
    ...(regions.length > 0 ? regionLines(regions) : []),
    ...(isDated
      ? [
          `  Password age: ${formatAge(password.ageMs, password.everyMs)}, stored on ${formatDay(password.changedAt)}`,
        ]
      : []),
    ...adminAgeLines(family),
    ...backupLegend(regions),
  ]
  const details = [
    ...findingLines(family, screen),
    ...describeCold(regions),
    ...(notChecked.length > 0 ? [`Not checked: ${notChecked.join(', ')}`] : []),
  ]
  return [...summary, ...(details.length > 0 ? ['', ...details] : [])].join('\n')
}

const adminAgeLines = ({ adminPassword: age }: CheckedFamily): readonly string[] =>
  age === undefined
    ? []
    : [
        `  Admin's password age: ${formatAge(age.ageMs, null)}, stored on ${formatDay(age.changedAt)}`,
      ]

/** Explains the table's asterisk, if it has one. */
export const backupLegend = (regions: readonly RegionCheck[]): readonly string[] =>
  regions.some(({ backup }) => backup?.mayHaveOlderPasswords)
    ? ['  * may have an older password: repair a cluster that you restore from it']
    : []

/**
 * In an outage, the question is where to fail over to. A Region without a replica is no answer,
 * because its applications need the primary.
 */
const wouldWork = ({ state, login, secret }: RegionCheck): boolean =>
  state === 'ready' && login === 'accepted' && secret !== 'none'

const workingLines = ({ state, regions }: CheckedFamily): readonly string[] => {
  const working = regions.filter(wouldWork)
  if (state === 'ready' || working.length === 0) return []
  return [`${marks().ok} ${formatList(working.map(({ region }) => region))} would work now`]
}

const verdictOf = (checked: CheckedFamily): string => {
  const { family, state } = checked
  const regions = checked.regions.map((region) =>
    region.state === 'lost' ? { ...region, state: 'not-ready' } : region,
  )
  const name = family ?? 'this family'
  const having = regions.filter((region) => region.state === state).map(({ region }) => region)
  // To name some Regions says that the others are ready.
  const others = regions.filter((region) => region.state !== state && region.state !== 'cold')
  const isLocal = others.length > 0 && others.every((region) => region.state === 'ready')
  const where = having.length > 0 && isLocal ? ` in ${formatList(having)}` : ''
  if (state === 'not-ready') return `${markOf('error')} ${name} isn't ready${where}`
  if (state === 'unknown') return `${markOf('unknown')} can't tell whether ${name} is ready${where}`
  if (isReadyWithoutLogin(checked))
    return `${marks().ok} nothing wrong with ${name}, but no login was tried`
  return `${marks().ok} ${name} is ready${withWarnings(checked)}`
}

/** The table of one family. */
export const regionLines = (regions: readonly RegionCheck[]): readonly string[] => {
  const hasKeys = regions.some(({ keys }) => keys !== null)
  const hasCopies = regions.some(({ secret }) => secret !== null)
  const head = [
    'REGION',
    'HSMS',
    'LOGIN',
    'USERS',
    hasKeys && 'KEYS',
    hasCopies && 'SECRET',
    'BACKUP',
  ]
  const rows = regions.map((row) => [
    row.region,
    formatHsms(row),
    formatCell(row.login),
    formatCell(row.users),
    hasKeys && formatCell(row.keys),
    hasCopies && formatCell(row.secret),
    formatBackup(row.backup),
  ])
  const shown = (row: readonly (string | false)[]) => row.filter((cell) => cell !== false)
  return columns([shown(head).map((title) => paint('heading', title)), ...rows.map(shown)])
}

const formatHsms = (region: RegionCheck): string => {
  if (region.state === 'lost') return paint('failed', 'lost')
  if (isAllCold(region)) return 'cold'
  const { hsms } = region
  if (hsms === null) return '-'
  const { listed, answered } = hsms
  return listed > 0 && answered === listed
    ? String(listed)
    : paint('failed', `${answered} of ${listed}`)
}

const formatBackup = (backup: RegionCheck['backup']): string => {
  if (backup === null) return '-'
  return `${formatDay(backup.createdAt)}${backup.mayHaveOlderPasswords ? '*' : ''}`
}

const formatCell = (value: RegionCheck['login' | 'users' | 'secret']): string => {
  if (value === null) return '-'
  if (value === 'accepted' || value === 'same') return marks().ok
  if (value === 'primary' || value === 'replica') return value
  return paint(value === 'none' ? 'warning' : 'failed', value)
}

/** Findings that have the same advice share it. */
export const findingLines = (
  { family, findings }: CheckedFamily,
  screen: Screen,
): readonly string[] => {
  const shown = screen.verbose ? findings : findings.slice(0, SHOWN)
  const groups = groupBy(shown, ({ code, message, next }) =>
    JSON.stringify([code, detailsOf(message), next]),
  )
  const lines = [...groups.values()].flatMap((alike) => [
    ...alike.map(({ severity, message }) => `${markOf(severity)} ${firstLine(message)}`),
    ...[...detailsOf(alike[0].message), ...renderNext(alike[0].next)].map((text) => `  ${text}`),
  ])
  if (shown.length === findings.length) return lines
  const command = formatCommand({ ...screen.line, family }, 'check', { verbose: true })
  return [...lines, `See ${findings.length - SHOWN} more:`, `  ${command}`]
}

const detailsOf = (message: string): readonly string[] => message.split('\n').slice(1)

const STATES = {
  ready: ['ok', 'ready'],
  'not-ready': ['failed', 'not ready'],
  unknown: ['unknown', 'unknown'],
} as const satisfies Record<Readiness, unknown>

/** Of many rows, only the last stay on the screen. */
const WORST_LAST: readonly Readiness[] = ['ready', 'unknown', 'not-ready']

const worstLast = (first: CheckedFamily, second: CheckedFamily): number =>
  WORST_LAST.indexOf(first.state) - WORST_LAST.indexOf(second.state)

const renderOverview = (
  families: readonly CheckedFamily[],
  checkedAt: string,
  { line, verbose }: Screen,
): string => {
  const rows = families.toSorted(worstLast).map((family) => {
    const [style, words] = STATES[family.state]
    const { ageMs = null, everyMs = null } = family.password ?? {}
    const age = ageMs === null ? '-' : formatAge(ageMs, everyMs)
    return [family.family ?? '', paint(style, words), age, remarksOf(family)]
  })
  const ready = families.filter(({ state }) => state === 'ready').length
  const notChecked = new Set(families.flatMap((family) => family.notChecked))
  const worst =
    families.find(({ state }) => state === 'not-ready') ??
    families.find(({ state }) => state === 'unknown') ??
    families.find(({ findings }) => findings.length > 0)
  const next = worst && !verbose && formatCommand({ ...line, family: worst.family }, 'check')
  return [
    renderTable(['FAMILY', 'STATE', 'PASSWORD AGE', 'WHY'], rows),
    '',
    `${ready} of ${families.length} families ready (checked ${formatMinute(checkedAt)})`,
    ...(ready < families.length ? workingCounts(families) : []),
    ...(notChecked.size > 0 ? [`Not checked: ${[...notChecked].join(', ')}`] : []),
    ...(next ? ['For the findings and what to do, check one family:', `  ${next}`] : []),
  ].join('\n')
}

/** With a Region down, no family is ready, and this tells how many could fail over. */
const workingCounts = (families: readonly CheckedFamily[]): readonly string[] => {
  const all = families.flatMap(({ regions }) => regions)
  if (!all.some(wouldWork)) return []
  return [...groupBy(all, ({ region }) => region)].map(([region, checks]) => {
    const working = checks.filter(wouldWork).length
    const cold = checks.filter(isAllCold).length
    return `  ${region} is known to work for ${working} of ${checks.length}${cold > 0 ? `, and cold for ${cold}` : ''}`
  })
}

const remarksOf = (family: CheckedFamily): string =>
  [isReadyWithoutLogin(family) && 'no login was tried', family.why].filter(Boolean).join(', ')
