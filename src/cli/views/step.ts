// The next step, with which a screen ends.

import { isDeepStrictEqual } from 'node:util'
import { distinctBy } from '../../core/collections.js'
import { LockstepCommand } from '../../core/errors/command.js'
import type { Step } from '../../core/errors/step.js'
import { uncapitalize } from '../../core/text/format.js'
import type { Block } from '../render/blocks.js'
import { joinText, paint } from '../render/style.js'

/** A family with its next step. */
export interface FamilyStep {
  readonly family: string
  readonly next: Step | null
}

/**
 * Renders steps that are all to be taken, each only once: the first after "Next:", the others after
 * "And:".
 */
export function renderSteps(...steps: (Step | null | undefined)[]): Block[] {
  const presentSteps = steps.flatMap((step) => step ?? [])
  return distinctBy(presentSteps, (step) => JSON.stringify(step)).flatMap((step, index) =>
    renderStep(index === 0 ? 'Next:' : 'And:', step),
  )
}

function renderStep(label: string, { instruction, command, alternative }: Step): Block[] {
  // A single sentence needs no second colon. After several, the colon shows which one the command
  // is for.
  const text = instruction.includes('. ') ? instruction : instruction.replace(/:$/, '')
  return [
    joinText([paint('heading', label), uncapitalize(text)]),
    ...(command ? [command] : []),
    ...(alternative ? renderStep('Or:', alternative) : []),
  ]
}

/**
 * Returns the one step with which a screen about families ends: that of the last one that has a
 * step.
 */
export function lastStep(families: readonly FamilyStep[]): Step | null {
  const { family, next: last } = families.findLast(({ next }) => next !== null) ?? {}
  if (!family || !last) return null
  // With `--all`, this `--lost` would replace the longer list of a family that has lost more
  // Regions.
  const lostLists = new Set(families.flatMap(({ next }) => lostOf(next) ?? []))
  if (lostLists.size > 1 && lostOf(last) && last.command instanceof LockstepCommand) {
    const { name, flags } = last.command
    return { ...last, command: new LockstepCommand(name, { ...flags, all: false }, [family]) }
  }
  // One of lockstep's commands shows which family it's for.
  if (
    last.command instanceof LockstepCommand ||
    families.every(({ next }) => isDeepStrictEqual(next, last))
  )
    return last
  return { ...last, instruction: `For ${family}, ${uncapitalize(last.instruction)}` }
}

/** Returns the Regions of a step's `--lost` as one text, if it has that flag. */
function lostOf(step: Step | null): string | undefined {
  return step?.command instanceof LockstepCommand
    ? step.command.flags['lost']?.toString()
    : undefined
}
