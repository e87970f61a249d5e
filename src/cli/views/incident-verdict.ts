// The verdict of an outage's record, which its headline and its sign-off both show.

import { capitalize, formatList } from '../../core/text/format.js'
import {
  failoverResults,
  hasEndedOutage,
  hasSucceeded,
  resultsByFamily,
} from '../../dr/record/record.js'
import type { FamilyRecord, RunRecord } from '../../dr/record/record-schema.js'
import type { Verdict } from '../render/style.js'

/** What a record has of one family's outage. */
interface FamilyOutage {
  readonly family: string
  /** Every attempt to fail over, oldest first. */
  readonly attempts: readonly FamilyRecord[]
  /**
   * The last failover with a result, which one that was killed or couldn't begin doesn't have. An
   * earlier one doesn't count, since it may be that of another drill that used the same file.
   */
  readonly failover: FamilyRecord | undefined
  /** The failback that has ended the outage. */
  readonly failback: FamilyRecord | undefined
  readonly givenUp: readonly string[]
}

/**
 * Says "recovered" if each family's failover has found a working Region, and a failback has ended
 * its outage. Otherwise it says what is missing.
 */
export function verdictOnIncident(runs: readonly RunRecord[]): Verdict {
  const outages = findOutages(runs)
  if (outages.length === 0)
    return { tone: 'warning', text: 'This record has no completed failover' }
  const isRecovered = outages.every(
    ({ failover, failback }) => failover && hasWorkingRegion(failover) && failback,
  )
  return isRecovered ? verdictOnRecovery(outages) : verdictOnGaps(outages)
}

/** Tells whether a run has seen any of the family's Regions work. */
export function hasWorkingRegion({ regions }: FamilyRecord): boolean {
  return regions.some(({ works }) => works)
}

/** Lists the names of families, or counts them if there are more than three. */
export function listFamilies(families: readonly { readonly family: string }[]): string {
  const names = [...new Set(families.map(({ family }) => family))]
  return names.length > 3 ? `${names.length} families` : formatList(names)
}

function findOutages(runs: readonly RunRecord[]): FamilyOutage[] {
  const allFailovers = failoverResults(runs)
  return [...resultsByFamily(runs)].flatMap(([family, results]) => {
    const failovers = allFailovers.filter((result) => result.family === family)
    // `--all` also covers a family that doesn't use the lost Region, or has failed back already.
    if (!results.some(hasLostRegion) && hasLastSucceeded(failovers)) return []
    const attempts = failovers.filter(
      (result) => hasLostRegion(result) || !hasSucceeded(result.outcome),
    )
    return {
      family,
      attempts,
      failover: attempts.findLast(hasLostRegion),
      failback: results.find(hasEndedOutage),
      givenUp: results.flatMap(({ givenUp }) => givenUp),
    }
  })
}

function verdictOnRecovery(outages: readonly FamilyOutage[]): Verdict {
  const givenUp = formatList([...new Set(outages.flatMap((outage) => outage.givenUp))])
  const recovery = `${listFamilies(outages)} recovered from the loss of ${listLost(outages)}`
  const text = givenUp ? `${recovery}, and gave up ${givenUp}` : recovery
  const gaps = [
    outages.some(({ attempts }) => !hasLastSucceeded(attempts)) &&
      "the last failover wasn't complete",
    outages.some(({ failback }) => failback?.outcome === 'up-to-date') &&
      "this record lacks the failback's details",
  ].filter(Boolean)
  const caveats = [
    outages.some(({ failback }) => failback && !hasSucceeded(failback.outcome)) &&
      'with work left to do',
    gaps.length > 0 && `but ${gaps.join(', and ')}`,
  ].filter(Boolean)
  return { tone: caveats.length > 0 ? 'warning' : 'ok', text: [text, ...caveats].join(', ') }
}

function verdictOnGaps(outages: readonly FamilyOutage[]): Verdict {
  const failed = outages.filter(hasFailedFailover)
  const withoutFailover = outages.filter((outage) => !outage.failover && !failed.includes(outage))
  const withoutFailback = outages.filter(({ failback }) => !failback)
  const missing = [
    withoutFailover.length > 0 && `no completed failover of ${listFamilies(withoutFailover)}`,
    withoutFailback.length > 0 &&
      `no completed failback of ${listFamiliesAndLost(withoutFailback, 'to')}`,
  ].filter(Boolean)
  const which = failed.some(({ attempts }) => attempts.length > 1) ? 'the last' : 'the'
  const clauses = [
    failed.length > 0 &&
      `${which} failover of ${listFamiliesAndLost(failed, 'from')} found no working Region`,
    missing.length > 0 && `this record has ${missing.join(', and ')}`,
  ].filter(Boolean)
  // A repetition can fail for a mere expired sign-in, which must not turn a real recovery red.
  const hasNeverWorked = failed.some(({ attempts }) => !attempts.some(hasWorkingRegion))
  return { tone: hasNeverWorked ? 'failed' : 'warning', text: capitalize(clauses.join(', and ')) }
}

function hasFailedFailover({ failover, attempts }: FamilyOutage): boolean {
  if (failover) return !hasWorkingRegion(failover)
  return attempts.some(({ outcome }) => outcome === 'failed')
}

function hasLastSucceeded(attempts: readonly FamilyRecord[]): boolean {
  const last = attempts.at(-1)
  return last !== undefined && hasSucceeded(last.outcome)
}

function hasLostRegion({ lost }: FamilyRecord): boolean {
  return lost.length > 0
}

/** Returns a phrase such as "payments from us-east-1", without the Region if that isn't known. */
function listFamiliesAndLost(outages: readonly FamilyOutage[], direction: 'from' | 'to'): string {
  const lost = listLost(outages)
  return lost ? `${listFamilies(outages)} ${direction} ${lost}` : listFamilies(outages)
}

function listLost(outages: readonly FamilyOutage[]): string {
  return formatList([...new Set(outages.flatMap(({ failover }) => failover?.lost ?? []))])
}
