// The HTML page for auditors that a recorded command, such as `dr failover`, writes to `--out`.

import { ExternalCommand } from '../../advice/command.js'
import { Message } from '../../common/errors.js'
import { groupBy } from '../../common/maps.js'
import { formatJson } from '../../common/printable.js'
import { NO_REPEATED_FLAGS } from '../../common/repeated-flags.js'
import {
  counted,
  formatDuration,
  formatList,
  formatMinute,
  formatSecond,
  shortenList,
} from '../../common/text.js'
import { resultsOf, runsOfDrill } from '../../dr/record.js'
import type {
  DrillRecord,
  FamilyRecord,
  FamilySummary,
  MeasuredRegion,
  RunRecord,
} from '../../dr/record-schema.js'
import {
  type Content,
  type Fact,
  factList,
  heading,
  label,
  legend,
  Markup,
  markup,
  prose,
  renderReport,
  section,
  table,
  verdictLabel,
} from '../html.js'
import type { Verdict } from '../style.js'
import { findingList } from './check-page.js'

const OUTCOMES: Record<RunRecord['outcome'], Verdict> = {
  done: { tone: 'ok', text: 'succeeded' },
  partial: { tone: 'warning', text: "isn't complete" },
  declined: { tone: 'warning', text: "wasn't carried out" },
  planned: { tone: 'warning', text: "wasn't carried out" },
  paused: { tone: 'failed', text: 'paused' },
  unfinished: { tone: 'failed', text: 'was killed, or is still running' },
  failed: { tone: 'failed', text: 'failed' },
}

const TERMS: readonly Fact[] = [
  [
    'Works',
    "A login with the current password succeeded on each of the Region's clusters. That says nothing about keys, or about applications.",
  ],
  [
    'Recovery time',
    "The time from the start of the first failover until lockstep saw the Region work, including the operator's answers. This is the HSMs' part of the RTO, and leaves out noticing the outage and moving traffic. A record without a failover measures the failback.",
  ],
  [
    'Backup',
    "The Region's newest backup at that start. A cold Region starts from it, and lacks all newer keys, so its age is that Region's RPO. A running Region keeps the keys that it has.",
  ],
  [
    'Declared lost',
    "The operator named this Region. lockstep didn't call it, or test whether it was down.",
  ],
]

/**
 * Renders the record of a drill as one HTML file. The page embeds the record as JSON, so that the
 * next run can read it back and add to it.
 */
export function renderDrillPage(record: DrillRecord): string {
  const runs = [...record.earlier, record]
  const json = new Markup(formatJson(record).replaceAll('<', '\\u003c'))
  const names = namesOf(runs.flatMap(({ families }) => families))
  const simulated = runs.some((run) => run.simulated)
  return renderReport(
    { kind: 'disaster recovery record', names, at: record.startedAt, simulated },
    [
      record.summary.length > 0 && summaryArticle(record),
      runs.map(runArticle),
      markup`<script type="application/json">${json}</script>\n`,
    ],
  )
}

function summaryArticle(record: DrillRecord): Content {
  const runs = runsOfDrill(record)
  const recovered = record.summary.filter(({ failover, failback }) => failover ?? failback)
  const signatures = ['Reviewed by', 'Date', 'Signature'].map(
    (name): Fact => [name, '_'.repeat(24)],
  )
  return markup`<article><header>${drillHeading(runs)}\n${factsOf(runs)}</header>
${recovered.length > 0 && [failoverSection(recovered, runs), failbackSection(runs)]}${commandsSection(record)}
${section('sign-off', 'Sign-off', factList(signatures))}${auditLogSection(record)}${recovered.length > 0 && legend(TERMS)}</article>\n`
}

/** Says that a drill has succeeded only if each family's last run of every command has. */
function drillHeading(runs: readonly RunRecord[]): Content {
  const results = resultsOf(runs)
  const last = [...new Map(results.map((one) => [`${one.family} ${one.command}`, one])).values()]
  const open = last.find(({ outcome }) => outcome !== 'done')
  if (open) {
    const { tone, text } = OUTCOMES[open.outcome]
    return heading(tone, `The last ${open.command} of ${open.family} ${text}`)
  }
  const familyCount = new Set(last.map(({ family }) => family)).size
  const forAll = [...groupBy(last, ({ command }) => command)].filter(
    ([, its]) => its.length === familyCount,
  )
  const commands = formatList(forAll.map(([command]) => command))
  return heading('ok', `The ${commands || 'recovery'} of ${namesOf(last)} succeeded`)
}

