// The next step, with which a screen ends.

import { distinctBy } from '../../core/collections.js'
import type { Step } from '../../core/steps/step.js'
import { uncapitalize } from '../../core/text/format.js'
import type { Block } from '../render/blocks.js'
import { joinText, paint } from '../render/style.js'

/**
 * Renders steps that are all to be taken, each only once: the first after "Next:", and the others
 * after "And:". Neighbors that differ only in their command share one instruction.
 */
export function renderSteps(...steps: (Step | null | undefined)[]): Block[] {
  const presentSteps = steps.flatMap((step) => step ?? [])
  const distinctSteps = distinctBy(presentSteps, (step) => JSON.stringify(step))
  return distinctSteps.flatMap((step, index) => {
    const previous = distinctSteps[index - 1]
    if (previous === undefined) return renderStep('Next:', step)
    return step.command && canShareInstruction(previous, step)
      ? [step.command, ...renderAlternative(step)]
      : renderStep('And:', step)
  })
}

function canShareInstruction(first: Step, second: Step): boolean {
  return first.instruction === second.instruction && !first.alternative
}

function renderStep(label: string, step: Step): Block[] {
  const { instruction, command } = step
  // A single sentence needs no second colon. After several, the colon shows which one the command
  // is for.
  const text = instruction.includes('. ') ? instruction : instruction.replace(/:$/, '')
  return [
    joinText([paint('heading', label), uncapitalize(text)]),
    ...(command ? [command] : []),
    ...renderAlternative(step),
  ]
}

function renderAlternative({ alternative }: Step): Block[] {
  return alternative ? renderStep('Or:', alternative) : []
}
