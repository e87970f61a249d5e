// The HTML page for auditors that `dr failover` and `dr failback` write to `--out`.

import { groupBy } from '../../core/collections.js'
import { Message } from '../../core/errors/errors.js'
import { ExternalCommand } from '../../core/steps/command.js'
import {
  formatDuration,
  formatList,
  formatMinute,
  formatSecond,
  pluralize,
  shortenList,
} from '../../core/text/format.js'
import { formatJson } from '../../core/text/printable.js'
import { hasSucceeded, resultsByFamily, runsOf } from '../../dr/record/record.js'
import type {
  FamilyRecord,
  IncidentRecord,
  RegionRecord,
  RunRecord,
} from '../../dr/record/record-schema.js'
import type { Fact, Marked } from '../render/blocks.js'
import { Facts, Headline, problem, Table, warnings } from '../render/blocks.js'
import {
  type Content,
  inline,
  Markup,
  markup,
  renderReport,
  section,
  toHtml,
} from '../render/html.js'
import type { Text, Verdict } from '../render/style.js'
import { paint } from '../render/style.js'
import { listProblems } from './findings.js'

const OUTCOMES: Record<RunRecord['outcome'], Verdict> = {
  done: { tone: 'ok', text: 'succeeded' },
  'up-to-date': { tone: 'ok', text: 'had nothing to do' },
  partial: { tone: 'warning', text: 'left something to do' },
  declined: { tone: 'warning', text: "wasn't carried out" },
  planned: { tone: 'warning', text: "wasn't carried out" },
  paused: { tone: 'failed', text: 'paused' },
  unfinished: { tone: 'failed', text: 'was killed, or is still running' },
  failed: { tone: 'failed', text: 'failed' },
}

const TERMS = new Facts(
  [
    'Works',
    "A login with the current password succeeded on each of the Region's clusters. That says nothing about keys, or about applications.",
  ],
  [
    'Recovery time',
    "The time from the start of the first failover until lockstep saw the Region work, including the operator's answers. This is the HSMs' part of the RTO, and leaves out noticing the outage and moving traffic.",
  ],
  [
    'Backup',
    "A cold Region starts from its newest backup, and lacks all newer keys, so the backup's age is that Region's RPO. A running Region keeps the keys that it has.",
  ],
  [
    'Loss of a Region',
    "The operator declared the Region lost, perhaps for a drill. lockstep didn't test whether it was down.",
  ],
)

/**
 * Renders the record as one HTML file. The page embeds the record as JSON, so that the next run can
 * read it back and add to it.
 */
export function renderIncidentPage(record: IncidentRecord): string {
  const { startedAt: at, simulated } = record
  const runs = runsOf(record)
  const families = resultsByFamily(runs)
  const names = namesOf(runs.flatMap((run) => run.families))
  const problems = listProblems(
    [...families.keys()].map((family) => ({ family })),
    ({ family }) => problemsOfFamily(family, runs),
  )
  const signatures = ['Reviewed by', 'Date', 'Signature'].map(
    (name): Fact => [name, '_'.repeat(24)],
  )
  const json = new Markup(formatJson(record).replaceAll('<', '\\u003c'))
  return renderReport(
    { kind: 'disaster recovery record', names, at, simulated },
    [
      toHtml([verdictHeading([...families.values()]), factsOf(runs)]),
      failoverSection(runs),
      section('What needed attention', problems),
      failbackSection([...families.values()].flat().filter(hasEndedOutage)),
      limitsSection(runs),
      section('Commands', runs.map(runDetails)),
      section('Sign-off', [new Facts(...signatures)]),
      auditLogSection(record),
      markup`<script type="application/json">${json}</script>\n`,
    ],
    TERMS,
  )
}

/**
 * Returns the page's headline. It says "recovered" only if a failback in this record has ended the
 * outage of every family.
 */
