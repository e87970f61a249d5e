import { formatJson } from '../../common/printable.js'
import {
  firstLine,
  formatDuration,
  formatList,
  formatMinute,
  formatSecond,
} from '../../common/text.js'
import type { DrillRecord, FamilyRecord, MeasuredRegion, RunRecord } from '../../dr/record.js'
import {
  type Content,
  type Fact,
  factList,
  heading,
  label,
  Markup,
  markup,
  renderReport,
  section,
  table,
} from '../html.js'
import { findingList } from './check-page.js'
import type { Verdict } from './status.js'

const OUTCOMES: Record<RunRecord['outcome'], Verdict> = {
  done: { tone: 'ok', text: 'succeeded' },
  partial: { tone: 'warning', text: 'left work to do' },
  declined: { tone: 'warning', text: 'was only planned' },
  paused: { tone: 'failed', text: 'paused at an error' },
  failed: { tone: 'failed', text: 'failed' },
}

const TERMS: readonly Fact[] = [
  ['Works', "A login with the applications' password succeeded on each of the Region's clusters."],
  [
    'Recovery time',
    "From the start of the command, or in a summary from the start of the first command, until lockstep saw the Region work. This is the HSMs' part of the RTO. It leaves out noticing the outage, and moving traffic.",
  ],
  [
    'Backup',
    "The Region's newest backup. A cold Region starts from it, and lacks all newer keys, so its age is that Region's RPO. A summary shows the backup that a cold Region had before it was started. A running Region keeps the keys that it has.",
  ],
]

const COLUMNS = ['Region', 'Result', 'HSMs', 'Recovery time', 'Backup']

/** Renders the record of a drill as one HTML file. The page also has the record as JSON, for the next run. */
export function renderDrillPage(record: DrillRecord): string {
  const runs = [...record.earlier, record]
  const json = new Markup(formatJson(record).replaceAll('<', '\\u003c'))
  const simulated = runs.some((run) => run.simulated)
  const about = {
    kind: 'disaster recovery record',
    names: namesOf(record),
    at: record.startedAt,
    simulated,
  }
  return renderReport(about, TERMS, [
    runs.length > 1 && summaryArticle(record, runs),
    runs.map(runArticle),
    markup`<script type="application/json">${json}</script>\n`,
  ])
}

/** Returns the JSON of a page that `renderDrillPage` has made. */
export function recordIn(page: string): string | undefined {
  return /<script type="application\/json">(.*?)<\/script>/s.exec(page)?.[1]
}

function summaryArticle(record: DrillRecord, runs: readonly RunRecord[]): Content {
  const hasSeveral = new Set(record.overall.map(({ family }) => family)).size > 1
  const regions = record.overall.map((one) => regionRow(one, hasSeveral && one.family))
  const commands = runs.map((run) => [
    markup`<time>${formatSecond(run.startedAt)}</time>`,
    label(OUTCOMES[run.outcome].tone, headlineOf(run)),
    run.reason ?? '',
  ])
  const own = runs.filter(({ reason }) => reason === record.reason)
  return markup`<article><header>${heading(OUTCOMES[record.outcome].tone, `Summary of ${record.reason ?? 'this recovery'}`)}
${factsOf(own)}</header>
${section('overall', 'Regions', table(COLUMNS, regions))}
${section('commands', 'Commands, whose details follow', table(['Started (UTC)', 'Result', 'Reason'], commands))}</article>\n`
}

function runArticle(run: RunRecord, index: number): Content {
  const { families, steps } = run
  const timeline = steps.map(({ at, family, text }) => [
    markup`<time>${at.slice(11, 21)}</time>`,
    families.length > 1 && family ? `${family}: ${text}` : text,
  ])
  return markup`<article class="run"><header>${heading(OUTCOMES[run.outcome].tone, headlineOf(run))}
${factsOf([run])}</header>
${families.map((family) => familySection(family, index))}
${section(`steps-${index}`, 'Steps', table(['Time (UTC)', 'What happened'], timeline))}</article>\n`
}

/** Says who ran some commands, when and why. */
function factsOf(runs: readonly RunRecord[]): Content {
  function all(key: 'reason' | 'lost' | 'skipped' | 'by' | 'accounts' | 'host'): string {
    return [...new Set(runs.flatMap((run) => run[key] ?? []))].join(', ')
  }
  const facts: Fact[] = [
    ['Reason', all('reason') || 'none given'],
    ['Lost', all('lost')],
    ['Skipped', all('skipped')],
    ['Started (UTC)', formatSecond(runs[0]?.startedAt ?? '')],
    ['Ended (UTC)', formatSecond(runs.at(-1)?.endedAt ?? '')],
    ['Run by', all('by') || "not known, since AWS didn't answer"],
    ['Account', all('accounts')],
    ['Host', all('host')],
  ]
  return factList(facts.filter(([, value]) => value !== ''))
}

function headlineOf(run: RunRecord): string {
  const kind = run.dryRun ? `dry run of the ${run.command}` : run.command
  return `The ${kind} of ${namesOf(run)} ${OUTCOMES[run.outcome].text}`
}

function namesOf({ families }: RunRecord): string {
  return families.length > 3
    ? `${families.length} families`
    : formatList(families.map(({ family }) => family))
}

function familySection({ family, error, regions, findings }: FamilyRecord, run: number): Content {
  return section(`family-${family}-${run}`, `Family ${family}`, [
    error !== null &&
      markup`<p>${label('failed', `${error.code}:`)} ${firstLine(error.message)}</p>`,
    regions.length > 0 &&
      table(
        COLUMNS,
        regions.map((region) => regionRow(region, false)),
      ),
    findings.length > 0 && findingList(findings),
  ])
}

function regionRow(measured: MeasuredRegion, family: string | false): Content[] {
  const { region, hsms, workedAt, secondsUntilWorking, backupAt, backupAgeSeconds } = measured
  return [
    markup`<b>${region}</b><code>${family}</code>`,
    resultOf(measured),
    hsms ?? '-',
    workedAt === null
      ? '-'
      : `${formatSeconds(secondsUntilWorking)}, at ${workedAt.slice(11, 19)} UTC`,
    backupAt === null
      ? '-'
      : `${formatSeconds(backupAgeSeconds)} old, from ${formatMinute(backupAt)}`,
  ]
}

function resultOf({ works, hsms }: MeasuredRegion): Content {
  if (works !== null) return works ? label('ok', 'works') : label('failed', "doesn't work")
  return hsms === 0 ? label('cold', 'cold') : label('unknown', 'not known')
}

function formatSeconds(seconds: number | null): string {
  const exact = seconds ?? 0
  return exact < 60 ? `${exact.toFixed(1)} seconds` : formatDuration(exact * 1000)
}
