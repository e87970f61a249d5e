import { requireDistinctAddresses } from '../../clusters/cluster.js'
import { allSettled } from '../../common/all-settled.js'
import { type RunningCluster, runningClusters } from '../../regions/targets.js'
import type { Goal } from './decide.js'
import { inStep, type Run } from './run.js'

/** Sets the stage's passwords on every HSM of its Regions, and verifies them by logins. */
export function setPasswords(run: Run): Promise<void> {
  const { goals, writer } = run
  return inStep(run, 'set', async () => {
    // AWS adds and replaces HSMs at any time, from a backup that may have the old password.
    do {
      await writer.setClusters(clustersOf(goals))
      await refreshClusters(run)
    } while (writer.unverifiedParts(clustersOf(goals)).length > 0)
  })
}

/** Asks AWS anew which HSMs the stage's Regions have. */
export async function refreshClusters(run: Run): Promise<void> {
  const { family, request, sessions, goals } = run
  await allSettled(
    goals.map(async (goal) => {
      const { region } = goal
      region.clusters = await family.listClusters(region.name)
      goal.clusters = runningClusters(
        family.settings,
        region,
        sessions.client.utility,
        request.skip,
      )
    }),
  )
  requireDistinctAddresses(run.regions.flatMap(({ region }) => region.clusters))
}

/** Returns the clusters of these Regions that have HSMs. */
export function clustersOf(goals: readonly Goal[]): RunningCluster[] {
  return goals.flatMap(({ clusters }) => clusters)
}