function verdictHeading(families: (readonly FamilyRecord[])[]): Headline {
  const lost = formatList([...new Set(families.flat().flatMap((result) => result.lost))])
  if (lost === '') return new Headline('warning', 'This record has no completed failover')
  const stillFailedOver = families.filter((results) => !results.some(hasEndedOutage)).flat()
  if (stillFailedOver.length > 0)
    return new Headline(
      'warning',
      `This record has no completed failback of ${namesOf(stillFailedOver)} to ${lost}`,
    )
  const failbacks = families.flat().filter(hasEndedOutage)
  const givenUp = formatList([...new Set(families.flat().flatMap((result) => result.givenUp))])
  const recovery = `${namesOf(failbacks)} recovered from the loss of ${lost}`
  const text = givenUp ? `${recovery}, and gave up ${givenUp}` : recovery
  return failbacks.every(({ outcome }) => outcome === 'done')
    ? new Headline('ok', text)
    : new Headline('warning', `${text}, with work left to do`)
}

function hasEndedOutage({ isOver, outcome }: FamilyRecord): boolean {
  return isOver && outcome !== 'up-to-date'
}

/** Lists a family's problems in the order of the runs. A later run never removes any. */
function problemsOfFamily(family: string, runs: readonly RunRecord[]): Marked[] {
  const sentences = runs.flatMap(({ command, families }, index) => {
    const result = families.find((record) => record.family === family)
    if (result === undefined) return []
    const { interrupted, givenUp, keys, outcome } = result
    const run = `${command} (command ${index + 1})`
    const change = interrupted === 'rotate' ? 'rotation' : interrupted
    return [
      change && `A ${change} was interrupted.`,
      givenUp.length > 0 && `The ${run} gave up ${formatList(givenUp)}.`,
      ...[...groupBy(keys, ({ to, result }) => `${to} ${result}`).values()].map((group) => {
        const [{ to, result }] = group
        const labels = shortenList(
          group.map((key) => key.label || key.reference),
          ', ',
          3,
        )
        if (result === 'shared')
          return `The ${run} shared ${pluralize(group.length, 'key')} on ${to}: ${labels}.`
        const verb = result === 'copied' ? result : "didn't copy"
        return `${to} lacked ${pluralize(group.length, 'key')}, which the ${run} ${verb}: ${labels}.`
      }),
      !hasSucceeded(outcome) && `The ${run} ${OUTCOMES[outcome].text}${causeOf(result)}.`,
    ]
  })
  return warnings(...sentences)
}

/** Returns why a run didn't succeed, after a colon, or nothing if the record doesn't say. */
function causeOf({ error, findings, regions }: FamilyRecord): string {
  const causes = error ? [error] : findings.filter(({ severity }) => severity !== 'note')
  if (causes.length > 0) return `: ${shortenList(causes.map(headlineOf), '; ', 2)}`
  return regions.length > 0 && regions.every(({ hsms }) => hsms === 0)
    ? ': only cold Regions were left'
    : ''
}

/** Shows what the failovers have seen of each Region, in one table for all families. */
function failoverSection(runs: readonly RunRecord[]): Content {
  const observations = runs
    .flatMap(({ command, families }) => (command === 'failover' ? families : []))
    .flatMap(({ family, regions }) => regions.map((region) => ({ family, ...region })))
  const rows = [
    ...groupBy(observations, ({ family, region }) => `${family} ${region}`).values(),
  ].map((history) => {
    // AWS makes a new backup when a cold cluster starts, so only the first run shows the right
    // one.
    const [{ family, region, wasCold, backupAt, backupAgeSeconds }] = history
    // A Region counts as recovered from the first run after which it has kept working.
    const recovered = history[history.findLastIndex(({ works }) => !works) + 1]
    return [
      paint('heading', family),
      region,
      regionResultCell(history.at(-1) ?? history[0]),
      recovered ? formatSeconds(recovered.secondsUntilWorking) : '-',
      wasCold && backupAt
        ? `${formatSeconds(backupAgeSeconds)} old, from ${formatMinute(backupAt)}`
        : '-',
    ]
  })
  const head = ['Family', 'Region', 'Result', 'Recovery time', 'Backup, if it was cold']
  return section('Failover', [new Table(head, rows)])
}

