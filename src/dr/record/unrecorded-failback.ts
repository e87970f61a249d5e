// A failback without `--out` leaves a record's outage open. The states know that it has ended.

import { LockstepError } from '../../core/errors/errors.js'
import { formatMinute } from '../../core/text/format.js'
import type { Families } from '../../family/context/families.js'
import { readFamily, readRegionsWaitingForLost } from '../../family/regions/read-family.js'
import { readableRegions } from '../../family/regions/region.js'
import type { CommandResult } from '../../family/results/command-result.js'
import { Findings } from '../../family/results/findings.js'
import type { RegionState } from '../../family/state/document.js'
import { type EndedOutage, firstEndAfter } from '../../family/state/outages.js'
import { hasEndedOutage, type RecordableResult } from './record.js'
import type { RunRecord } from './record-schema.js'

type StatesByFamily = ReadonlyMap<string, readonly RegionState[]>

/**
 * Reads each family's states, and waits for a lost Region only as long as the command itself does. It
 * leaves out what it can't read, which that command will report.
 */
export async function readStates(
  families: Families,
  command: RunRecord['command'],
): Promise<StatesByFamily> {
  const outcomes = await families.runEach(async (family, skip) =>
    command === 'failback'
      ? readRegionsWaitingForLost(family, skip)
      : (await readFamily(family, skip)).allRegions,
  )
  return new Map(
    outcomes.map(({ family, result }) => {
      const regions = result instanceof LockstepError ? [] : readableRegions(result)
      return [family, regions.map(({ state }) => state.document)]
    }),
  )
}

/** Returns a family's outage if its states have the failback that these runs lack. */
export function findUnrecordedEnd(
  runs: readonly RunRecord[],
  name: string,
  statesByFamily: StatesByFamily,
): EndedOutage | undefined {
  const since = lastSeenOpen(runs, name)
  return since === undefined ? undefined : firstEndAfter(statesByFamily.get(name) ?? [], since)
}

/** Adds what the states know of an earlier failback to the results of one that had nothing to do. */
export async function withUnrecordedEnds(
  runs: readonly RunRecord[],
  families: Families,
  results: readonly CommandResult[],
): Promise<readonly RecordableResult[]> {
  const repetitions = results.filter(
    ({ family, outcome }) => outcome === 'up-to-date' && lastSeenOpen(runs, family),
  )
  if (repetitions.length === 0) return results
  const statesByFamily = await readStates(families, 'failback')
  return results.map((result) => {
    const outage =
      repetitions.includes(result) && findUnrecordedEnd(runs, result.family, statesByFamily)
    if (!outage) return result
    const { at, by, givenUp = [] } = outage.ended
    const findings = new Findings(null)
    findings.note(
      'NOT_CHECKED',
      `${by} failed back on ${formatMinute(at)}, but this record lacks that run's logins and keys`,
    )
    return { ...result, lost: outage.lost, givenUp, findings: findings.all }
  })
}

/** Returns when a run last saw a family failed over, or undefined if the runs have no open outage. */
function lastSeenOpen(runs: readonly RunRecord[], name: string): string | undefined {
  const results = runs.flatMap(({ families, endedAt }) =>
    families.filter(({ family }) => family === name).map((result) => ({ ...result, endedAt })),
  )
  if (results.some(hasEndedOutage)) return undefined
  return results.findLast(({ lost }) => lost.length > 0)?.endedAt
}
