// The next step, with which a screen ends.

import { distinctBy } from '../../core/collections.js'
import type { Step } from '../../core/steps/step.js'
import { uncapitalize } from '../../core/text/format.js'
import type { Block } from '../render/blocks.js'
import { joinText, paint } from '../render/style.js'

/**
 * Renders steps that are all to be taken, each only once: the first after "Next:", and the others
 * after "And:".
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
