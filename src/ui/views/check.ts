// The screen of `check`, and the wording that its HTML page and the `dr` screens share with it.

import { isDeepStrictEqual } from 'node:util'
import { type Finding, isAboutKeys, type Readiness } from '../../advice/findings.js'
import type { Step } from '../../advice/step.js'
import { stepLines } from '../../advice/step.js'
import type { FamilyCheck, RegionCheck } from '../../check/check-family.js'
import { groupBy } from '../../common/maps.js'
import { formatDay, formatList, formatMinute } from '../../common/text.js'
import type { Condition } from '../../regions/condition.js'
import { indented, type Line, marked, paragraphs } from '../lines.js'
import { paint, type Text, type Tone, type Verdict } from '../style.js'
import { renderTable } from '../table.js'
import { renderOutage } from './status.js'
import { lastStep } from './step.js'

/** What `check` prints as JSON. `checkedAt` is UTC, ISO 8601. */
export interface CheckReport {
  readonly checkedAt: string
  readonly families: readonly FamilyCheck[]
}

/** The verdict for each state. `worstLast` relies on the order, which is from best to worst. */
export const READINESS: Record<Readiness, Verdict> = {
  ready: { tone: 'ok', text: 'ready' },
  unknown: { tone: 'unknown', text: 'unknown' },
  'not-ready': { tone: 'failed', text: 'not ready' },
}

export const SEVERITIES: Record<Finding['severity'], Tone> = {
  error: 'failed',
  unknown: 'unknown',
  note: 'warning',
}

const LOGIN_CELLS: Record<Condition, string> = {
  works: 'accepted',
  'without-keys': 'accepted',
  degraded: 'failed',
  refuses: 'failed',
  stopped: 'stopped',
  cold: '-',
  unreachable: '-',
  untried: '-',
}

/**
 * Renders a single family in detail, or several families as a table with a row for each. With
 * `verbose`, every family's details come before that table.
 */
export function renderCheck({ checkedAt, families }: CheckReport, verbose = false): Line[] {
  const when = `(checked ${formatMinute(checkedAt)})`
  const details = families.map((family) => renderFamilyCheck(family, when, verbose))
  const step = lastStep(worstLast(families))
  if (families.length === 1) return paragraphs([...details, step])

  // The worst families come last, because the first rows of a long table scroll off the screen.
  const rows = worstLast(families).map((family) => [
    family.family,
    painted(READINESS[family.state]),
    listWorkingRegions(family) || '-',
    reasonOf(family),
  ])
  const ready = families.filter(({ state }) => state === 'ready')
  const more = verbose ? [] : ['For all findings, name one family, or add --verbose.']
  return paragraphs([
    ...(verbose ? details : [families.flatMap(renderOutage)]),
    renderTable(['FAMILY', 'STATE', 'WORKS IN', 'WHY'], rows),
    [`${ready.length} of ${families.length} families ready ${when}`, ...more],
    step,
  ])
}

/** Renders the verdict, the table of Regions and the findings of one family. */
function renderFamilyCheck(check: FamilyCheck, when: string, verbose: boolean): Line[] {
  const { state, regions, findings, password, notChecked } = check
  const lines = [
    ...renderOutage(check),
    marked(READINESS[state].tone, `${headlineOf(check)} ${when}`),
  ]
  const working = listWorkingRegions(check)
  if (state !== 'ready' && working !== '') lines.push(marked('ok', `Logins work in ${working}`))

  const rows = regions.map((region) => [
    region.region,
    painted(verdictOnRegion(region, check)),
    ...cellsOf(region),
  ])
  if (rows.length > 0)
    lines.push(...renderTable(['REGION', 'STATE', 'HSMS', 'LOGIN', 'KEYS', 'LAST BACKUP'], rows))
  if (password !== null)
    lines.push(`The current password dates from ${describePassword(password)}.`)
  if (notChecked.length > 0) lines.push(`Not checked: ${notChecked.join(', ')}`)

  // A refused login is an outage. So hide the notes, and print the refusal last, where the operator
  // sees it first.
  const shown = withOwnRemedies(
    findings.filter(({ code }) => code !== 'FAILED_OVER'),
    check.next,
    verbose,
  )
  const refusals = shown.filter(({ code }) => code === 'LOGIN_REFUSED')
  const notes = shown.filter(({ severity }) => severity === 'note')
  const hidden = refusals.length > 0 && !verbose ? notes : []
  const others = shown.filter((finding) => ![...refusals, ...hidden].includes(finding))
  if (hidden.length > 0) lines.push('To also see the notes, add --verbose.')
  if (shown.length > 0) lines.push('', ...renderFindings([...others, ...refusals]))
  return lines
}

