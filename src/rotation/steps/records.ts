import { allSettled } from '../../common/all-settled.js'
import { isoTime } from '../../common/clock.js'
import type { LockstepError } from '../../common/errors.js'
import { whereOf } from '../../hsm/target.js'
import { type RegionState, setRefused, setUserRecord } from '../../state/document.js'
import { generationWith, pruneHistory } from '../../state/history.js'
import type { Goal } from './decide.js'

import type { Run } from './run.js'

/** Writes the decision and `changing` to each goal's state, and marks what will be set as unknown. */
export async function recordBegin(run: Run): Promise<void> {
  await allSettled(
    run.goals.map((goal) => goal.region.state.update((draft) => beginChange(draft, run, goal))),
  )
}

/**
 * Writes what was seen, and releases each lease in the same write.
 * @param pause is the error at which the run has paused, if any
 * @returns the error of the first Region that couldn't be written, if any
 */
export function recordEnd(run: Run, pause: LockstepError | null): Promise<LockstepError | null> {
  return run.leases.release((draft, region) => {
    const goal = run.goals.find((one) => one.region.name === region)
    if (goal === undefined) return
    markVerified(draft, run, goal)
    if (run.reached.includes(goal)) finishChange(draft, run)
    else if (draft.changing) draft.changing.error = pause?.code
  })
}

function beginChange(draft: RegionState, { family, history, firstAdopted }: Run, goal: Goal): void {
  draft.generations = history.generations
  draft.decisions = history.decisions
  draft.serving ??= firstAdopted?.id ?? null
  draft.changing = { generation: goal.generation.id, stopped: goal.stops }
  // With `alternate`, this lets a rollback return to a user whose applications are still logged in.
  for (const { clusterId, login } of goal.working) {
    const generation = generationWith(history, [login])?.id ?? null
    setUserRecord(draft, clusterId, login.user, { generation })
  }
  // One admin has to stay known, so `AdminWriter` marks each just before it's set.
  if (family.settings.ofAdmins) return
  for (const { clusterId } of goal.region.clusters) {
    for (const { user } of goal.logins) setUserRecord(draft, clusterId, user, { generation: null })
  }
}

function markVerified(draft: RegionState, { writer }: Run, goal: Goal): void {
  const generation = goal.generation.id
  for (const { clusterId, targets, isWhole } of goal.clusters) {
    const verifiedAt = writer.verifiedAt(targets)
    if (verifiedAt === null) continue
    for (const login of goal.logins) setRefused(draft, clusterId, login, false)
    // A skipped HSM may have any password, so its cluster stays unknown.
    if (!isWhole) continue
    for (const { user } of goal.logins) {
      const record = setUserRecord(draft, clusterId, user, { generation, refused: [] })
      record.verifiedAt = isoTime(verifiedAt)
      record.hsms = targets.flatMap((target) => whereOf(target).hsmIds)
      record.approvedBy = writer.approvedBy(targets)
    }
  }
}

function finishChange(draft: RegionState, { family }: Run): void {
  draft.changing = null
  draft.attempts = 0
  // A cluster that is restored from a backup needs the admin's password of that day.
  if (!family.settings.ofAdmins) pruneHistory(draft)
}
