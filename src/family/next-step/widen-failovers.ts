// Decides whether a step may suggest `dr failover --all --lost`. That command gives every family the
// same list of lost Regions. So it would bring back a Region that only some families have lost, or
// take one away from a family that still uses it.
//
// Each family chooses its step before it knows of the others, so that step names the family. Once a
// command has all results, `widenFailovers` replaces the name with `--all` if that is safe.

import type { RegionName } from '../../core/ids.js'
import { type FlagsOf, type FlagValues, LockstepCommand } from '../../core/steps/command.js'
import { type Step, stepLines } from '../../core/steps/step.js'
import type { FamilyContext } from '../context/family.js'
import { FailedResult } from '../results/command-result.js'
import type { Finding } from '../results/findings.js'
import { currentOutage } from '../state/outages.js'
import type { FamilyStep } from './several-families.js'

/** The parts of a family's result that have steps. */
interface ResultWithSteps extends FamilyStep {
  readonly findings?: readonly Finding[]
}

/** A failover of one family, which `widenFailovers` may replace with `forAllFamilies`. */
class WidenableFailover extends LockstepCommand<'dr failover'> {
  constructor(
    family: FamilyContext,
    readonly forAllFamilies: LockstepCommand<'dr failover'>,
  ) {
    const { flags } = forAllFamilies
    const lost = ownRegions(family, flags['lost'])
    const start = ownRegions(family, flags['start'])
    super('dr failover', { ...flags, all: false, lost, start }, [family.settings.name])
  }
}

/** Builds a failover that names its family. With `all: false`, it's never widened. */
export function failoverCommand(
  family: FamilyContext,
  flags: FlagsOf<'dr failover'>,
): LockstepCommand {
  const command = family.command('dr failover', flags)
  return command.flags['all'] ? new WidenableFailover(family, command) : command
}

/**
 * Returns the results with `--all` in the failovers that they suggest, or unchanged if the families
 * have lost different Regions.
 */
export function widenFailovers<Result extends ResultWithSteps>(
  families: readonly FamilyContext[],
  results: readonly Result[],
): Result[] {
  function suggestedAsLost(family: FamilyContext): RegionName[] {
    const result = results.find((candidate) => candidate.family === family.settings.name)
    return stepLines(result?.next ?? null)
      .filter((line) => line instanceof WidenableFailover)
      .flatMap(({ flags }) => ownRegions(family, flags['lost']))
  }

  return haveLostDifferentRegions(families, suggestedAsLost)
    ? [...results]
    : results.map(widenResult)
}

/**
 * Tells whether the families have lost different Regions, as far as the command has read them. A
 * family that has lost none counts only if it uses a Region from which another has failed over.
 * Otherwise the loss may not concern it, or it hasn't noticed it yet.
 * @param alsoLost returns the Regions that count as lost, although no state may say so yet
 */
export function haveLostDifferentRegions(
  families: readonly FamilyContext[],
  alsoLost: (family: FamilyContext) => readonly RegionName[],
): boolean {
  const failedOverFrom = families.flatMap(recordedAsLost)
  const lists = families.flatMap((family) => {
    const lost = ownRegions(family, [...recordedAsLost(family), ...alsoLost(family)])
    const wasRead = family.states.lastSeen().length > 0
    const usesLostRegion = wasRead && ownRegions(family, failedOverFrom).length > 0
    return lost.length > 0 || usesLostRegion ? [lost.sort().join()] : []
  })
  return new Set(lists).size > 1
}

function widenResult<Result extends ResultWithSteps>(result: Result): Result {
  const next = result.next && widenStep(result.next)
  if (result instanceof FailedResult)
    return new FailedResult(result.family, result.error.withRemedy(next)) as typeof result
  const findings = result.findings?.map((finding) => ({
    ...finding,
    remedy: finding.remedy && widenStep(finding.remedy),
  }))
  return { ...result, next, ...(findings && { findings }) }
}

function widenStep(step: Step): Step {
  const { command, alternative } = step
  return {
    ...step,
    ...(command instanceof WidenableFailover && { command: command.forAllFamilies }),
    ...(alternative && { alternative: widenStep(alternative) }),
  }
}

function recordedAsLost({ states }: FamilyContext): readonly RegionName[] {
  return currentOutage(states.lastSeen())?.lost ?? []
}

/** Returns those of a family's Regions that a flag's value names. */
function ownRegions({ settings }: FamilyContext, value: FlagValues[string]): RegionName[] {
  const names = [value].flat()
  return settings.regions.filter((region) => names.includes(region))
}
