// The two points at which a run calls its kind's `RejoinHandler`.

import { hasCode } from '../../core/errors/errors.js'
import { isStopped } from '../../family/regions/condition.js'
import { publishedCredentials } from '../../family/regions/region.js'
import { HsmFailure } from '../../hsm/api/hsm-client.js'
import type { RegionSnapshot, RejoinContext } from '../model/change-kind.js'
import { regionNames } from '../plan/stages.js'
import type { RegionGoal } from './goal.js'
import { mayHaveSentWrite, type Run, type StageRun } from './run.js'
import { takeTurn } from './take-turn.js'

/**
 * Calls `RejoinHandler.beforeStart` if `after-change` is about to run in a returning Region that
 * has HSMs.
 * @throws {LockstepError} unless that Region has all that its applications need
 */
export async function prepareRejoinStart(stage: StageRun, goal: RegionGoal): Promise<void> {
  const { rejoin } = stage.kind
  const { name } = goal.region
  if (!stage.family.settings.hooks['after-change'] || goal.clusters.length === 0) return
  if (!rejoin?.returning.includes(name)) return
  const otherError = await rejoin
    .beforeStart(toRejoinContext(stage, goal), name)
    .catch((error) => discardLoginResultsAndRethrow(stage, error))
  // Another Region may have stopped answering, so its earlier login no longer shows that it works.
  if (otherError) stage.progress.lastLoginError.clear()
}

/**
 * Calls `RejoinHandler.finish` if the run's kind has a handler, and adds its findings to the run's.
 */
export async function finishRejoin(run: Run): Promise<void> {
  const findings = await run.kind.rejoin
    ?.finish(toRejoinContext(run))
    .catch((error) => discardLoginResultsAndRethrow(run, error))
  run.progress.findings.push(...(findings ?? []))
}

/** Discards the probes on which a handler's error casts doubt, and throws that error. */
function discardLoginResultsAndRethrow({ progress }: Run, error: unknown): never {
  // The clusters are listed in parallel, and only one error is thrown. Others may have failed too,
  // so discard every Region's login result.
  if (!hasCode(error, 'KEYS_MISSING')) progress.lastLoginError.clear()
  if (error instanceof HsmFailure) progress.lastLoginError.set(error.where.region, error)
  throw error
}

/**
 * Returns each Region with the passwords that work there now. Those are the new ones once its stage
 * has set them, and none while a write may have replaced the published ones.
 * @param startingGoal the goal whose applications are about to start
 */
function toRejoinContext(run: Run, startingGoal?: RegionGoal): RejoinContext {
  const regions = run.regions.map((listedRegion): RegionSnapshot => {
    const { region } = listedRegion
    const isAccepted = run.progress.lastLoginError.get(region.name) === null
    const begun = run.progress.begun.get(region.name)
    if (begun === undefined) {
      const credentials = isStopped(listedRegion)
        ? []
        : publishedCredentials(run.family.settings, region)
      return { ...listedRegion, credentials, isAccepted }
    }
    const { stage, goal } = begun
    const isSet = goal.clusters.every(
      ({ targets }) => stage.writer.ledger.verifiedAt(targets) !== null,
    )
    if (isSet || goal === startingGoal) return { ...goal, isAccepted }
    const isUnknown = isStopped(goal) && mayHaveSentWrite(stage, goal)
    return { ...goal, credentials: isUnknown ? [] : goal.published, isAccepted }
  })
  return {
    ...run,
    regions,
    confirmLeases: () => run.leases.confirm(regionNames(regions)),
    takeTurn: async () => ((await takeTurn(run)) ? toRejoinContext(run, startingGoal) : null),
  }
}
