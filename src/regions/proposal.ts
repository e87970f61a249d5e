// Words a command that sets a password as a next step, together with the harm that it can do.

import type { CommandLine, Hint } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { countsAsStopped, type Generation } from '../state/document.js'
import { isKnown } from '../state/history.js'
import {
  historyOf,
  losesPassword,
  type Region,
  type RegionsByName,
  readableRegions,
  servedLogins,
} from './region.js'
import { loginsOf } from './slots.js'

/** A family as a command has read it, and what the command's logins have shown. */
export interface Scene {
  readonly family: OpenFamily
  /** The Regions that aren't skipped. */
  readonly allRegions: RegionsByName
  readonly skip: Skip
  /** The Regions that have accepted their current password. */
  readonly working?: readonly RegionName[] | undefined
  /** The Regions in which that password was refused, or its user is locked or missing. */
  readonly refusing?: readonly RegionName[] | undefined
  /** The Regions that may be lost, since AWS or their HSMs didn't answer. */
  readonly silent?: readonly RegionName[] | undefined
}

/** A command that sets a password. */
export interface Proposal extends Effect {
  /** What to do and why, in whole sentences. */
  readonly advice: string
  readonly command: string
  readonly flags?: readonly string[]
}

/** What a command would do. */
interface Effect {
  /**
   * The generation that it sets, a `new` one, or one that a person has `typed`. It's `any` if lockstep
   * can't tell beforehand, or stops the applications whatever their password.
   */
  readonly sets: Generation | 'new' | 'typed' | 'any'
  /** The Regions that it changes, if not all of them. */
  readonly only?: readonly RegionName[]
}

const REPLACES = 'any password that was set by hand'

/**
 * Returns the sentences and the command of a proposal, after those of the `other` choice, if there is
 * one. People paste the last command that they see, so the usual one comes last.
 */
export function propose(scene: Scene, usual: Proposal, other?: Proposal): Hint[] {
  const all = other ? [other, usual] : [usual]
  const doBoth = all.filter((one) => mayReplaceUnseen(scene, one)).length > 1
  return [
    ...(doBoth ? [`Both of these commands replace ${REPLACES}.`] : []),
    ...all.flatMap((one) => [explain(scene, one, doBoth), commandOf(scene, one)]),
  ]
}

/**
 * Returns the sentences before a command. They name every Region that the command may stop.
 * @param hasWarned whether the screen has said already that passwords may be replaced
 */
export function explain(
  scene: Scene,
  proposal: Effect & { advice: string },
  hasWarned = false,
): string {
  const awaited = awaitedRegions(scene, proposal)
  const sentences = [
    proposal.advice,
    awaited.length > 0 && `Do that only when you can use ${formatList(awaited)} again.`,
    describeStop(scene, proposal, awaited),
    !hasWarned && mayReplaceUnseen(scene, proposal) && `It replaces ${REPLACES}.`,
  ]
  return sentences.filter(Boolean).join(' ').replace(/\.$/, ':')
}

/** A command that has to wait for a Region doesn't skip it, so that it can't run too early. */
function commandOf(scene: Scene, proposal: Proposal): CommandLine {
  const { family, skip } = scene
  const { command, flags = [] } = proposal
  const awaited = awaitedRegions(scene, proposal)
  const skipped = new Skip(
    skip.regions.filter((name) => !awaited.includes(name)),
    skip.hsms,
  )
  return family.commandLine(command, ...flags, ...skipped.flags)
}

/**
 * Returns the Regions that must be back before the command may run. A skipped Region may be down, so
 * no step leads to stopping another one meanwhile.
 */
export function awaitedRegions(scene: Scene, proposal: Effect): RegionName[] {
  const { skip, silent = [], refusing = [] } = scene
  const stops = [
    ...regionsToStop(scene, proposal),
    ...silent.filter((name) => !wasRead(scene, name)),
  ]
  // No failover can start a Region whose password lockstep doesn't know, so typing it can't wait.
  const mustWait = stops.some((name) => !refusing.includes(name)) && proposal.sets !== 'typed'
  return [...(mustWait ? skip.regions : []), ...silent]
}

function describeStop(
  scene: Scene,
  proposal: Effect,
  awaited: readonly RegionName[],
): string | null {
  const { regions, members, hooks } = scene.family.settings
  const known = regionsToStop(scene, proposal)
  const unread = (proposal.only ?? awaited).filter(
    (name) =>
      !wasRead(scene, name) &&
      members.some(({ region, role }) => region === name && role !== 'cold'),
  )
  // If an HSM refuses the password, applications that are logged in elsewhere may block its repair.
  const unsure = [...unread, ...(scene.refusing ?? [])].filter(
    (name) =>
      !known.includes(name) && (proposal.only?.includes(name) ?? true) && !isStopped(scene, name),
  )
  const names = formatList(regions.filter((name) => [...known, ...unsure].includes(name)))
  if (names === '') return null
  const isSure = unsure.length === 0 && proposal.sets !== 'any' && proposal.sets !== 'typed'
  if (hooks['before-change'] === undefined)
    return isSure
      ? `You must stop the applications in ${names} first.`
      : `You may have to stop the applications in ${names} first.`
  return isSure
    ? `It stops the applications in ${names} for a moment.`
    : `It may stop the applications in ${names} for a moment.`
}

/** Returns those Regions that were read whose applications may be running, and would have to stop. */
function regionsToStop({ family, allRegions }: Scene, { sets, only }: Effect): RegionName[] {
  const { settings } = family
  function mustStop(region: Region): boolean {
    const served = servedLogins(settings, region)
    if (sets === 'any' || sets === 'typed') return true
    if (sets === 'new') return !settings.alternate || served.length === 0
    return losesPassword(region, served, loginsOf(settings, sets))
  }

  return readableRegions(allRegions)
    .filter((region) => hasHsms(region) && !countsAsStopped(region.state.document))
    .filter((region) => (only?.includes(region.name) ?? true) && mustStop(region))
    .map(({ name }) => name)
}

/**
 * Tells whether the command may overwrite a password that a person has set on an HSM. Only a login
 * can rule that out. The advice for a new or a typed password says itself what that replaces.
 */
function mayReplaceUnseen(scene: Scene, { sets, only }: Effect): boolean {
  const { family, allRegions, working = [] } = scene
  const regions = readableRegions(allRegions)
  const history = historyOf(regions)
  function isClean(name: RegionName): boolean {
    const region = regions.find((one) => one.name === name)
    if (region === undefined || (hasHsms(region) && !working.includes(name))) return false
    return servedLogins(family.settings, region).every((login) => isKnown(history, login))
  }

  const written = only ?? [...regions.map(({ name }) => name), ...awaitedRegions(scene, { sets })]
  return sets !== 'new' && sets !== 'typed' && !written.every(isClean)
}

function isStopped({ allRegions }: Scene, name: RegionName): boolean {
  return readableRegions(allRegions).some(
    (one) => one.name === name && countsAsStopped(one.state.document),
  )
}

function wasRead({ allRegions }: Scene, name: RegionName): boolean {
  return readableRegions(allRegions).some((region) => region.name === name)
}

function hasHsms({ clusters }: Region): boolean {
  return clusters.some(({ hsms }) => hsms.length > 0)
}