function failbackSection(failbacks: readonly FamilyRecord[]): Content {
  const rows = failbacks.map(({ family, regions }) => {
    const working = regions
      .filter(({ works }) => works)
      .map(({ region, keys }) => (keys === null ? region : `${region} (${pluralize(keys, 'key')})`))
    return [paint('heading', family), formatList(working)]
  })
  return section('Failback', [new Table(['Family', 'Works in'], rows)])
}

/** Lists what the runs haven't checked. */
function limitsSection(runs: readonly RunRecord[]): Content {
  const results = runs.flatMap(({ command, families }) =>
    families.map((record) => ({ command, ...record })),
  )
  const notes = listProblems(results, ({ command, findings }) =>
    findings
      .filter(({ code }) => code === 'NOT_CHECKED')
      .map((note) => problem('unknown', `${headlineOf(note)} (at the ${command})`)),
  )
  return section("What wasn't checked", notes)
}

function auditLogSection({ auditLog }: IncidentRecord): Content {
  const lead =
    "lockstep wrote this record. The HSMs keep their own log of logins and changes. To read it for this time, run this with the cluster's account:"
  const [first, ...others] = auditLog.map((command) => ExternalCommand.of(command))
  if (first === undefined) return false
  const folded = markup`<details><summary>The same for ${pluralize(others.length, 'other cluster')}</summary>${toHtml(others)}</details>`
  return section("The HSMs' audit log", [lead, first, others.length > 0 ? folded : ''])
}

/** Shows a run as one line, which unfolds to its findings and steps. */
function runDetails(run: RunRecord, index: number): Markup {
  const { command, outcome, startedAt, families, timeline } = run
  const findings = families.flatMap(({ family, findings }) =>
    findings.map((finding) => [family, headlineOf(finding)]),
  )
  const steps = timeline.map(({ at, family, text }) => [
    at.slice(11, 21),
    families.length > 1 && family ? `${family}: ${text}` : text,
  ])
  const { tone, text } = OUTCOMES[outcome]
  const details = [
    factsOf([run]),
    new Table(['Time (UTC)', 'Step'], steps),
    new Table(['Family', 'Finding'], findings),
  ]
  return markup`<details><summary>${index + 1}. The ${command} of ${namesOf(families)} at ${formatSecond(startedAt)} UTC ${inline(paint(tone, text))}</summary>
${toHtml(details)}</details>\n`
}

/** Lists who started these runs, when and why. */
function factsOf(runs: readonly RunRecord[]): Facts {
  function listDistinct(key: 'reason' | 'skipped' | 'by' | 'accounts' | 'host'): string {
    return [...new Set(runs.flatMap((run) => run[key] ?? []))].join(', ')
  }
  // A command that had nothing to do must not make the outage look longer.
  const last = runs.findLast(({ outcome }) => outcome !== 'up-to-date') ?? runs.at(-1)
  return new Facts(
    ['Reason', listDistinct('reason') || 'none given'],
    ['Skipped', listDistinct('skipped')],
    ['Started (UTC)', formatSecond(runs[0]?.startedAt ?? '')],
    ['Ended (UTC)', formatSecond(last?.endedAt ?? '')],
    ['Run by', listDistinct('by') || "not known, since AWS didn't answer"],
    ['Account', listDistinct('accounts')],
    ['Host', listDistinct('host')],
  )
}

function namesOf(families: readonly { readonly family: string }[]): string {
  const names = [...new Set(families.map(({ family }) => family))]
  return names.length > 3 ? `${names.length} families` : formatList(names)
}

function headlineOf({ message }: { readonly message: string }): string {
  return Message.fromJSON(message).headline
}

function regionResultCell({ works, hsms }: RegionRecord): Text {
  if (works !== null) return works ? paint('ok', 'works') : paint('failed', "doesn't work")
  return hsms === 0 ? 'cold, not started' : paint('unknown', 'not known')
}

function formatSeconds(seconds: number | null): string {
  const exact = seconds ?? 0
  return exact < 60 ? `${exact.toFixed(1)} seconds` : formatDuration(exact * 1000)
}
