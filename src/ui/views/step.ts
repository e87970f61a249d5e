import { isDeepStrictEqual } from 'node:util'
import { LockstepCommand } from '../../advice/command.js'
import { type Step, stepLines } from '../../advice/step.js'
import { distinctBy } from '../../common/maps.js'
import { formatList } from '../../common/text.js'
import type { Line } from '../lines.js'
import { paint } from '../style.js'

/** A family with its next step. */
export interface FamilyStep {
  readonly family: string
  readonly next: Step | null
}

/**
 * Returns the one step with which a screen ends: that of the last family that has a step. A heading
 * names the families that it's for, unless it's for every one.
 */
export function lastStep(families: readonly FamilyStep[]): Line[] {
  const { family, next: last } = families.findLast(({ next }) => next !== null) ?? {}
  if (!family || !last) return []
  // With `--all`, this `--lost` would replace the longer list of a family that has lost more Regions.
  const lostLists = new Set(families.flatMap(({ next }) => lostOf(next) ?? []))
  if (lostLists.size > 1 && lostOf(last) && last.command instanceof LockstepCommand) {
    const { name, flags } = last.command
    const command = new LockstepCommand(name, { ...flags, all: false }, [family])
    return [paint('heading', `Next, for ${family}:`), ...stepLines({ ...last, command })]
  }
  const names = families
    .filter(({ next }) => isDeepStrictEqual(next?.command ?? next, last.command ?? last))
    .map(({ family }) => family)
  const heading =
    names.length < families.length ? [paint('heading', `Next, for ${formatList(names)}:`)] : []
  return [...heading, ...stepLines(last)]
}

/** Returns the Regions of a step's `--lost` as one text, if it has that flag. */
function lostOf(step: Step | null): string | undefined {
  return step?.command instanceof LockstepCommand
    ? step.command.flags['lost']?.toString()
    : undefined
}

/** Renders the remedies of several errors, each only once. */
export function renderRemedies(errors: readonly { readonly remedy: Step | null }[]): Line[] {
  const remedies = errors.map(({ remedy }) => remedy)
  return distinctBy(remedies, (remedy) => JSON.stringify(remedy)).flatMap((one) => stepLines(one))
}
