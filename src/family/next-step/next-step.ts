// Chooses a family's one next step. Findings and errors say what is wrong, and this file says what to
// do first.

import { LockstepCommand } from '../../core/errors/command.js'
import { followedBy, type RequiredChange, type Step } from '../../core/errors/step.js'
import { Skip } from '../../core/model/skip.js'
import { formatList } from '../../core/text/format.js'
import type { FamilyContext } from '../context/family.js'
import type { RegionsByName } from '../regions/region.js'
import { regionsWhere } from '../regions/status.js'
import { CHECK_NETWORK, stepAfterFailover } from './after-failover.js'
import {
  adoptDriftStep,
  canRepair,
  repair,
  repairStepIfNeeded,
  repeatRehearsal,
  replaceInactivePassword,
  resumeStep,
  rotate,
  WAIT_FOR_OTHER_RUN,
  waitOrTakeOver,
} from './change-steps.js'
import { failBackWhenBack, stepDuringOutage, stepForReturnedRegion } from './during-outage.js'
import { type ChangeStep, type RunFacts, type StepInputs, stepInputs } from './facts.js'

/**
 * Returns the first step that applies, or null if nothing needs to be done.
 * @param facts what the command has found out beyond the states and secrets in `allRegions`
 */
export function nextStep(
  family: FamilyContext,
  allRegions: RegionsByName,
  skip: Skip,
  facts: RunFacts = {},
): Step | null {
  const inputs = stepInputs(family, allRegions, skip, facts)
  // Only a failover goes on with a state of other clusters, so no step names another change.
  const [foreign] = [
    ...family.foreignStates.values(),
    ...(family.admins?.foreignStates.values() ?? []),
  ]
  const step = chooseStep(inputs)
  const isFailover = step?.command instanceof LockstepCommand && step.command.name === 'dr failover'
  if (foreign === undefined) return step
  return isFailover
    ? followedBy(foreign.remedy, { ...step, alternative: undefined })
    : foreign.remedy
}

function chooseStep(inputs: StepInputs): Step | null {
  if (inputs.family.settings.stateName === 'admin-state') return stepForAdmins(inputs)
  if (inputs.failover) return stepAfterFailover(inputs, inputs.failover)
  const [need] = inputs.needs
  return (
    stepForLostRegion(inputs) ??
    stepForReturnedRegion(inputs) ??
    stepForOtherRun(inputs) ??
    adoptDriftStep(inputs) ??
    stepForBlocker(inputs) ??
    stepDuringOutage(inputs) ??
    stepForKeys(inputs) ??
    neededChange(inputs) ??
    stepForOtherFinding(inputs) ??
    stepAfterChange(inputs) ??
    (need && stepForNeed(inputs, need)) ??
    rotateIfNeeded(inputs)
  )
}

/** Returns the change that would make every Region right, once nothing is in its way. */
function neededChange(inputs: StepInputs): ChangeStep | null {
  return (
    adoptDriftStep(inputs) ??
    repeatRehearsal(inputs) ??
    resumeStep(inputs) ??
    replaceInactivePassword(inputs) ??
    repairStepIfNeeded(inputs)
  )
}

/**
 * A Region that doesn't answer may be lost. So may a skipped one, which matters if another Region is
 * down: any other change would have to wait, while a failover starts that Region at once.
 */
function stepForLostRegion(inputs: StepInputs): Step | null {
  const { family, skip, unreachable, isAnyBroken, change, status, answering } = inputs
  const needed = status.outage ? null : neededChange(inputs)
  const isStuck = needed !== null && skip.regions.length > 0 && isAnyBroken
  if (unreachable.length === 0 && !isStuck) return null

  // After a pause, a person must also learn how to go on if the Region was away only briefly.
  const later = needed && (change || isStuck) ? { ...needed, alternative: undefined } : undefined
  const lost = [...skip.regions, ...unreachable]
  if (lost.length === family.settings.regions.length) {
    const turnBack = `No Region with your traffic answers. If you have lost ${formatList(unreachable)} too, you can fail over from there, but newer keys would be missing.`
    const instruction = answering.length > 0 ? turnBack : CHECK_NETWORK
    return followedBy({ instruction }, later ?? recheckStep(inputs))
  }
  return {
    // A failover asks nothing unless it must change an HSM, so its step says what it does.
    instruction: `If you have lost ${formatList(lost)}, fail over, which holds scheduled rotations:`,
    command: family.command('dr failover', { lost }),
    alternative: later,
  }
}

