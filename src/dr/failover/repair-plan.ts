// Plans the change with which a failover repairs the Regions that don't work. It depends on no other
// Region, unless a whole cluster has lost a user. Only a copy keeps that user's keys.

import { catchExpected, LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Skip } from '../../core/model/skip.js'
import type { FamilyContext } from '../../family/context/family.js'
import type { ChangeRequest } from '../../rotation/model/change.js'
import { countUncopiedUsers } from '../../rotation/plan/predict-writes.js'
import { type PlannedChange, planChange } from '../../rotation/run-change.js'
import { failoverKind } from './kind.js'

/**
 * Plans the repair of the Regions that a request doesn't skip. If that would create a lost user, it
 * prefers a plan that copies the user from a working Region, unless that has a blocker or must wait.
 * @param working the skipped Regions that a user could be copied from
 * @param started see `failoverKind`
 */
export async function planFailoverRepair(
  family: FamilyContext,
  request: ChangeRequest & { readonly skip: Skip },
  working: readonly RegionName[],
  started: readonly RegionName[] = [],
): Promise<PlannedChange> {
  const plan = await planChange(family, failoverKind(started), request)
  const uncopied = plan.blocker ? 0 : countUncopiedUsers(plan)
  if (uncopied === 0) return plan
  await plan.sessions.close()

  let sources = working
  while (sources.length > 0) {
    const skip = request.skip.withoutRegions(sources)
    const copying = await catchExpected(
      planChange(family, failoverKind(started, sources), { ...request, skip }),
    )
    if (copying instanceof LockstepError) break
    await copying.sessions.close()
    const { blocker, regionBlockers, summary } = copying
    if (!blocker && !summary.wait) return countUncopiedUsers(copying) < uncopied ? copying : plan
    const usable = sources.filter(
      (name) => !regionBlockers.has(name) && !summary.wait?.regions.includes(name),
    )
    if (usable.length === sources.length) break
    sources = usable
  }
  return plan
}
