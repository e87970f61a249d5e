import { hasCode, LockstepError, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { asksForPassphrase } from '../family/settings.js'
import { readRegions } from '../regions/region.js'
import type { RegionStatus, Status } from '../regions/status.js'
import { describeFamily } from '../regions/status.js'
import { TakenOver } from '../state/stored-state.js'
import type { ChangeRequest, ChangeResult } from './change.js'
import { JointChange, type JointRequest } from './joint-change.js'
import { resumeKind } from './kinds/repair.js'
import { rotationKind } from './kinds/rotate.js'
import { type IdleResult, objectionOf, rotateIfDue, runUnlessBlocked } from './schedule.js'

/** What `rotate start --all` was asked to do. */
export interface AllRequest
  extends Pick<ChangeRequest, 'reason' | 'dryRun' | 'asksForCurrent' | 'confirm'> {
  /** Whether to rotate only the families that are due, as with `--due`. */
  readonly due?: boolean | undefined
  /** Called with each family's result as soon as that family's run has ended. */
  onEnd?(result: FamilyResult): void
}

/**
 * How one family's rotation ended. It's `failed` if the run threw an error, `unscheduled` if
 * `--due` was given and the family has no `every`, and `up-to-date` if there was nothing to resume.
 */
export type FamilyResult = { readonly family: string } & (
  | ChangeResult
  | IdleResult
  | { readonly outcome: 'failed'; readonly error: LockstepError; readonly status: null }
  | { readonly outcome: 'unscheduled' | 'up-to-date'; readonly error: null; readonly status: null }
)

/** The part of a request that differs between the families. */
interface OwnRequest {
  readonly skip: Skip
  blockerElsewhere(): string | null
}

const NEEDS_NO_RESUME: readonly RegionStatus['state'][] = ['current', 'empty']

/**
 * Rotates several families. An error in one family doesn't stop the others, unless its applications
 * are down in a Region, or another run has taken the family over. Families often share their hooks,
 * and a takeover may be a failover. So no further rotation begins then, and those under way pause.
 * After a signal, no further family starts either.
 */
export function rotateAll(
  families: Families,
  { onEnd, ...request }: AllRequest,
): Promise<FamilyResult[]> {
  return changeAll(families, onEnd, (family, own) => rotateOne(family, { ...request, ...own }))
}

/**
 * Resumes each family that has a Region that isn't up to date, after one question about all of them.
 * A family in trouble holds back the others, as in `rotateAll`.
 */
export async function resumeAll(
  families: Families,
  { onEnd, ...request }: JointRequest & Pick<AllRequest, 'onEnd'>,
): Promise<FamilyResult[]> {
  const kind = resumeKind()
  const joint = new JointChange(families, request)
  const upToDate = new Set<OpenFamily>()
  await joint.preview(async (family, skip) => {
    const { regions } = await readFamily(family, skip)
    if (regions.every(({ state }) => NEEDS_NO_RESUME.includes(state))) upToDate.add(family)
    return upToDate.has(family) ? null : { kind, skip }
  })
  await joint.confirm()
  return changeAll(families, onEnd, async (family, own) => {
    const { name } = family.settings
    if (upToDate.has(family))
      return { family: name, outcome: 'up-to-date', error: null, status: null }
    const end = await orError(joint.run(family, { kind, ...own }))
    return end instanceof LockstepError ? failed(name, end) : { family: name, ...end }
  })
}

async function changeAll(
  families: Families,
  onEnd: AllRequest['onEnd'],
  changeOne: (family: OpenFamily, own: OwnRequest) => Promise<FamilyResult>,
): Promise<FamilyResult[]> {
  // A family that an earlier run has left stopped holds back those before it in the file too.
  const troubles = new Map<OpenFamily, string | null>()
  await families.readEach(async (family, skip) => {
    troubles.set(family, describeStopped(family, await findStopped(family, skip, null)))
  })
  const ends = await families.changeEach(async (family, skip) => {
    const blockerElsewhere = () =>
      [...troubles].find(([other, trouble]) => other !== family && trouble)?.[1] ?? null
    const result = await changeOne(family, { skip, blockerElsewhere })
    troubles.set(family, await findBlockerForOthers(family, skip, result))
    onEnd?.(result)
    return result
  })
  return ends.map(({ family, result }) =>
    result instanceof LockstepError ? failed(family, result) : result,
  )
}

async function rotateOne(
  family: OpenFamily,
  { due, ...request }: AllRequest & OwnRequest,
): Promise<FamilyResult> {
  const { name, everyMs } = family.settings
  if (due && !everyMs) return { family: name, outcome: 'unscheduled', error: null, status: null }
  const end = await orError(
    due
      ? rotateIfDue(family, request)
      : runUnlessBlocked(family, rotationKind(), request, () =>
          objectionOf(request.blockerElsewhere()),
        ),
  )
  return end instanceof LockstepError ? failed(name, end) : { family: name, ...end }
}

/** Returns why no other family may be stopped now that this one has ended, or null. */
async function findBlockerForOthers(
  family: OpenFamily,
  skip: Skip,
  result: FamilyResult,
): Promise<string | null> {
  const { name } = family.settings
  if (result.error instanceof TakenOver) return `another run has taken over ${name}`
  if (result.outcome !== 'paused')
    return describeStopped(family, await findStopped(family, skip, result.status))
  const isLocked = hasCode(result.error, 'LOGIN_REFUSED') && result.undone.length === 0
  if (isLocked) return `a login of ${name} was refused after its change`
  return describeStopped(family, result.stopped)
}

function describeStopped({ settings }: OpenFamily, regions: readonly RegionName[]): string | null {
  if (regions.length === 0) return null
  return `the applications of ${settings.name} are stopped in ${formatList(regions)}`
}

/**
 * Returns the Regions that are stopped, except those in which another run is still at work.
 * @param known the family's status, or null to read it
 */
async function findStopped(
  family: OpenFamily,
  skip: Skip,
  known: Status | null,
): Promise<RegionName[]> {
  // Don't ask for a passphrase just for this.
  if (known === null && asksForPassphrase(family.settings)) return []
  const status = known ?? (await orError(readFamily(family, skip)))
  if (status instanceof LockstepError) return []
  return status.regions
    .filter(({ stopped, inUse }) => stopped && !inUse)
    .map(({ region }) => region)
}

async function readFamily(family: OpenFamily, skip: Skip): Promise<Status> {
  return describeFamily(family, await readRegions(family, skip))
}

function failed(family: string, error: LockstepError): FamilyResult {
  return { family, outcome: 'failed', error, status: null }
}
