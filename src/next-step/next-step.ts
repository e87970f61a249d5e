// A family's one next step. Findings and errors say what is wrong, and this folder says what to do
// first: facts.ts gathers what is known, choose-advice.ts decides, and to-step.ts finds the words.
//
// The steps in user-steps.ts and delivery.ts don't compete with any others, so they need no advice.

import type { Skip } from '../core/model/skip.js'
import type { Step } from '../core/steps/step.js'
import type { FamilyContext } from '../family/context/family.js'
import type { RegionsByName } from '../family/regions/region.js'
import { chooseAdvice } from './choose-advice.js'
import { adviceInputs, type RunFacts } from './facts.js'
import { toStep } from './to-step.js'

/**
 * Returns what a person should do next about a family, or null if nothing needs to be done.
 * @param facts what the command has found out beyond the states and secrets in `allRegions`
 */
export function nextStep(
  family: FamilyContext,
  allRegions: RegionsByName,
  skip: Skip,
  facts: RunFacts = {},
): Step | null {
  return toStep(chooseAdvice(adviceInputs(family, allRegions, skip, facts)), family)
}