/** Lists every run of the record, so that the summary page doesn't hide an earlier failure. */
function commandsSection(record: DrillRecord): Content {
  const rows = [...record.earlier, record].map((run, index) => [
    `${index + 1}: ${titleOf(run)}`,
    markup`<time>${formatSecond(run.startedAt)}</time>`,
    verdictLabel(OUTCOMES[run.outcome]),
    detailOf(run),
  ])
  return section(
    'commands',
    'Commands',
    table(['Command', 'Started (UTC)', 'Result', 'Remark'], rows),
  )
}

/** Returns a run's summary: its confirmed plans if it succeeded or never ended, or else what went wrong. */
function detailOf({ outcome, error, families, timeline }: RunRecord): string {
  if (outcome === 'done' || outcome === 'unfinished') {
    const plans = groupBy(
      timeline.filter(({ type }) => type === 'plan-confirmed'),
      ({ text }) => text,
    )
    const summary = [...plans].map(([text, alike]) =>
      families.length > 1
        ? `${text} (${formatList(alike.flatMap(({ family }) => family ?? []))})`
        : text,
    )
    return shortenList(summary, '; ')
  }
  const declined = families.filter((family) => family.outcome === 'declined')
  if (declined.length > 0) return `the plan for ${namesOf(declined)} was declined`
  const findings = families.flatMap((family) => family.findings)
  const causes = error ? [error] : findings.filter(({ severity }) => severity !== 'note')
  const regions = families.flatMap((family) => family.regions)
  if (causes.length === 0 && regions.length > 0 && regions.every(({ hsms }) => hsms === 0))
    return 'only cold Regions were left'
  return shortenList(
    causes.map(({ message }) => Message.fromJSON(message).headline),
    '; ',
    2,
  )
}

function titleOf({ command, dryRun }: RunRecord): string {
  return dryRun ? `${command} (dry run)` : command
}

/** One table for all families, so that the summary fits on a page. */
function failoverSection(families: readonly FamilySummary[], runs: readonly RunRecord[]): Content {
  const rows = families.flatMap(({ family, regions }) =>
    regions.map((region) => {
      const { workedAt, secondsUntilWorking, backupAt, backupAgeSeconds, wasCold } = region
      const backup =
        backupAt && `${formatSeconds(backupAgeSeconds)} old, from ${formatMinute(backupAt)}`
      return [
        markup`<b>${family}</b>`,
        `${region.region}${wasCold ? ', was cold' : ''}`,
        resultOf(region),
        workedAt === null
          ? '-'
          : `${formatSeconds(secondsUntilWorking)}, at ${workedAt.slice(11, 19)} UTC`,
        wasCold && backup ? markup`<b>RPO:</b> ${backup}` : (backup ?? '-'),
      ]
    }),
  )
  const failovers = lastResults(runs, 'failover')
  return section('recovery', failovers.length > 0 ? 'Failover' : 'Recovery times', [
    table(['Family', 'Region', 'Result', 'Recovery time', 'Backup'], rows),
    notesOn(failovers, 'At the failover'),
  ])
}

function failbackSection(runs: readonly RunRecord[]): Content {
  const failbacks = lastResults(runs, 'failback')
  const rows = failbacks.map(({ family, outcome, regions }) => {
    const working = regions.filter(({ works }) => works)
    const names = working.map(({ region, keys }) =>
      keys === null ? region : `${region} (${counted(keys, 'key')})`,
    )
    return [markup`<b>${family}</b>`, verdictLabel(OUTCOMES[outcome]), formatList(names) || '-']
  })
  return section(
    'failback',
    'Failback',
    rows.length > 0
      ? [table(['Family', 'Result', 'Works in'], rows), notesOn(failbacks, 'At the failback')]
      : markup`<p>This record has no failback.</p>`,
  )
}

