// Chooses the steps with which a screen about several families ends. Each family's own step has
// been put into words by then, since its notification and its JSON need it, and it may be the remedy
// of an error. So this file only selects steps, and says which families they're for.

import { isDeepStrictEqual } from 'node:util'
import { distinctBy } from '../../core/collections.js'
import { type CommandName, type FlagValues, LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { uncapitalize } from '../../core/text/format.js'
import { FailoverCommand, type FamilyStep } from './widen-failovers.js'

/**
 * Returns the step of the most urgent family that has one, if any has. If that is a resume, and other
 * families are paused too, it's a resume of all. Only a failover or a failback comes with the steps
 * of other families.
 * @param families sorted as on the screen, with the most urgent last
 */
export function mostUrgentSteps(families: readonly FamilyStep[]): Step[] {
  const urgent = mostUrgentFamily(families)
  if (!urgent?.next) return []
  if (suggests(urgent, 'dr failover', 'dr failback')) return outageSteps(urgent, families)
  const { family, next: step } = urgent
  const resumeOfAll = asResumeOfAll(step)
  if (resumeOfAll && families.filter(({ next }) => asResumeOfAll(next)).length > 1)
    return [resumeOfAll]
  if (!mustNameFamily(step, families)) return [step]
  return [{ ...step, instruction: `For ${family}, ${uncapitalize(step.instruction)}` }]
}

/**
 * Returns the failovers or the failbacks that cover every family, with the most urgent first. A
 * command that names its family says nothing about the others, so this screen must have them all.
 * If a family has to start its last Region, it's the failovers.
 */
function outageSteps(urgent: FamilyStep, families: readonly FamilyStep[]): Step[] {
  const isFailover = suggests(urgent, 'dr failover') || families.some(startsLastRegion)
  // The sort is stable, so among equals, the family that was last on the screen comes first.
  const candidates = families
    .filter((family) => suggests(family, isFailover ? 'dr failover' : 'dr failback'))
    .sort((a, b) => urgencyOfStart(a) - urgencyOfStart(b))
    .reverse()
  // One command with `--all` is enough.
  const chosen = distinctBy(candidates, (step) => (flagsOf(step)['all'] ? '--all' : step.family))
  const steps = chosen.flatMap(({ next }) => next ?? [])
  // Between the commands, an "Or:" would seem to end the list. So the most urgent step's "Or:" moves
  // below the last command, and the others are dropped.
  return steps.map((step) => ({
    ...step,
    alternative: step === steps.at(-1) ? steps[0]?.alternative : undefined,
  }))
}

/**
 * Ranks the start of a last Region highest, since that family has nothing else left. The start of
 * one family's spare cluster ranks lowest, since it takes minutes.
 */
function urgencyOfStart(family: FamilyStep): number {
  if (startsLastRegion(family)) return 1
  const { start, all } = flagsOf(family)
  return !all && Array.isArray(start) && start.length > 0 ? -1 : 0
}

function startsLastRegion({ next }: FamilyStep): boolean {
  return next?.command instanceof FailoverCommand && next.command.startsLastRegion
}

function flagsOf({ next }: FamilyStep): FlagValues {
  return next?.command instanceof LockstepCommand ? next.command.flags : {}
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

/** Tells whether a family's next step is one of these commands. */
export function suggests({ next }: FamilyStep, ...names: CommandName[]): boolean {
  return next?.command instanceof LockstepCommand && names.includes(next.command.name)
}

/** Tells whether a step would seem to be for all of these families, although it isn't. */
function mustNameFamily(step: Step, families: readonly FamilyStep[]): boolean {
  // One of lockstep's commands names its family, or has `--all`.
  if (step.command instanceof LockstepCommand) return false
  return families.some(({ next }) => !isDeepStrictEqual(next, step))
}
