import { checkFamily, type FamilyCheck } from '../check/check-family.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import type { ChangeRequest, ChangeResult } from '../rotation/change.js'
import { runChange } from '../rotation/run-change.js'
import type { Recovery } from './recovery.js'

/** How a failback has ended. It's `done` only if its check finds the family ready. */
export interface Failback extends Recovery {
  readonly change: ChangeResult
  /** The check is null if the repair didn't end, or after a signal. */
  readonly check: FamilyCheck | null
}

/**
 * Repairs a family and checks it. It leaves pending Regions that work alone, since they may have all
 * the traffic. If the utility can, it compares the keys, because a Region that was away lacks those
 * that were made meanwhile.
 * @throws {LockstepError} as `runChange` does
 */
export async function failBack(
  family: OpenFamily,
  request: Omit<ChangeRequest, 'action'>,
): Promise<Failback> {
  const change = await runChange(family, { ...request, action: 'repair', isFailback: true })
  const { outcome, error } = change
  const unchecked = {
    family: family.settings.name,
    error,
    regions: [],
    findings: [],
    change,
    check: null,
  }
  if (outcome === 'paused' || outcome === 'declined') return { ...unchecked, outcome }
  // A thrown error would say that nothing has changed.
  const check = await orError(checkFamily(family, { skip: request.skip, keys: 'if-possible' }))
  if (check instanceof LockstepError) return { ...unchecked, outcome: 'partial' }

  const checkedAt = isoTime(family.clock.now())
  return {
    ...unchecked,
    outcome: check.state === 'ready' ? outcome : 'partial',
    regions: check.regions.map((one) => ({ ...one, workedAt: one.works ? checkedAt : null })),
    findings: check.findings,
    check,
  }
}
