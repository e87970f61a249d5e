import {
  firstLine,
  formatDuration,
  formatList,
  formatMinute,
  formatSecond,
} from '../../common/text.js'
import type { DrillRecord, FamilyRecord, MeasuredRegion } from '../../dr/record.js'
import {
  type Content,
  type Fact,
  factList,
  heading,
  label,
  markup,
  renderReport,
  section,
  table,
} from '../html.js'
import { workingRegions } from './check.js'
import { findingList } from './check-page.js'
import type { Verdict } from './status.js'

const OUTCOMES: Record<DrillRecord['outcome'], Verdict> = {
  done: { tone: 'ok', text: 'succeeded' },
  partial: { tone: 'warning', text: "isn't complete" },
  declined: { tone: 'warning', text: 'was only planned' },
  paused: { tone: 'failed', text: 'paused at an error' },
  failed: { tone: 'failed', text: 'failed' },
}

const TERMS: readonly Fact[] = [
  ['Works', "A login with the applications' password succeeded on each of the Region's clusters."],
  [
    'Recovery time',
    "From the start of this command until it saw the Region work. That is the HSMs' part of the RTO. It leaves out noticing the outage, starting a cold Region's HSMs, and moving traffic.",
  ],
  [
    'Newest backup',
    "A cold Region starts from this backup, and lacks all keys that are newer. So its age is that Region's RPO. A running Region keeps the keys that it has.",
  ],
]

/** Renders the record of a failover or a failback as one HTML file. */
export function renderDrillPage(record: DrillRecord): string {
  const { command, reason, lost, skipped, startedAt, endedAt, families, steps } = record
  const { tone, text } = OUTCOMES[record.outcome]
  const names = formatList(families.map(({ family }) => family))
  const facts = factList([
    ['Reason', reason ?? 'none given'],
    ...(lost.length > 0 ? [['Lost', formatList(lost)] as const] : []),
    ...(skipped.length > 0 ? [['Skipped', formatList(skipped)] as const] : []),
    ['Started', `${formatSecond(startedAt)} UTC`],
    ['Ended', `${formatSecond(endedAt)} UTC`],
    ['Run by', record.by.join(', ') || "not known: AWS didn't answer"],
    ['Account', record.accounts.join(', ') || 'not known'],
    ['Host', record.host],
  ])
  const timeline = steps.map(({ at, family, text }) => [
    markup`<time>${at.slice(11, 21)}</time>`,
    families.length > 1 && family ? `${family}: ${text}` : text,
  ])
  const kind = record.dryRun ? `dry run of the ${command}` : command
  return renderReport(
    { kind: `${command} record`, names, at: startedAt, simulated: record.simulated },
    TERMS,
    [
      markup`<header>${heading(tone, `The ${kind} of ${names} ${text}`)}
<p class="remarks">${summaryOf(families)}</p>\n${facts}</header>`,
      families.map(familySection),
      section('steps', 'Steps', table(['Time (UTC)', 'What happened'], timeline)),
    ],
  )
}

function summaryOf(families: readonly FamilyRecord[]): string {
  const regions = families.flatMap((family) => family.regions).filter(({ works }) => works)
  if (regions.length === 0) return 'No Region was seen to work.'
  const slowest = Math.max(...regions.map(({ secondsUntilWorking }) => secondsUntilWorking ?? 0))
  if (families.length > 1) return `The longest recovery time was ${formatSeconds(slowest)}.`
  return `Logins succeeded in ${workingRegions({ regions })} within ${formatSeconds(slowest)}.`
}

function familySection({ family, outcome, error, regions, findings }: FamilyRecord): Content {
  const head = ['Region', 'Result', 'HSMs', 'Recovery time', 'Newest backup']
  return section(`family-${family}`, `${family}: ${OUTCOMES[outcome].text}`, [
    error !== null &&
      markup`<p>${label('failed', `${error.code}:`)} ${firstLine(error.message)}</p>`,
    regions.length > 0 && table(head, regions.map(regionRow)),
    findings.length > 0 && findingList(findings),
  ])
}

function regionRow(measured: MeasuredRegion): Content[] {
  const { region, hsms, workedAt, secondsUntilWorking, backupAt, backupAgeSeconds } = measured
  return [
    markup`<b>${region}</b>`,
    resultOf(measured),
    hsms ?? '-',
    workedAt === null
      ? '-'
      : `${formatSeconds(secondsUntilWorking ?? 0)}, at ${workedAt.slice(11, 19)} UTC`,
    backupAt === null
      ? '-'
      : `${formatDuration((backupAgeSeconds ?? 0) * 1000)} old, from ${formatMinute(backupAt)}`,
  ]
}

function resultOf({ works, hsms }: MeasuredRegion): Content {
  if (works !== null) return works ? label('ok', 'works') : label('failed', "doesn't work")
  return hsms === 0 ? label('cold', 'cold') : label('unknown', 'not known')
}

function formatSeconds(seconds: number): string {
  return `${seconds.toFixed(1)} seconds`
}
