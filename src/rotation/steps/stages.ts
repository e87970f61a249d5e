import { requireDistinctAddresses } from '../../clusters/cluster.js'
import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import type { Step } from '../../common/operator.js'
import { partsWith, runningClusters, type StagePart, stagesOf } from '../../regions/targets.js'
import { bakeTimeOf } from '../plan/intent.js'
import type { Goal } from './decide.js'
import { inStep, type Run } from './run.js'
import { waitFor } from './waits.js'

/** Sets the goals' passwords on every HSM, and verifies them. A fault stops it before the next stage. */
export async function setInStages(run: Run): Promise<void> {
  const clusters = run.goals.flatMap((goal) => goal.clusters)
  const { source, canary, rollout } = stagesOf(run.family.settings, clusters)
  await setStage(run, 'source', source)
  pauseIfAsked(run, 'canary')
  await setStage(run, 'canary', canary)
  await bake(run, [...source, ...canary])
  pauseIfAsked(run, 'rollout')
  await setStage(run, 'rollout', rollout)
  await setNewHsms(run)
}

async function setStage(run: Run, step: Step, parts: readonly StagePart[]): Promise<void> {
  if (parts.length > 0) await inStep(run, step, () => run.writer.setStage(parts))
}

function pauseIfAsked({ request }: Run, stage: Step): void {
  if (request.pauseBefore === stage)
    throw new LockstepError('INTERRUPTED', `you asked to stop before the ${stage}`)
}

/** Waits, and verifies again. If an application that wasn't stopped has locked the user, the run pauses. */
async function bake(run: Run, done: readonly StagePart[]): Promise<void> {
  const { family, request, sessions, writer } = run
  const limitMs = bakeTimeOf(family.settings, request)
  if (limitMs === 0) return
  await inStep(run, 'bake', async () => {
    // An idle connection may be dropped, and no admin should stay logged in for that long.
    await sessions.close()
    await waitFor(family, { what: 'the bake time to end', limitMs })
    for (const part of done) await writer.verifyAgain(part)
  })
}

/** AWS adds and replaces HSMs at any time, from a backup that may have the old password. */
async function setNewHsms(run: Run): Promise<void> {
  const { goals, writer } = run
  for (;;) {
    await allSettled(goals.map((goal) => refreshClusters(run, goal)))
    const clusters = goals.flatMap((goal) => goal.clusters)
    const parts = partsWith(clusters, (target) => writer.verifiedAt([target]) === null)
    if (parts.length === 0) return
    requireDistinctAddresses(goals.flatMap(({ region }) => region.clusters))
    await setStage(run, 'rollout', parts)
  }
}

async function refreshClusters({ family, request, sessions }: Run, goal: Goal): Promise<void> {
  const { region } = goal
  region.clusters = await family.listClusters(region.name)
  goal.clusters = runningClusters(family.settings, region, sessions.client.utility, request.skip)
}
