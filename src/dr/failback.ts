import { checkFamily, type FamilyCheck } from '../check/check-family.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { type ChangeRequest, hasEnded } from '../rotation/change.js'
import { failbackKind } from '../rotation/kinds/failback.js'
import { runChange } from '../rotation/run-change.js'
import type { Recovery } from './recovery.js'

/** What `dr failback` was asked to do. */
export interface FailbackRequest extends Omit<ChangeRequest, 'skip'> {
  /** The Regions that have returned. */
  readonly to: readonly RegionName[]
}

/**
 * The result of a failback. The outcome is `done` only if the final check finds the family ready.
 */
export interface Failback extends Recovery {
  /** Null if the repair didn't run to its end, or if a signal interrupted the check. */
  readonly check: FamilyCheck | null
}

/**
 * Repairs the returning Regions, and those that are cold or down, and then checks the family. Every
 * other Region is left alone, since it may have all the traffic. The check compares keys if the
 * utility can list them, because a Region that was away lacks the keys that were created meanwhile.
 * @throws {LockstepError} `USAGE` if no family has a Region of `to`, or if `--skip` names it too
 */
export async function failBack(
  families: Families,
  request: FailbackRequest,
): Promise<FamilyOutcome<Failback>[]> {
  families.requireIncluded(request.to)
  return families.changeEach((family, skip) => failBackFamily(family, skip, request))
}

async function failBackFamily(
  family: OpenFamily,
  skip: Skip,
  { to, ...request }: FailbackRequest,
): Promise<Failback> {
  // Only check a family that no Region returns to: it may be in the middle of a healthy rotation.
  const returning = to.filter((region) => family.settings.regions.includes(region))
  const change =
    returning.length > 0
      ? await runChange(family, failbackKind(returning), { ...request, skip })
      : null
  const unchecked = {
    family: family.settings.name,
    error: change?.error ?? null,
    regions: [],
    findings: [],
    change,
    next: change?.status.next ?? [],
    check: null,
  }
  if (change !== null && !hasEnded(change)) return { ...unchecked, outcome: change.outcome }
  // Don't let the check throw: to the caller, a thrown error means that nothing was changed.
  const check = await orError(checkFamily(family, { skip, keys: 'if-possible' }))
  if (check instanceof LockstepError) return { ...unchecked, outcome: 'partial' }

  const checkedAt = isoTime(family.clock.now())
  return {
    ...unchecked,
    outcome: check.state === 'ready' && change?.outcome !== 'partial' ? 'done' : 'partial',
    regions: check.regions.map((one) => ({ ...one, workedAt: one.works ? checkedAt : null })),
    findings: check.findings,
    // A check says nothing about what was skipped.
    next: check.state === 'ready' ? unchecked.next : check.next,
    check,
  }
}
