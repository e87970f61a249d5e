import { checkFamily, type FamilyCheck } from '../check/check-family.js'
import { LockstepError, orError } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import type { ChangeRequest, ChangeResult } from '../rotation/change.js'
import { runChange } from '../rotation/run-change.js'

/** How a failback's repair has ended, and what its check has found. */
export interface Failback extends ChangeResult {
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
  const change = await runChange(family, { ...request, action: 'repair', leavesPending: true })
  if (change.outcome === 'paused' || change.outcome === 'declined')
    return { ...change, check: null }
  // A thrown error would say that nothing has changed.
  const check = await orError(checkFamily(family, { skip: request.skip, keys: 'if-possible' }))
  return { ...change, check: check instanceof LockstepError ? null : check }
}
