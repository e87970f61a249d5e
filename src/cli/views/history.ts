// A family's history, for `history` and the page of `check`.

import { parseArn } from '../../aws/arn.js'
import { formatList, formatMinute } from '../../core/text/format.js'
import type { HistoryEntry } from '../../family/regions/history-entries.js'
import type { HistoryReport } from '../../status/history-report.js'
import type { Block } from '../render/blocks.js'
import { Headline, Marked, paragraphs, Table } from '../render/blocks.js'

const KIND_LABELS: Record<HistoryEntry['kind'], string> = {
  adopt: 'stored current password',
  rotate: 'rotation',
  'rotate-admin': 'admin rotation',
  rollback: 'rollback',
  failover: 'failover from',
  failback: 'failback to',
}

const LEFT_OUT_REASONS: Record<HistoryReport['leftOut'][number]['state'], string> = {
  lost: 'you have failed over from it',
  skipped: 'you skipped it',
  unknown: "it can't be read",
}

/** Matches the IDs and timestamps after which ECS, EC2 and AWS's SDKs name a role's session. */
const GENERATED_NAME = /[0-9a-f]{12}|\d{10}/

/** Renders the history as a table, and names the Regions that it doesn't cover. */
export function renderHistory(
  { family, history, leftOut, adminError }: HistoryReport,
  verbose = false,
): Block[] {
  const gaps = leftOut.map(
    ({ region, state, error }) =>
      new Marked(
        'warning',
        `${region} is left out, because ${LEFT_OUT_REASONS[state]}`,
        error?.text.lines,
      ),
  )
  if (adminError) {
    const text = "The admins' rotations may be missing, because lockstep can't read admin-state"
    gaps.push(new Marked('warning', text, adminError.text.lines))
  }
  const title =
    history.length > 0 ? `History of ${family}` : `Found no rotation or failover of ${family}`
  return paragraphs(new Headline(null, title), historyTable(history, verbose), gaps)
}

/**
 * Returns a row for each entry. Its times are absolute even at a terminal, to compare them with
 * logs.
 * @param inFull whether to show whole ARNs, and where a rotation's password came from
 */
export function historyTable(history: readonly HistoryEntry[], inFull: boolean): Table {
  const rows = history.map((entry) => [
    formatMinute(entry.at).replace(' UTC', ''),
    describeEntry(entry, inFull),
    describeResult(entry),
    inFull ? entry.by : shortCallerName(entry.by),
    entry.reason ?? '',
  ])
  return new Table(['When (UTC)', 'What', 'Result', 'By', 'Reason'], rows)
}

/** The state knows only that an outage is over, and not whether its commands have succeeded. */
function describeResult({ kind, result }: HistoryEntry): string {
  const isOutage = kind === 'failover' || kind === 'failback'
  return isOutage && result === 'done' ? 'ended' : result.replace('-', ' ')
}

function describeEntry({ kind, regions, givenUp, isGiven }: HistoryEntry, inFull: boolean): string {
  if (givenUp && regions?.length)
    return `failback to ${formatList(regions)}, gave up ${formatList(givenUp)}`
  if (givenUp) return `gave up ${formatList(givenUp)}`
  if (regions) return `${KIND_LABELS[kind]} ${formatList(regions)}`
  if (inFull && kind === 'rotate' && isGiven !== undefined)
    return `rotation to a ${isGiven ? 'given' : 'generated'} password`
  return KIND_LABELS[kind]
}

/**
 * Returns the name of the caller's user or session, or of its role if a machine has named the
 * session.
 */
export function shortCallerName(by: string): string {
  const path = parseArn(by.split(' as ')[0])?.resource.split('/') ?? []
  const [type, role, session = ''] = path
  return (type === 'assumed-role' && GENERATED_NAME.test(session) ? role : path.at(-1)) || by
}
