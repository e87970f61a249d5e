import pLimit from 'p-limit'
import { allSettled } from '../common/all-settled.js'
import { LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import { shareCluster } from '../family/settings.js'
import type { ChangeResult, PlanSummary } from './change.js'
import { runChange } from './run-change.js'
import { type IdleResult, type JobRequest, rotateIfDue } from './schedule.js'

/** What `rotate start --all` was asked to do. `skip` has Regions, which a family needn't have. */
export interface AllRequest extends JobRequest {
  readonly due?: boolean | undefined
  /** Gets a family's result as soon as its run has ended. After a signal, no further one starts. */
  onEnd?(result: FamilyResult): void
}

/** How one of several families has ended. It has `failed` if its own run would have thrown. */
export type FamilyResult = { readonly family: string } & (
  | ChangeResult
  | IdleResult
  | { readonly outcome: 'failed'; readonly error: LockstepError; readonly status: null }
  | { readonly outcome: 'unscheduled'; readonly error: null; readonly status: null }
)

const FAMILIES_AT_ONCE = 4

/**
 * Rotates several families, and returns their results in the order of `names`. One's error doesn't
 * stop the others. With `due`, those without `every` are left alone.
 * @throws {LockstepError} `USAGE` if `skip` has an HSM, or a Region that no family has
 */
export async function rotateAll(
  names: readonly string[],
  open: (name: string) => Promise<OpenFamily>,
  request: AllRequest,
): Promise<FamilyResult[]> {
  const results: FamilyResult[] = []
  const families: OpenFamily[] = []
  for (const name of names) {
    const family = await orError(open(name))
    if (family instanceof LockstepError) results.push(resultOf(name, family))
    else if (!request.due || family.settings.everyMs) families.push(family)
    else results.push({ family: name, outcome: 'unscheduled', error: null, status: null })
  }
  const skipped = families.flatMap((family) => skippedIn(family, request))
  if (request.skip?.some((word) => !skipped.includes(word)))
    throw new LockstepError('USAGE', 'with --all, --skip takes only Regions of the families')
  const limit = pLimit(FAMILIES_AT_ONCE)
  const groups = groupByClusters(families).map((group) => limit(rotateInTurn, group, request))
  results.push(...(await allSettled(groups)).flat())
  return results.sort((a, b) => names.indexOf(a.family) - names.indexOf(b.family))
}

/** Families that share a cluster usually share its admin, whom a failed login for each would lock. */
async function rotateInTurn(group: OpenFamily[], request: AllRequest): Promise<FamilyResult[]> {
  // The states remember a refusal too, but a read right after it may not show it yet.
  let refusedIn: string | undefined

  async function confirm(plan: PlanSummary): Promise<boolean> {
    if (plan.obstacle || refusedIn === undefined) return request.confirm(plan)
    throw new LockstepError('ADMIN_REFUSED', `a cluster refused the admin of family ${refusedIn}`, {
      hints: ['The families share clusters, so correct that one first.'],
    })
  }

  const results: FamilyResult[] = []
  for (const family of group) {
    const { name } = family.settings
    const starts = !family.operator.signal.aborted
    const result = resultOf(name, await orError(rotateOne(family, { ...request, confirm })))
    if (result.error?.code === 'ADMIN_REFUSED') refusedIn ??= name
    if (starts) request.onEnd?.(result)
    results.push(result)
  }
  return results
}

async function rotateOne(
  family: OpenFamily,
  request: AllRequest,
): Promise<ChangeResult | IdleResult> {
  throwIfInterrupted(family.operator.signal)
  const { due, reason, confirm } = request
  const own = { skip: skippedIn(family, request), reason, confirm }
  return due ? rotateIfDue(family, own) : runChange(family, { ...own, action: 'rotate' })
}

/** Puts families that share a cluster, also through a third one, into one group. */
function groupByClusters(families: readonly OpenFamily[]): OpenFamily[][] {
  let groups: OpenFamily[][] = []
  for (const family of families) {
    const joined = groups.filter((group) =>
      group.some((other) => shareCluster(family.settings, other.settings)),
    )
    groups = [...groups.filter((group) => !joined.includes(group)), [...joined.flat(), family]]
  }
  return groups
}

function skippedIn({ settings }: OpenFamily, { skip = [] }: AllRequest): string[] {
  return settings.regions.filter((region) => skip.includes(region))
}

function resultOf(family: string, end: ChangeResult | IdleResult | LockstepError): FamilyResult {
  if (end instanceof LockstepError) return { family, outcome: 'failed', error: end, status: null }
  return { family, ...end }
}
