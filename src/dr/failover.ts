// The `dr failover` command: checks the Regions that aren't lost, repairs them if needed, and starts
// cold ones if a person asks for that.

import { LockstepError, waitForAll, withoutErrors } from '../common/errors.js'
import { cached } from '../common/maps.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { JointChange } from '../rotation/joint-change.js'
import { type ClusterStart, startCluster } from './cold-start.js'
import { concludeFailover, type Failover, findRegionToStart } from './failover-result.js'
import { type FailoverRequest, FamilyFailover } from './family-failover.js'
import { requireStartable } from './start-plan.js'

/**
 * Finds out which Regions work without the lost ones, and repairs those that are stopped or refuse
 * their password. Usually it changes nothing, and needs no admin. If a repair or a start fails, its
 * error is returned rather than thrown, so that the caller still learns which Regions work.
 * @param families must have been opened with the lost Regions among those to skip
 * @throws {LockstepError} `USAGE` or `INTERRUPTED`, before anything has changed
 */
export async function failOver(
  families: Families,
  request: FailoverRequest,
): Promise<FamilyOutcome<Failover>[]> {
  requireStartable(families, request.start ?? [])
  // Check all families first, so that repairing one can't delay the news that another works.
  const checked = await families.readEach((family, skip) =>
    FamilyFailover.check(family, skip, request),
  )
  const runs = withoutErrors(checked.map(({ result }) => result))
  function runOf(family: OpenFamily): FamilyFailover | undefined {
    return runs.find((run) => run.family === family)
  }

  const joint = new JointChange(families, request)
  const starts = runs.flatMap((run) => run.starts)
  if (checked.length > 1 || starts.length > 0)
    await joint.preview((family) => runOf(family)?.neededRepair() ?? null)
  const isConfirmed = await joint.confirm(
    starts.length > 0 ? (plans) => request.confirmAll(plans, starts) : undefined,
  )
  await families.changeEach(async (family) => runOf(family)?.repair(joint))
  if (isConfirmed) {
    // All clusters start at once, and each only once, however many families share it.
    const begun = new Map<string, Promise<ClusterStart>>()
    for (const run of runs)
      run.beginStart((cluster) =>
        cached(begun, cluster.clusterId, () => startCluster(run.family, cluster)),
      )
    await families.changeEach(async (family) => runOf(family)?.finishStart())
  }

  // Listing the backups can take long, so it comes after the logins and the repairs.
  const ends = await waitForAll(runs.map((run) => run.end()))
  const toStart = [...new Set(ends.flatMap((end) => findRegionToStart(end) ?? []))]
  const results = ends.map((end) => concludeFailover(end, toStart))
  return checked.map(({ family, result }) => ({
    family,
    result: result instanceof LockstepError ? result : (results[runs.indexOf(result)] as Failover),
  }))
}