/** Returns each family's last result of a command. */
function lastResults(runs: readonly RunRecord[], command: string): FamilyRecord[] {
  const results = resultsOf(runs).filter((result) => result.command === command)
  return [...new Map(results.map((result) => [result.family, result])).values()]
}

/** Says what the verdicts don't rest on. */
function notesOn(results: readonly FamilyRecord[], when: string): Content {
  const notes = results.flatMap(({ family, findings }) =>
    findings
      .filter(({ code }) => code === 'NOT_CHECKED')
      .map(({ message }) => ({ family, text: Message.fromJSON(message).headline })),
  )
  return [...groupBy(notes, ({ text }) => text)].map(
    ([text, alike]) => markup`<p class="note">${when} of ${namesOf(alike)}: ${text}</p>`,
  )
}

function auditLogSection({ auditLog }: DrillRecord): Content {
  const lead =
    "lockstep wrote this record. The HSMs keep their own log of logins and changes. To read it for this time, run these with each cluster's account:"
  const commands = auditLog.map((command) => ExternalCommand.of(command))
  return (
    commands.length > 0 &&
    section('audit-log', "The HSMs' audit log", prose([lead, ...commands], NO_REPEATED_FLAGS))
  )
}

function runArticle(run: RunRecord, index: number): Content {
  const { families } = run
  const timeline = run.timeline.map(({ at, family, text }) => [
    markup`<time>${at.slice(11, 21)}</time>`,
    families.length > 1 && family ? `${family}: ${text}` : text,
  ])
  return section(`run-${index + 1}`, `Command ${index + 1}: ${titleOf(run)}`, [
    factsOf([run]),
    families.map(familyResult),
    timeline.length > 0 && table(['Time (UTC)', 'Step'], timeline),
  ])
}

/** Lists who started these runs, when and why. */
function factsOf(runs: readonly RunRecord[]): Content {
  function all(key: 'reason' | 'lost' | 'skipped' | 'by' | 'accounts' | 'host'): string {
    return [...new Set(runs.flatMap((run) => run[key] ?? []))].join(', ')
  }
  const facts: Fact[] = [
    ['Reason', all('reason') || 'none given'],
    ['Declared lost', all('lost')],
    ['Skipped', all('skipped')],
    ['Started (UTC)', formatSecond(runs[0]?.startedAt ?? '')],
    ['Ended (UTC)', formatSecond(runs.at(-1)?.endedAt ?? '')],
    ['Run by', all('by') || "not known, since AWS didn't answer"],
    ['Account', all('accounts')],
    ['Host', all('host')],
  ]
  return factList(facts.filter(([, value]) => value !== ''))
}

function namesOf(families: readonly { readonly family: string }[]): string {
  const names = [...new Set(families.map(({ family }) => family))]
  return names.length > 3 ? `${names.length} families` : formatList(names)
}

function familyResult({ family, outcome, error, regions, findings }: FamilyRecord): Content {
  const { tone, text } = OUTCOMES[outcome]
  return [
    markup`<h3>${label(tone, `${family}: ${text}`)}</h3>`,
    error !== null && markup`<p>${Message.fromJSON(error.message).headline} (${error.code})</p>`,
    regionTable('Region', regions),
    // An auditor has no use for the commands that fix a finding.
    findings.length > 0 &&
      findingList(
        findings.map((finding) => ({
          ...finding,
          message: Message.fromJSON(finding.message),
          remedy: null,
        })),
        NO_REPEATED_FLAGS,
      ),
  ]
}

function regionTable(title: string, regions: readonly MeasuredRegion[]): Content {
  const rows = regions.map((one) => [
    one.region,
    resultOf(one),
    one.hsms ?? '-',
    one.keys ?? 'not compared',
  ])
  return rows.length > 0 && table([title, 'Result', 'HSMs', 'Keys'], rows)
}

function resultOf({ works, hsms }: MeasuredRegion): Content {
  if (works !== null) return works ? label('ok', 'works') : label('failed', "doesn't work")
  return hsms === 0 ? label('cold', 'cold, not started') : label('unknown', 'not known')
}

function formatSeconds(seconds: number | null): string {
  const exact = seconds ?? 0
  return exact < 60 ? `${exact.toFixed(1)} seconds` : formatDuration(exact * 1000)
}
