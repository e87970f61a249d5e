// The `dr failover` command: records the outage, checks the Regions that aren't lost, repairs them
// if needed, and starts cold ones if a person asks for that.

import { getOrCreate } from '../../core/collections.js'
import { LockstepError, settleAll, withoutErrors } from '../../core/errors/errors.js'
import type { Skip } from '../../core/model/skip.js'
import { LockstepCommand } from '../../core/steps/command.js'
import type { Families } from '../../family/context/families.js'
import type { FamilyContext } from '../../family/context/family.js'
import { readFamily } from '../../family/regions/read-family.js'
import { FailedResult, toCommandResult } from '../../family/results/command-result.js'
import { widenFailovers } from '../../next-step/widen-failovers.js'
import { planBatch } from '../../rotation/batch-plan.js'
import { type ClusterStartResult, startCluster } from './cold-start.js'
import type { FailoverRequest } from './failover-request.js'
import { concludeFailover, type FailoverResult } from './failover-result.js'
import { FamilyFailover } from './family-failover.js'
import { findLastRegion, requireStartable } from './start-plan.js'

/**
 * Finds out which Regions work without the lost ones, and repairs those that are stopped or refuse
 * their password. Usually it changes no HSM, and needs no admin. If a repair or a start fails, its
 * error is returned rather than thrown, so that the caller still learns which Regions work.
 * @param families must have been opened with the lost Regions among those to skip
 * @throws {LockstepError} `USAGE` or `INTERRUPTED`, before any HSM has changed
 */
export async function failOver(
  families: Families,
  request: FailoverRequest,
): Promise<(FailoverResult | FailedResult)[]> {
  requireStartable(families, request.start ?? [])
  // Check all families first, so that repairing one can't delay the news that another works.
  const outcomes = await families.runEach(async (family, skip) =>
    FamilyFailover.begin(family, await withLostRegions(family, skip, request), request),
  )
  const runs = withoutErrors(outcomes.map(({ result }) => result))
  const isAnyLost = request.lost.length > 0 || runs.some(({ skip }) => skip.lost.length > 0)
  if (!isAnyLost && runs.length === outcomes.length) throw nothingLostError()
  function runOf(family: FamilyContext): FamilyFailover | undefined {
    return runs.find((run) => run.family === family)
  }

  // Spare clusters would compete with a family's last Region for AWS's quota of HSMs, and for the
  // admin of a shared cluster. A family whose settings have a mistake may need its last Region too.
  const onlyLast =
    families.opened.length < families.names.length ||
    runs.some((run) => findLastRegion(run, request.start))
  await settleAll(runs.map((run) => run.planStarts(onlyLast)))
  const batch = await planBatch(families, async (family) => runOf(family)?.planRepair() ?? null)
  const starts = runs.flatMap((run) => run.startPlans)
  const isConfirmed =
    batch.summaries.length + starts.length > 0 &&
    (await request.confirm(batch.summaries, starts)) &&
    !request.dryRun
  await families.changeEach(async (family) => runOf(family)?.repair(batch, isConfirmed))
  if (isConfirmed) {
    // All clusters start in parallel, and each only once, however many families share it.
    const startsByCluster = new Map<string, Promise<ClusterStartResult>>()
    for (const run of runs)
      run.beginStart((cluster) =>
        getOrCreate(startsByCluster, cluster.clusterId, () => startCluster(run.family, cluster)),
      )
    await families.changeEach(async (family) => runOf(family)?.finishStart())
  }

  // Listing the backups can take long, so it comes after the logins and the repairs.
  await settleAll(runs.map((run) => run.summarize()))
  const results = outcomes
    .map(toCommandResult)
    .map((run) => (run instanceof FailedResult ? run : concludeFailover(run)))
  return widenFailovers(families.opened, results)
}

/**
 * Adds a family's lost Regions to its `skip`: those of `--lost`, or else those that it remembers.
 */
async function withLostRegions(
  family: FamilyContext,
  skip: Skip,
  request: FailoverRequest,
): Promise<Skip> {
  const namedRegions = family.settings.regions.filter((region) => request.lost.includes(region))
  const lost = namedRegions.length > 0 ? namedRegions : (await readFamily(family, skip)).skip.lost
  if (lost.length === 0 && request.lost.length === 0 && !request.all)
    throw nothingLostError(family.command('status'))
  const toStart = lost.find((region) => request.start?.includes(region))
  if (toStart)
    throw new LockstepError(
      'USAGE',
      `${family.settings.name} is failed over from ${toStart}`,
      `To start ${toStart}, name the Regions that are lost now with --lost.`,
    )
  return skip.withRegions(lost).withLost(lost)
}

function nothingLostError(status = new LockstepCommand('status')): LockstepError {
  return new LockstepError('USAGE', 'lockstep knows of no lost Region', {
    instruction: 'Name it with --lost REGION. To see which Regions answer:',
    command: status,
  })
}
