import { LockstepError, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { asksForPassphrase } from '../family/settings.js'
import { readStatus } from '../regions/status.js'
import { TakenOver } from '../state/stored-state.js'
import type { ChangeRequest, ChangeResult } from './change.js'
import { type IdleResult, rotateIfDue, runUnlessBlocked } from './schedule.js'

/** What `rotate start --all` was asked to do. */
export interface AllRequest extends Pick<ChangeRequest, 'reason' | 'asksForCurrent' | 'confirm'> {
  /** Whether to rotate only the families that are due, as with `--due`. */
  readonly due?: boolean | undefined
  /** Called with each family's result as soon as that family's run has ended. */
  onEnd?(result: FamilyResult): void
}

/**
 * How one family's rotation ended. It's `failed` if the run threw an error, and `unscheduled` if
 * `--due` was given and the family has no `every`.
 */
export type FamilyResult = { readonly family: string } & (
  | ChangeResult
  | IdleResult
  | { readonly outcome: 'failed'; readonly error: LockstepError; readonly status: null }
  | { readonly outcome: 'unscheduled'; readonly error: null; readonly status: null }
)

/**
 * Rotates several families. An error in one family doesn't stop the others, unless it leaves a
 * Region stopped, or another run has taken the family over. Families often share their hooks, and a
 * takeover may be a failover. So no further rotation begins then, and those under way pause. After
 * a signal, no further family starts either.
 */
export async function rotateAll(
  families: Families,
  { onEnd, ...request }: AllRequest,
): Promise<FamilyResult[]> {
  let trouble: string | null = null
  const ends = await families.inTurn(async (family, skip) => {
    const result = await rotateOne(family, { ...request, skip, troubleElsewhere: () => trouble })
    const own = await findTrouble(family, skip, result)
    trouble ??= own
    onEnd?.(result)
    return result
  })
  return ends.map(({ family, result }) =>
    result instanceof LockstepError ? failed(family, result) : result,
  )
}

async function rotateOne(
  family: OpenFamily,
  { due, ...request }: AllRequest & { skip: Skip; troubleElsewhere(): string | null },
): Promise<FamilyResult> {
  const { name, everyMs } = family.settings
  if (due && !everyMs) return { family: name, outcome: 'unscheduled', error: null, status: null }
  const end = await orError(
    due
      ? rotateIfDue(family, request)
      : runUnlessBlocked(family, { ...request, action: 'rotate' }, request.troubleElsewhere),
  )
  if (end instanceof LockstepError) return failed(name, end)
  // This family's own next step would stop a Region, which must wait for the other family too.
  if (end.outcome === 'blocked' && end.reason === request.troubleElsewhere())
    return { family: name, ...end, status: { ...end.status, next: [] } }
  return { family: name, ...end }
}

/** Returns why no other family may be stopped now that this one has ended, or null. */
async function findTrouble(
  family: OpenFamily,
  skip: Skip,
  result: FamilyResult,
): Promise<string | null> {
  const { name } = family.settings
  if (result.error instanceof TakenOver) return `another run has taken over ${name}`
  const stopped =
    result.outcome === 'paused' ? result.stopped : await findLeftStopped(family, skip, result)
  if (stopped.length === 0) return null
  return `the applications of ${name} are stopped in ${formatList(stopped)}`
}

/** Returns the Regions that are stopped, except those in which another run is still at work. */
async function findLeftStopped(
  family: OpenFamily,
  skip: Skip,
  result: FamilyResult,
): Promise<RegionName[]> {
  // Don't ask for a passphrase just for this.
  if (result.status === null && asksForPassphrase(family.settings)) return []
  const status = result.status ?? (await orError(readStatus(family, skip)))
  if (status instanceof LockstepError) return []
  return status.regions
    .filter(({ stopped, inUse }) => stopped && !inUse)
    .map(({ region }) => region)
}

function failed(family: string, error: LockstepError): FamilyResult {
  return { family, outcome: 'failed', error, status: null }
}
