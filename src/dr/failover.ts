// The `dr failover` command: checks the Regions that aren't lost, repairs them if needed, and starts
// cold ones if a person asks for that.

import { endingOf, Failure } from '../advice/ending.js'
import { waitForAll, withoutErrors } from '../common/errors.js'
import { cached } from '../common/maps.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { planJointly } from '../rotation/joint-plan.js'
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
): Promise<(Failover | Failure)[]> {
  requireStartable(families, request.start ?? [])
  // Check all families first, so that repairing one can't delay the news that another works.
  const checked = await families.readEach((family, skip) =>
    FamilyFailover.check(family, skip, request),
  )
  const runs = withoutErrors(checked.map(({ result }) => result))
  function runOf(family: OpenFamily): FamilyFailover | undefined {
    return runs.find((run) => run.family === family)
  }

  const joint = await planJointly(families, async (family) => runOf(family)?.planRepair() ?? null)
  const starts = runs.flatMap((run) => run.starts)
  const isConfirmed =
    joint.summaries.length + starts.length > 0 &&
    (await request.confirm(joint.summaries, starts)) &&
    !request.dryRun
  await families.changeEach(async (family) => runOf(family)?.repair(joint, isConfirmed))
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
  return checked
    .map(endingOf)
    .map((run) => (run instanceof Failure ? run : (results[runs.indexOf(run)] as Failover)))
}
