// The next steps of a family that is failed over. They all lead to the failback.

import { joinSteps, type Step } from '../../core/errors/step.js'
import { DESIRED_HSMS } from '../../core/model/active.js'
import { formatList } from '../../core/text/format.js'
import { adoptDriftStep, failbackStep, resumeStep, waitOrTakeOver } from './change-steps.js'
import type { ChangeStep, StepInputs } from './facts.js'

/** Returns the failback if a lost Region answers again. */
export function stepForReturnedRegion(inputs: StepInputs): Step | null {
  if (inputs.answering.length === 0) return null
  const step = adoptDriftStep(inputs) ?? failBackWhenBack(inputs)
  if (inputs.isInUse) return waitOrTakeOver(step)
  // That AWS answers doesn't show that the Region is usable, so the others may still be needed.
  return joinSteps(step, restOfFailover(inputs))
}

/** Returns what is left of the failover, or else the failback. Null unless the family is failed over. */
export function stepDuringOutage(inputs: StepInputs): Step | null {
  if (inputs.status.outage === null) return null
  // A person who rotates during an outage, as after a leak, may not be able to wait for its end.
  const own = inputs.change === 'paused' && !inputs.toRepeat ? resumeStep(inputs) : null
  return joinSteps(restOfFailover(inputs) ?? failBackWhenBack(inputs), own)
}

/** Only a person knows whether a Region is back, even if AWS answers there. */
export function failBackWhenBack(inputs: StepInputs): ChangeStep {
  const { answering, skip, toRepeat } = inputs
  if (toRepeat?.kind === 'failback') return failbackStep(inputs, 'Fail back again:')
  const names = answering.length > 0 ? answering.map(({ name }) => name) : skip.lost
  if (names.length === 0) return failbackStep(inputs, 'Fail back, which ends the outage:')
  const state = `${names.length > 1 ? 'are' : 'is'} ${answering.length > 0 ? 'stable' : 'back'}`
  const instruction = `When ${formatList(names)} ${state}, fail back before applications start there:`
  return failbackStep(inputs, instruction)
}

function restOfFailover(inputs: StepInputs): Step | null {
  const { family, skip, isAnyBroken } = inputs
  if (skip.lost.length === 0) return null
  const again = {
    instruction: "Fail over again, which repairs the Regions that don't work:",
    command: family.command('dr failover', { lost: skip.lost, skip: skip.names }),
  }
  return finishStart(inputs) ?? (isAnyBroken ? again : null)
}

/** Goes on with a cluster that lacks its second HSM, or starts one if only cold ones are left. */
export function finishStart({ family, skip, status }: StepInputs): Step | null {
  const clusters = status.regions.flatMap(({ region, clusters }) =>
    clusters.map(({ role, hsms }) => ({ region, role, count: hsms.length })),
  )
  const isAllCold = skip.names.length === 0 && clusters.every(({ count }) => count === 0)
  const start = clusters.find(
    ({ role, count }) => role === 'cold' && count < DESIRED_HSMS && (count > 0 || isAllCold),
  )?.region
  if (start === undefined) return null
  return {
    instruction: `Give ${start} the two HSMs that its applications need:`,
    command: family.command('dr failover', {
      lost: skip.lost,
      start,
      skip: skip.names,
      all: false,
    }),
  }
}
