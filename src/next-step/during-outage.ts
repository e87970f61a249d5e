// The advice for a family that is failed over. It all leads to the failback.

import { DESIRED_HSMS } from '../core/model/cluster-health.js'
import { isColdOutside } from '../family/regions/status.js'
import { type Advice, type ChangeAdvice, withAlternative } from './advice.js'
import {
  adviceForDrift,
  adviceForRunOnThisHost,
  adviceForUnfinishedChange,
  failbackAction,
  waitOrTakeOver,
} from './change-advice.js'
import type { AdviceInputs } from './facts.js'
import type { Reason } from './instructions.js'

/** Advises the failback if a lost Region answers again, and returns null otherwise. */
export function adviceForReturnedRegion(inputs: AdviceInputs): Advice | null {
  if (inputs.returned.length === 0) return null
  const wait = adviceForRunOnThisHost(inputs)
  if (wait) return withAlternative(wait, adviceForColdCluster(inputs))
  const failback = adviceForDrift(inputs) ?? adviseFailback(inputs)
  if (inputs.isInUse) return waitOrTakeOver(failback)
  // That AWS answers doesn't show that the Region is usable, so the others may still be needed.
  return withAlternative(failback, adviceForRemainingRegions(inputs))
}

/** Advises what is left of the failover, or else the failback. Returns null outside an outage. */
export function adviceForOutage(inputs: AdviceInputs): Advice | null {
  if (inputs.status.outage === null) return null
  // A person who rotates during an outage, as after a leak, may not be able to wait for its end.
  const isResumable = inputs.changeOutcome === 'paused' && !inputs.rerunAfterPause
  return withAlternative(
    adviceForRemainingRegions(inputs) ?? adviseFailback(inputs),
    isResumable ? adviceForUnfinishedChange(inputs) : null,
  )
}

/**
 * Advises a failback for when the lost Regions are back. Only a person can tell when that is, even
 * if AWS answers there.
 */
export function adviseFailback(inputs: AdviceInputs): ChangeAdvice {
  const lostAgain = inputs.unreachable.filter((name) => inputs.skip.lost.includes(name))
  return {
    action: failbackAction(inputs),
    reason: reasonToFailBack(inputs),
    preconditions: lostAgain.length > 0 ? [{ type: 'regions-usable', names: lostAgain }] : [],
  }
}

/**
 * Advises giving a cold cluster its HSMs: one that has only the first, or any if no cluster runs.
 * The next choice is a Region that has only backups, and the last is one that has no backup. Returns
 * null if there is nothing to start.
 */
export function adviceForColdCluster(inputs: AdviceInputs): Advice | null {
  const { family, skip, status, withoutBackup = [] } = inputs
  const clusters = status.regions.flatMap(({ region, clusters }) =>
    clusters.map(({ role, hsms }) => ({ region, role, count: hsms.length })),
  )
  const isAllCold = skip.flagValues.length === 0 && clusters.every(({ count }) => count === 0)
  const unstarted = clusters.filter(
    ({ role, count }) => role === 'cold' && count < DESIRED_HSMS && (count > 0 || isAllCold),
  )
  const withBackups = family.settings.backupRegions.filter(
    ({ region }) => !skip.lost.includes(region),
  )
  const candidates = [...unstarted, ...(isColdOutside(status, skip.lost) ? withBackups : [])]
  const chosen = candidates.find(({ region }) => !withoutBackup.includes(region)) ?? candidates[0]
  if (chosen === undefined) return null
  const start = [chosen.region]
  const startsLastRegion = isColdOutside(status, [...skip.lost, ...start])
  return {
    action: {
      type: 'dr failover',
      lost: skip.lost,
      start,
      skip: skip.flagValues,
      startsLastRegion,
      // For any other Region, `--all` would start the other families' clusters too, or only theirs.
      onlyThisFamily: !startsLastRegion,
    },
    reason: { type: 'too-few-hsms', names: start },
  }
}

/** Advises another failover if a Region that wasn't lost lacks HSMs, or doesn't work. */
function adviceForRemainingRegions(inputs: AdviceInputs): Advice | null {
  const { skip, isAnyBroken } = inputs
  if (skip.lost.length === 0) return null
  const failOverAgain: Advice = {
    action: { type: 'dr failover', lost: skip.lost, skip: skip.flagValues },
    reason: 'broken-during-outage',
  }
  return adviceForColdCluster(inputs) ?? (isAnyBroken ? failOverAgain : null)
}

function reasonToFailBack({ returned, skip, status, rerunAfterPause }: AdviceInputs): Reason {
  if (rerunAfterPause?.kind === 'failback') return 'failback-paused'
  if (returned.length > 0) return { type: 'returned', names: returned.map(({ name }) => name) }
  if (skip.lost.length > 0) return { type: 'lost', names: skip.lost }
  return { type: 'no-longer-named', names: status.outage?.lost ?? [] }
}