function stepForOtherRun(inputs: StepInputs): Step | null {
  if (!inputs.isInUse) return null
  const inOutage = stepDuringOutage(inputs)
  if (inOutage) return followedBy({ instruction: WAIT_FOR_OTHER_RUN }, inOutage)
  const needed =
    neededChange(inputs) ?? (canRepair(inputs) ? repair(inputs) : rotateIfNeeded(inputs))
  return needed && waitOrTakeOver(needed)
}

function stepForBlocker(inputs: StepInputs): Step | null {
  const { urgentRemedy, status } = inputs
  const error = status.regions.find((region) => region.error)?.error
  return urgentRemedy ?? (error ? (error.remedy ?? recheckStep(inputs)) : null)
}

/** Keys come before an unfinished rotation, since the traffic can't move away without them. */
function stepForKeys(inputs: StepInputs): Step | null {
  const { regions, refusing, needs } = inputs
  const need = needs.find((one) => one.needs === 'keys')
  const isChanging = regions.some(({ state }) => state.document.changing)
  return need && !isChanging && refusing.length === 0 ? stepForNeed(inputs, need) : null
}

/** A run that has paused must name a command, even if the remedy is only for a person. */
function stepForOtherFinding(inputs: StepInputs): Step | null {
  const { status, change } = inputs
  const remedy =
    inputs.otherRemedy ??
    status.regions.flatMap(({ secretErrors }) => secretErrors)[0]?.remedy ??
    null
  return remedy && change === 'paused' ? followedBy(remedy, checkStep(inputs)) : remedy
}

/** Returns what is left to do if the states show nothing: to look again, or at what was skipped. */
function stepAfterChange(inputs: StepInputs): Step | null {
  const { skip, change, status } = inputs
  if (change === 'paused') return checkStep(inputs)
  const hasLeftOut = skip.names.length > 0 && (change === 'ended' || status.state === 'behind')
  if (!hasLeftOut || !canRepair(inputs)) return null
  return {
    instruction: `When you no longer need to skip ${formatList(skip.names)}, repair the family:`,
    command: repair({ ...inputs, skip: Skip.NOTHING }).command,
  }
}

/** Every need has a step, so no finding is left without a way out. */
function stepForNeed(inputs: StepInputs, need: RequiredChange): Step {
  const { family, history, skip, needs } = inputs
  switch (need.needs) {
    case 'repair':
      // A first rotation does all that a repair would, and needs no current password.
      return history.decisions.length > 0 ? repair(inputs) : rotateNow(inputs)
    case 'rotation':
    case 'inactive-password':
      return rotateNow(inputs)
    case 'admin-rotation':
      return rotateAdminsStep(family)
    case 'failback':
      return failBackWhenBack(inputs)
    case 'keys': {
      const running = regionsWhere(inputs.status, (condition) => condition === 'works')
      const from = [
        ...new Set(needs.flatMap((one) => (one.needs === 'keys' ? (one.from ?? running) : []))),
      ]
      return {
        instruction: 'Sync the missing keys, unless they were deleted on purpose:',
        command: family.command('keys sync', { from, skip: skip.names }),
      }
    }
  }
}

/** Rotates if that is overdue, or has never been done. */
function rotateIfNeeded(inputs: StepInputs): ChangeStep | null {
  const { status, omitsRotation } = inputs
  return !omitsRotation && (status.isOverdue || !wasRotated(inputs)) ? rotateNow(inputs) : null
}

function rotateNow(inputs: StepInputs): ChangeStep {
  return rotate(inputs, wasRotated(inputs) ? 'Rotate by hand:' : 'Rotate for the first time:')
}

function wasRotated({ history }: StepInputs): boolean {
  return history.decisions.some(({ kind }) => kind !== 'adopt')
}

function stepForAdmins(inputs: StepInputs): Step | null {
  const { family, status, change, refusing } = inputs
  if (status.state !== 'current' || refusing.length > 0) return rotateAdminsStep(family)
  return change === 'paused' ? checkStep(inputs) : null
}

/** Returns the step for admins whose passwords differ between HSMs, or may. */
function rotateAdminsStep(family: FamilyContext): Step {
  return {
    instruction: "Replace both admins' passwords on every HSM:",
    command: family.command('rotate admin'),
  }
}

/** Names `check`, because `status` wouldn't notice that the HSMs still don't answer. */
function recheckStep({ family, skip }: StepInputs): Step {
  return {
    instruction: 'When you have fixed that, check again:',
    command: family.command('check', { skip: skip.names }),
  }
}

function checkStep({ family }: StepInputs): Step {
  return { instruction: 'See whether every Region works:', command: family.command('check') }
}
