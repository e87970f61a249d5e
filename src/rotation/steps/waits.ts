import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import { isAfterPause } from '../../common/stages.js'
import { type Target, whereOf } from '../../hsm/target.js'
import { isLocked } from '../../locks/failed-logins/login-gate.js'
import { type OwningRun, type ReadingRun, stopIfInterrupted } from '../engine/run.js'
import type { UserProgress } from '../engine/target-states.js'
import type { EventOf } from '../journal/events.js'
import { inspect } from './inspect.js'

/** How often a write is repeated while a user is logged in. No command shows who is. */
const DRAIN_INTERVAL_MS = 2_000

type WaitReason = EventOf<'wait'>['reason']

/**
 * Reports until when the run waits, unless that time has passed. Times here are milliseconds since
 * 1970.
 */
export const announceWait = async (
  run: ReadingRun,
  reason: WaitReason,
  until: number,
): Promise<void> => {
  if (until <= run.ports.clock.now().getTime()) return
  await run.recorder.emit({ type: 'wait', reason, until: new Date(until).toISOString() })
}

/** @throws {LockstepError} `INTERRUPTED` */
export const announceAndWait = async (
  run: ReadingRun,
  reason: WaitReason,
  until: number,
): Promise<void> => {
  const { clock, signal } = run.ports
  await announceWait(run, reason, until)
  const leftMs = until - clock.now().getTime()
  if (leftMs <= 0) return
  await clock.wait(leftMs, signal)
  stopIfInterrupted(run)
}

/** What comes between two groups: `pauseBefore` and `bakeMs`. */
export const enterGroup = async (run: OwningRun, index: number): Promise<void> => {
  const { pauseBefore, bakeMs, drainMs } = run.options
  const group = run.targets.groups[index]
  const stage = group?.stage ?? 'finalize'
  if (isAfterPause(stage, pauseBefore)) {
    throw new LockstepError({ code: 'PAUSE_REQUESTED', before: stage })
  }

  // An earlier run has entered this group if it changed clusters that no group before this one has.
  const before = run.targets.all
    .filter((state) => state.group < index)
    .map(({ target }) => target.clusterId)
  const wasEntered = ({ clusterId }: Target) =>
    run.ownership.record.reached.includes(clusterId) && !before.includes(clusterId)
  const hasBaked = group === undefined || group.targets.some(wasEntered)
  const bakes = bakeMs > 0 && index > 0 && !run.ownership.record.repair
  if (bakes && !hasBaked) await bake(run, index)
  const continuesStage = run.did.entered >= 0 && run.recorder.state.step === stage
  run.did.entered = index
  run.did.drained = drainMs === 0
  run.drainUntil = null
  if (!continuesStage) await run.recorder.emit({ type: 'step', step: stage })
}

/** Applications that still use the old password lock the user. That stops the rollout. */
const bake = async (run: OwningRun, nextGroup: number): Promise<void> => {
  await announceAndWait(run, 'bake-time', run.ports.clock.now().getTime() + run.options.bakeMs)
  // A target without an inspection has stopped answering since it was verified.
  const done = run.targets.all.filter(
    ({ group, inspection }) => group < nextGroup && inspection !== null,
  )
  await allSettled(done.map((state) => inspect(run, state)))
  for (const { target, users } of done) {
    for (const { user, row } of users) {
      if (!row || !isLocked(row, run.options.lockoutLimit)) continue
      throw new LockstepError({ code: 'USER_LOCKED', where: whereOf(target), user, isAdmin: false })
    }
  }
}

/** Waits a moment for a user to log out, so that the write can be tried again. */
export const drain = async (run: OwningRun, progress: UserProgress): Promise<void> => {
  const { clock, signal } = run.ports
  if (run.drainUntil === null) {
    run.drainUntil = clock.now().getTime() + run.options.drainMs
    await announceWait(run, 'drain', run.drainUntil)
  }
  const leftMs = run.drainUntil - clock.now().getTime()
  if (leftMs <= 0) run.did.drained = true
  else {
    await clock.wait(Math.min(DRAIN_INTERVAL_MS, leftMs), signal)
    progress.failure = null
  }
}
