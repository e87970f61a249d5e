// Words a suggestion as a next step, together with the harm that its commands can do.

import { CommandLine, type Hint } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { formatList } from '../../common/text.js'
import { countsAsStopped } from '../../state/document.js'
import { isKnown } from '../../state/history.js'
import { losesPassword, type Region, servedLogins } from '../region.js'
import { loginsOf } from '../slots.js'
import type { StepInputs, SuggestedCommand, Suggestion } from './inputs.js'

/**
 * Returns a suggestion's sentences and commands. They name every Region that a command may stop. People
 * paste the last command that they see, so the usual one comes last.
 */
export function wordStep(inputs: StepInputs, { usual, other }: Suggestion): Hint[] {
  const commands = other ? [other, usual] : [usual]
  const replacing = commands.filter((one) => mayReplaceUnseen(inputs, one))
  const lead = [
    inputs.change === 'failed' && inputs.silent.length === 0 && 'First fix the cause.',
    other && 'There are two ways to go on.',
    replacing.length > 1 && 'Both replace any password that was set by hand.',
  ].filter(Boolean)

  function explain(suggested: SuggestedCommand): string {
    const awaited = awaitedRegions(inputs, suggested)
    const sentences = [
      suggested.advice,
      awaited.length > 0 && `Do that only when you can use ${formatList(awaited)} again.`,
      describeStop(inputs, suggested),
      replacing.length === 1 &&
        replacing.includes(suggested) &&
        'It replaces any password that was set by hand.',
    ]
    return sentences.filter(Boolean).join(' ').replace(/\.$/, ':')
  }

  return [
    ...(lead.length > 0 ? [lead.join(' ')] : []),
    ...commands.flatMap((one) => [explain(one), commandLineOf(inputs, one)]),
  ]
}

/**
 * Returns the Regions that must be back before a command may run. A skipped Region may be down, so no
 * step leads to stopping another one meanwhile.
 */
export function awaitedRegions(inputs: StepInputs, suggested: SuggestedCommand): RegionName[] {
  const { skip, silent, refusing } = inputs
  if (suggested.command instanceof CommandLine) return []
  const unread = silent.filter((name) => !findRegion(inputs, name))
  const stopsWorking = [...regionsToStop(inputs, suggested), ...unread].some(
    (name) => !refusing.includes(name),
  )
  // No failover can start a Region whose password lockstep doesn't know, so typing it can't wait.
  return stopsWorking && suggested.sets !== 'typed' ? [...skip.regions, ...silent] : [...silent]
}

/** A command that has to wait for a Region doesn't skip it, so that it can't run too early. */
function commandLineOf(inputs: StepInputs, suggested: SuggestedCommand): CommandLine {
  const { family, skip } = inputs
  const { command, flags = [] } = suggested
  if (command instanceof CommandLine) return command
  const skipped = skip.withoutRegions(awaitedRegions(inputs, suggested))
  return family.commandLine(command, ...flags, ...skipped.flags)
}

function describeStop(inputs: StepInputs, suggested: SuggestedCommand): string | null {
  const { members, hooks } = inputs.family.settings
  const known = regionsToStop(inputs, suggested)
  const all = regionsToChange(inputs, suggested).filter((name) => {
    const region = findRegion(inputs, name)
    if (!region) return members.some((member) => member.region === name)
    // If one HSM refuses the password, applications that are logged in may block its repair.
    return known.includes(name) || (isRunning(region) && inputs.refusing.includes(name))
  })
  if (all.length === 0) return null

  const names = formatList(all)
  const isSure =
    all.length === known.length && suggested.sets !== 'any' && suggested.sets !== 'typed'
  if (hooks['before-change'] === undefined)
    return isSure
      ? `You must stop the applications in ${names} first.`
      : `You may have to stop the applications in ${names} first.`
  return isSure
    ? `It stops the applications in ${names} for a moment.`
    : `It may stop the applications in ${names} for a moment.`
}

/**
 * Tells whether a command may overwrite a password that a person has set. Only a login can rule that
 * out. The advice for a new or a typed password says itself what that replaces.
 */
function mayReplaceUnseen(inputs: StepInputs, suggested: SuggestedCommand): boolean {
  const { family, history, working } = inputs
  if (suggested.sets === 'new' || suggested.sets === 'typed') return false
  const isUntried = ({ name }: Region) =>
    suggested.ifRefused?.includes(name) && !working.includes(name)
  if (inputs.regions.filter(hasHsms).some(isUntried)) return true
  return regionsToChange(inputs, suggested).some((name) => {
    const region = findRegion(inputs, name)
    if (!region || (hasHsms(region) && !working.includes(name))) return true
    return servedLogins(family.settings, region).some((login) => !isKnown(history, login))
  })
}

/** Returns the Regions that a command works on, including those that it waits for. */
function regionsToChange(inputs: StepInputs, suggested: SuggestedCommand): readonly RegionName[] {
  const awaited = awaitedRegions(inputs, suggested)
  const skipped = inputs.skip.withoutRegions(awaited).regions
  return suggested.only ?? inputs.family.settings.regions.filter((name) => !skipped.includes(name))
}

/** Returns those Regions that were read whose applications may be running, and would have to stop. */
function regionsToStop(
  { family, regions }: StepInputs,
  { sets, only }: SuggestedCommand,
): RegionName[] {
  const { settings } = family
  function mustStop(region: Region): boolean {
    const served = servedLogins(settings, region)
    if (sets === 'any' || sets === 'typed') return true
    if (sets === 'new') return !settings.alternate || served.length === 0
    return losesPassword(region, served, loginsOf(settings, sets))
  }

  return regions
    .filter((region) => isRunning(region) && mustStop(region))
    .map(({ name }) => name)
    .filter((name) => only?.includes(name) ?? true)
}

function findRegion({ regions }: StepInputs, name: RegionName): Region | undefined {
  return regions.find((region) => region.name === name)
}

function isRunning(region: Region): boolean {
  return hasHsms(region) && !countsAsStopped(region.state.document)
}

/** Tells whether a Region isn't cold. */
export function hasHsms({ clusters }: Region): boolean {
  return clusters.some(({ hsms }) => hsms.length > 0)
}
