import { catchExpected, hasCode, LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import type { Families } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import { readFamily } from '../family/regions/read-family.js'
import type { RegionStatus, Status } from '../family/regions/status.js'
import { computeStatus } from '../family/regions/status.js'
import type { CommandResult } from '../family/results/command-result.js'
import { toCommandResult, unchangedResult } from '../family/results/command-result.js'
import { asksForPassphrase } from '../family/settings/settings.js'
import { LeaseLostError } from '../family/state/stored-state.js'
import { confirmBatch, planBatch, replanAndApply } from './batch-plan.js'
import { repairKind } from './kinds/repair.js'
import { rotationKind } from './kinds/rotate.js'
import type { ChangeRequest, ChangeResult } from './model/change.js'
import { planChange, runChange } from './run-change.js'
import { rotateIfDue } from './schedule.js'

/** One family's result. It's only a `CommandResult` if the family has failed, or needed no run. */
type FamilyResult = CommandResult | ChangeResult

/** What `rotate start --all` was asked to do. */
export interface RotateAllRequest extends ChangeRequest {
  /** Whether to rotate only the families that are due, as with `--due`. */
  readonly due?: boolean | undefined
  /** Receives each family's result as soon as that family's run has ended. */
  onEnd?(result: FamilyResult): void
}

/** The part of a request that differs between the families. */
interface FamilyRequest {
  readonly skip: Skip
  otherFamilyBlocker(): string | null
}

const NEEDS_NO_RESUME: readonly RegionStatus['state'][] = ['current', 'empty', 'lost']

/**
 * Rotates several families. An error in one family doesn't stop the others, unless its applications
 * are down in a Region, or another run has taken the family over. Families often share their hooks,
 * and a takeover may be a failover. So no further rotation begins then, and those under way pause.
 * After a signal, no further family starts either.
 */
export async function rotateAll(
  families: Families,
  { due, ...request }: RotateAllRequest,
): Promise<FamilyResult[]> {
  // While a family is stopped, no other will begin, so no plan may tell a person to stop
  // applications.
  if (!due && ![...(await readBlockers(families)).values()].some(Boolean))
    return changeBatch(families, request, (family, skip) =>
      planChange(family, rotationKind(), { ...request, skip }),
    )
  return changeAll(families, request, async (family, familyRequest) => {
    const { name, everyMs } = family.settings
    if (!due) return runChange(family, rotationKind(), { ...request, ...familyRequest })
    if (everyMs) return rotateIfDue(family, { ...request, ...familyRequest })
    return { ...unchangedResult(name, 'unscheduled'), reason: 'its settings have no "every"' }
  })
}

/**
 * Resumes each family that has a Region that isn't up to date, after one question about all of
 * them. One family can block the others, as in `rotateAll`.
 *
 * This also repairs a family that is merely behind. A step that suggests `rotate resume --all`
 * doesn't say so, but the plan does.
 */
export async function resumeAll(
  families: Families,
  request: Omit<RotateAllRequest, 'due'>,
): Promise<FamilyResult[]> {
  return changeBatch(families, request, async (family, skip) => {
    const { regions } = await readFamilyStatus(family, skip)
    if (regions.every(({ state }) => NEEDS_NO_RESUME.includes(state))) return null
    return planChange(family, repairKind(), { ...request, skip })
  })
}

/** Plans every family's change, asks one question, and then applies the plans. */
async function changeBatch(
  families: Families,
  request: RotateAllRequest,
  planFamily: Parameters<typeof planBatch>[1],
): Promise<FamilyResult[]> {
  const batch = await planBatch(families, planFamily)
  const isConfirmed = await confirmBatch(batch, request)
  return changeAll(families, request, async (family, familyRequest) => {
    const result = await replanAndApply(batch, family, isConfirmed, familyRequest)
    const reason = 'there is nothing to do'
    return result ?? { ...unchangedResult(family.settings.name, 'up-to-date'), reason }
  })
}

/** Runs each family's change, and keeps track of which families block the others. */
async function changeAll(
  families: Families,
  { onEnd }: RotateAllRequest,
  changeFamily: (family: FamilyContext, familyRequest: FamilyRequest) => Promise<FamilyResult>,
): Promise<FamilyResult[]> {
  const blockers = await readBlockers(families)
  const results = await families.changeEach(async (family, skip) => {
    const otherFamilyBlocker = () =>
      [...blockers].find(([otherFamily, blocker]) => otherFamily !== family && blocker)?.[1] ?? null
    const resultOrError = await catchExpected(changeFamily(family, { skip, otherFamilyBlocker }))
    const result = toCommandResult({ family: family.settings.name, result: resultOrError })
    blockers.set(family, await findBlockerForOthers(family, skip, result))
    onEnd?.(result)
    return result
  })
  return results.map(toCommandResult)
}

/**
 * Reads every family, and returns for each why it blocks the others, or null. That way a family
 * that an earlier run has left stopped also holds back those that come before it in lockstep.yaml.
 */
async function readBlockers(families: Families): Promise<Map<FamilyContext, string | null>> {
  const blockers = new Map<FamilyContext, string | null>()
  await families.readEach(async (family, skip) => {
    blockers.set(family, await readStoppedBlocker(family, skip))
  })
  return blockers
}

/** Returns why no other family may be stopped now that this one has ended, or null. */
async function findBlockerForOthers(
  family: FamilyContext,
  skip: Skip,
  result: FamilyResult,
): Promise<string | null> {
  const { name } = family.settings
  if (result.error instanceof LeaseLostError) return `another run has taken over ${name}`
  if (!('status' in result)) return readStoppedBlocker(family, skip)
  if (result.outcome !== 'paused') return describeStopped(family, regionsLeftStopped(result.status))
  const isLocked = hasCode(result.error, 'LOGIN_REFUSED') && result.undone.length === 0
  if (isLocked) return `a login of ${name} was refused after its change`
  return describeStopped(family, result.stopped)
}

function describeStopped(
  { settings }: FamilyContext,
  regions: readonly RegionName[],
): string | null {
  if (regions.length === 0) return null
  return `the applications of ${settings.name} are stopped in ${formatList(regions)}`
}

/** Reads a family, and says where its applications were left stopped, if anywhere. */
async function readStoppedBlocker(family: FamilyContext, skip: Skip): Promise<string | null> {
  // Don't ask for a passphrase just for this.
  if (asksForPassphrase(family.settings)) return null
  const status = await catchExpected(readFamilyStatus(family, skip))
  return status instanceof LockstepError
    ? null
    : describeStopped(family, regionsLeftStopped(status))
}

/** Returns the Regions that are stopped, except those in which another run is still at work. */
function regionsLeftStopped({ regions }: Status): RegionName[] {
  return regions
    .filter(({ stopped, owesAfterChange, inUse }) => (stopped || owesAfterChange) && !inUse)
    .map(({ region }) => region)
}

async function readFamilyStatus(family: FamilyContext, requestedSkip: Skip): Promise<Status> {
  const { allRegions, skip } = await readFamily(family, requestedSkip)
  return computeStatus(family, allRegions, skip)
}