/**
 * Takes the remedies out of findings, since a screen has only one next step. With `verbose`, they keep
 * any remedy other than that step.
 */
export function withOwnRemedies(
  findings: readonly Finding[],
  step: Step | null,
  verbose: boolean,
): Finding[] {
  return findings.map((finding) =>
    verbose && !isDeepStrictEqual(finding.remedy, step) ? finding : { ...finding, remedy: null },
  )
}

/** Renders findings as lines. Details and remedies that several findings share are printed once. */
export function renderFindings(findings: readonly Finding[]): Line[] {
  return groupFindings(findings).flatMap(({ severity, headlines, message, remedy }) => [
    ...headlines.map((headline) => marked(SEVERITIES[severity], headline)),
    ...indented([...message.details, ...stepLines(remedy)]),
  ])
}

/** What is shown of a finding. One from a stored record may have a code of a later release. */
export type ShownFinding = Pick<Finding, 'severity' | 'message' | 'remedy'> & {
  readonly code: string
}

/** Groups findings that differ only in their Region and their headline. */
export function groupFindings(
  findings: readonly ShownFinding[],
): (ShownFinding & { headlines: string[] })[] {
  const groups = groupBy(findings, ({ severity, code, message, remedy }) =>
    JSON.stringify([severity, code, message.details, remedy]),
  )
  return [...groups.values()].map((alike) => ({
    ...alike[0],
    headlines: [...new Set(alike.map(({ message }) => message.headline))],
  }))
}

/**
 * Says in one line whether a family is ready. It names the Regions that are in the family's state,
 * unless all of them are.
 */
export function headlineOf({ family, state, regions, findings, outage }: FamilyCheck): string {
  const unreachable = findings.flatMap(
    ({ code, region }) => (code === 'AWS_UNREACHABLE' && region) || [],
  )
  if (unreachable.length > 0 && state !== 'ready') {
    const verdict =
      state === 'unknown' ? `can't tell whether ${family} is ready` : `${family} isn't ready`
    return `${verdict}, and there is no answer from ${formatList([...new Set(unreachable)])}`
  }
  if (outage) return `${family} isn't ready until you fail back`
  const alike = regions.filter((region) => region.state === state).map(({ region }) => region)
  const where = alike.length === regions.length ? '' : ` in ${formatList(alike)}`
  if (state === 'unknown') return `can't tell whether ${family} is ready${where}`
  return state === 'ready' ? `${family} is ready${where}` : `${family} isn't ready${where}`
}

/**
 * Returns the verdict for a Region's state. A cold Region has no HSMs to log in to, so it gets "can
 * start" instead of "ready".
 */
export function verdictOnRegion(
  { region, state, hsms }: RegionCheck,
  { outage }: FamilyCheck,
): Verdict {
  if (outage?.lost.includes(region)) return { tone: 'warning', text: 'lost' }
  return state === 'ready' && hsms === 0 ? { tone: 'ok', text: 'can start' } : READINESS[state]
}

/** Returns a Region's table cells for HSMs, login, keys and last backup, in that order. */
export function cellsOf({ hsms, condition, keys, backupAt }: RegionCheck): string[] {
  return [
    hsms === 0 ? 'cold' : String(hsms ?? '-'),
    LOGIN_CELLS[condition],
    String(keys ?? '-'),
    backupAt === null ? '-' : formatDay(backupAt),
  ]
}

/** Completes "The current password dates from …". */
export function describePassword({
  createdAt,
  dueAt,
}: NonNullable<FamilyCheck['password']>): string {
  return `${formatDay(createdAt)}${dueAt === null ? '' : `, and a rotation is due on ${formatDay(dueAt)}`}`
}

/** Lists the Regions that work, as "a, b and c". Empty if no Region is known to work. */
export function listWorkingRegions({
  regions,
}: {
  regions: readonly Pick<RegionCheck, 'region' | 'works'>[]
}): string {
  return formatList(regions.filter(({ works }) => works).map(({ region }) => region))
}

/**
 * Returns the first line of the worst finding, or an empty string if the family is ready. Keys come
 * last, so that a new key doesn't hide why an alarm rings.
 */
export function reasonOf({ state, findings }: FamilyCheck): string {
  const worst = findings.find((one) => one.severity !== 'note' && !isAboutKeys(one)) ?? findings[0]
  return state === 'ready' ? '' : (worst?.message.headline ?? '')
}

/** Sorts the ready families first, and those that aren't ready last. */
export function worstLast(families: readonly FamilyCheck[]): FamilyCheck[] {
  return Object.keys(READINESS).flatMap((state) =>
    families.filter((family) => family.state === state),
  )
}

function painted({ tone, text }: Verdict): Text {
  return paint(tone, text)
}
