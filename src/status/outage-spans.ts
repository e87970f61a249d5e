// Counts outages as people do: once each, however many commands and families they took.

import type { HistoryEntry } from '../family/regions/history-entries.js'

/** The time from a first failover until the last failback. Times are UTC, ISO 8601. */
export interface OutageSpan {
  readonly at: string
  /** Null while a family is still failed over. */
  readonly endedAt: string | null
  readonly lost: readonly string[]
  readonly families: readonly string[]
  readonly reasons: readonly string[]
}

/**
 * Returns a family's outages, oldest first. A failover that another has replaced lasts as long as that one.
 * @param history newest first
 */
export function listOutageSpans(family: string, history: readonly HistoryEntry[]): OutageSpan[] {
  const spans: OutageSpan[] = []
  for (const { kind, at, result, endedAt, regions = [], reason } of history) {
    if (kind !== 'failover') continue
    const end = result === 'replaced' ? (spans.at(-1)?.endedAt ?? null) : endedAt
    const reasons = reason ? [reason] : []
    spans.push({ at, endedAt: end, lost: regions, families: [family], reasons })
  }
  return mergeOutageSpans(spans)
}

/** Merges the outages that overlap, if they share a lost Region or a family. Returns them oldest first. */
export function mergeOutageSpans(spans: readonly OutageSpan[]): OutageSpan[] {
  let merged: OutageSpan[] = []
  for (const next of sortByStart(spans)) {
    const open = merged.filter(({ endedAt }) => endedAt === null || endedAt >= next.at)
    const related = open.filter(
      ({ lost, families }) =>
        lost.some((region) => next.lost.includes(region)) ||
        families.some((family) => next.families.includes(family)),
    )
    const others = merged.filter((span) => !related.includes(span))
    merged = sortByStart([...others, [...related, next].reduce(joinSpans)])
  }
  return merged
}

function joinSpans(first: OutageSpan, second: OutageSpan): OutageSpan {
  const union = (field: 'lost' | 'families' | 'reasons') => [
    ...new Set([...first[field], ...second[field]]),
  ]
  const ends = [first.endedAt, second.endedAt]
  return {
    at: first.at,
    endedAt: ends.includes(null) ? null : (ends.sort()[1] ?? null),
    lost: union('lost'),
    families: union('families'),
    reasons: union('reasons'),
  }
}

function sortByStart(spans: readonly OutageSpan[]): OutageSpan[] {
  return spans.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))
}
