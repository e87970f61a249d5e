// Chooses the one step with which a screen about several families ends. Each family's own step has
// been put into words by then, since its notification and its JSON need it, and it may be the remedy
// of an error. So this file only selects a step, and says which families it's for.

import { isDeepStrictEqual } from 'node:util'
import { type CommandName, LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { uncapitalize } from '../../core/text/format.js'

/** A family's name with its next step. */
export interface FamilyStep {
  readonly family: string
  readonly next: Step | null
}

/**
 * Returns the step of the most urgent family that has one, or null if none has. If that is a
 * resume, and other families are paused too, it's a resume of all.
 * @param families sorted as on the screen, with the most urgent last
 */
export function mostUrgentStep(families: readonly FamilyStep[]): Step | null {
  const { family, next: step } = mostUrgentFamily(families) ?? {}
  if (!family || !step) return null
  const resumeOfAll = asResumeOfAll(step)
  if (resumeOfAll && families.filter(({ next }) => asResumeOfAll(next)).length > 1)
    return resumeOfAll
  if (!mustNameFamily(step, families)) return step
  return { ...step, instruction: `For ${family}, ${uncapitalize(step.instruction)}` }
}

/**
 * Turns a step that resumes one family into one that resumes all, and returns null for any other
 * step. It drops the alternative, since a rollback is for one family. It doesn't widen
 * `--take-over`, which would also end the healthy runs of other families.
 */
export function asResumeOfAll(step: Step | null): Step | null {
  if (!(step?.command instanceof LockstepCommand)) return null
  const { name, flags } = step.command
  if (name !== 'rotate resume' || flags['take-over']) return null
  return {
    instruction: step.instruction,
    command: new LockstepCommand(name, { ...flags, all: true }),
  }
}

/**
 * Returns the last family that has a step. But a new rotation waits for another family's resume or
 * repair. A broken hook may be why that family needs one, and would stop this one too.
 */
function mostUrgentFamily(families: readonly FamilyStep[]): FamilyStep | undefined {
  const last = families.findLast(({ next }) => next !== null)
  if (last === undefined || !suggests(last, 'rotate start')) return last
  return families.findLast((family) => suggests(family, 'rotate resume', 'repair')) ?? last
}

function suggests({ next }: FamilyStep, ...names: CommandName[]): boolean {
  return next?.command instanceof LockstepCommand && names.includes(next.command.name)
}

/** Tells whether a step would seem to be for all of these families, although it isn't. */
function mustNameFamily(step: Step, families: readonly FamilyStep[]): boolean {
  // One of lockstep's commands names its family, or has `--all`.
  if (step.command instanceof LockstepCommand) return false
  return families.some(({ next }) => !isDeepStrictEqual(next, step))
}
