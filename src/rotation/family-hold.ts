// Decides whether a family holds back the others of a rotation, resume or repair with `--all`.
// Families often share their hooks, so what has taken one family down would take the next down too.

import { hasCode } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { formatDuration, formatList } from '../core/text/format.js'
import { HookFailure } from '../family/context/hooks.js'
import type { Region } from '../family/regions/region.js'
import { isStoppedByDeadRun, type RegionStatus, type Status } from '../family/regions/status.js'
import type { CommandResult } from '../family/results/command-result.js'
import { isAfterChangeOwed } from '../family/state/document.js'
import { LeaseLostError } from '../family/state/stored-state.js'
import { type ChangeResult, isChangeResult } from './model/change.js'

/** How long a `before-change` may take to fail, if a job is to go on with the next family. */
const MAX_QUICK_FAILURE_MS = 5 * 60_000

/**
 * Returns why a family holds the others back, as far as its states show, or null if it doesn't. A
 * Region whose lease a seemingly healthy run holds counts only while it waits for `after-change`,
 * since that run may hang in the hook, or may just have been killed there on another host.
 */
export function reasonToHold(status: Status): string | null {
  if (isStoppedByDeadRun(status)) return describeTrouble(status, status.regions)
  return describeTrouble(
    status,
    status.regions.filter(({ inUse, owesAfterChange }) => !inUse || owesAfterChange),
  )
}

/**
 * Returns why a family that is failed over holds the others back, or null if it doesn't. A person
 * may have failed over because a hook had failed, which the lost Region's state then still says.
 */
export function reasonToHoldInOutage(family: string, regions: readonly Region[]): string | null {
  const failed = regions.filter(
    ({ state: { document } }) =>
      isAfterChangeOwed(document) && String(document.changing?.error) === 'HOOK_FAILED',
  )
  const names = formatList(failed.map(({ name }) => name))
  return names ? `the after-change of ${family} has failed in ${names}` : null
}

/** Returns why a family that this run has changed holds the others back, or null if it doesn't. */
export function reasonToHoldAfter(result: CommandResult | ChangeResult): string | null {
  const { family, error } = result
  // A takeover may be a failover, and then no Region should be stopped.
  if (error instanceof LeaseLostError) return `another run has taken over ${family}`
  if (!isChangeResult(result)) return null
  if (hasCode(error, 'LOGIN_REFUSED') && result.undone.length === 0)
    return `a login of ${family} was refused after its change`
  // The status says nothing about a Region that has stopped answering, but the run knows.
  if (result.stopped.length > 0) return describeStopped(family, result.stopped)
  const { regions } = result.status
  if (hasCode(error, 'HOOK_FAILED') && regions.some(({ state }) => state === 'unknown'))
    return `a hook of ${family} has failed`
  return describeTrouble(result.status, regions)
}

/**
 * Returns a reason to hold the others back if a family's `before-change` has timed out, or was slow
 * to fail, and otherwise null. The stage is undone by then, but the same hook could keep each further
 * family down for just as long. A quick failure costs little, and may be this family's own mistake.
 */
export function reasonToHoldAfterSlowHook({ family, error }: CommandResult): string | null {
  if (!(error instanceof HookFailure) || error.hook !== 'before-change') return null
  if (error.hasTimedOut) return `the before-change of ${family} has timed out`
  if (error.tookMs <= MAX_QUICK_FAILURE_MS) return null
  return `the before-change of ${family} has failed after ${formatDuration(error.tookMs)}`
}

function describeTrouble(status: Status, regions: readonly RegionStatus[]): string | null {
  function namesWhere(test: (region: RegionStatus) => boolean): RegionName[] {
    return regions.filter(test).map(({ region }) => region)
  }

  const stopped = namesWhere((region) => region.stopped)
  if (stopped.length > 0) return describeStopped(status.family, stopped)
  const owing = namesWhere((region) => region.owesAfterChange)
  if (owing.length > 0)
    return `the after-change of ${status.family} hasn't succeeded in ${formatList(owing)}`
  const locked = namesWhere((region) => isLockedOut(region, status))
  if (locked.length > 0) return `a login of ${status.family} was refused in ${formatList(locked)}`
  return null
}

function describeStopped(family: string, regions: readonly RegionName[]): string {
  return `the applications of ${family} are stopped in ${formatList(regions)}`
}

/**
 * Tells whether a Region's applications seem to have locked their user. A secret with a password
 * that lockstep didn't set is only that family's own mistake, and so is a single HSM that refuses
 * outside a change.
 */
function isLockedOut(
  { condition, published, pausedBy }: RegionStatus,
  { unfinished }: Status,
): boolean {
  if (pausedBy === 'LOGIN_REFUSED') return true
  if (published === 'other') return false
  return condition === 'refuses' || (condition === 'degraded' && unfinished !== null)
}
