// The advice of the errors that several kinds of change share.

import type { Hint } from '../common/errors.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { rerunHints } from '../common/operator.js'
import { nextStep } from '../regions/next-step/choose.js'
import { type RunFacts, type StepInputs, stepInputs } from '../regions/next-step/inputs.js'
import {
  canRotate,
  keepPasswordSetByHand,
  newPassword,
  setAsNew,
  typedPassword,
} from '../regions/next-step/suggestions.js'
import { wordStep } from '../regions/next-step/wording.js'
import type { Situation } from './situation.js'

/** A Region that doesn't answer, or whose cluster can't be changed. */
export interface UnusableRegion {
  readonly name: RegionName
  readonly isSilent: boolean
  /** Whether it's silent, or has no active HSM. */
  readonly mayBeLost: boolean
  /** What the change would do in the Regions that have no obstacle. */
  readonly others: 'none' | 'cold' | 'keep-running' | 'stop'
}

/**
 * Returns the usual ways past an unusable Region. That Region may be down, so they offer `--skip` only
 * if the change would then stop no other Region.
 */
export function skipOrFailoverHints(situation: Situation, unusable: UnusableRegion): Hint[] {
  const { name, mayBeLost, others } = unusable
  return [
    ...(others === 'keep-running' ? skipRegionHints(situation, name) : []),
    ...(others !== 'none' && mayBeLost ? familyStep(situation, { silent: [name] }) : []),
  ]
}

export function skipRegionHints({ family }: Situation, region: RegionName): Hint[] {
  return rerunHints(family.operator, `To go on without ${region}`, `--skip ${region}`)
}

/** Returns the family's next step, for an error that it covers. */
export function familyStep(situation: Situation, facts?: RunFacts): readonly Hint[] {
  return nextStep(inputsOf(situation, facts))
}

/** Returns the step for a secret with a password that lockstep didn't set. */
export function byHandHints(situation: Situation): Hint[] {
  const inputs = inputsOf(situation)
  const suggestion = keepPasswordSetByHand(inputs)
  return suggestion ? wordStep(inputs, suggestion) : []
}

/**
 * Returns the step that lets a person type a password which lockstep doesn't have.
 * @param lead the sentence that says when that is right
 */
export function typeItHints(situation: Situation, user: HsmUserRef, lead: string): Hint[] {
  const inputs = inputsOf(situation)
  return wordStep(inputs, { usual: typedPassword(inputs, user, lead) })
}

/**
 * Returns the step for a person's password that no HSM accepts.
 * @param lead the sentence that says when that is right
 */
export function setAsNewHints(situation: Situation, user: HsmUserRef, lead: string): Hint[] {
  const inputs = inputsOf(situation)
  if (!canRotate(inputs)) return byHandHints(situation)
  const generated = newPassword(inputs, 'If no password works, replace it with a new one.')
  return wordStep(inputs, { usual: setAsNew(inputs, user, lead) ?? generated })
}

/** Returns the step for a user whose password lockstep doesn't know, and a person may or may not. */
export function unknownPasswordHints(situation: Situation, user: HsmUserRef): Hint[] {
  const inputs = inputsOf(situation)
  return wordStep(inputs, {
    usual: typedPassword(inputs, user, 'If you know the password, keep it.'),
    other: canRotate(inputs)
      ? newPassword(inputs, "If you don't know the password, replace it with a new one.")
      : undefined,
  })
}

function inputsOf({ family, request, regions }: Situation, facts?: RunFacts): StepInputs {
  const allRegions = new Map(regions.map(({ region }) => [region.name, region]))
  return stepInputs(family, allRegions, request.skip, facts)
}
