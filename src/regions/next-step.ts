// Chooses the one step with which a family's screen ends. Findings and errors say what is wrong, and
// this file says what to do first. A step has a second command only if the choice depends on something
// that only a person knows.

import { CommandLine, type Hint, hasCode } from '../common/errors.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { unlessExpired } from '../state/document.js'
import {
  awaitsDecidedChange,
  type History,
  newGeneration,
  rollbackToSuggest,
  wantedGeneration,
} from '../state/history.js'
import { awaitedRegions, explain, type Proposal, propose, type Scene } from './proposal.js'
import {
  historyOf,
  loginsSetByHand,
  readableRegions,
  refusedLogins,
  servedLogins,
} from './region.js'
import { oneForEachSlot } from './slots.js'
import type { Status } from './status.js'

/** What a command knows about a family beyond its states, its secrets and its logins. */
export interface Seen extends Pick<Scene, 'working' | 'refusing' | 'silent'> {
  /** A user with a password that works, and that no generation has. */
  readonly unknownPasswordOf?: HsmUserRef | undefined
  /** The advice of an error that would make any change fail. */
  readonly obstacle?: readonly Hint[] | undefined
  /** The advice of a finding that keeps the family from being ready, but not from working. */
  readonly shortcoming?: readonly Hint[] | undefined
  /** Whether a change has just `ended`, has `failed`, or has `paused` because a person wanted that. */
  readonly change?: 'ended' | 'failed' | 'paused' | undefined
  /** The command that finishes a paused change, if that isn't a resume or a repair. */
  readonly again?: Again | null | undefined
  /** Set if a rotation is due, and a job may not begin it. */
  readonly isDue?: boolean | undefined
  readonly failover?: EndedFailover | undefined
}

/** How a failover has ended, and the commands that may follow it. */
interface EndedFailover {
  readonly isDone: boolean
  /** Whether a Region can't be repaired, because its state has no password to set. */
  readonly lacksPassword: boolean
  readonly lost: readonly RegionName[]
  /** Builds the same failover, with more flags. */
  again(...flags: string[]): CommandLine
  readonly failback: CommandLine
}

/** How to run a paused command again. By default, it sets the password of the last decision. */
export type Again = Omit<Proposal, 'sets'> & Partial<Pick<Proposal, 'sets'>>

/** All that the choice of a step goes by. */
interface Facts extends Scene, Seen {
  readonly status: Omit<Status, 'next'>
  readonly history: History
}

/** A command that would cure a family, and the one that a person may prefer. */
interface Cure {
  readonly usual: Proposal
  readonly other?: Proposal | undefined
}

/** Returns a family's next step: the first that applies, or none if nothing needs to be done. */
export function nextStep(scene: Scene & Seen, status: Facts['status']): readonly Hint[] {
  const { family, allRegions } = scene
  const unanswered = [...allRegions.keys()].filter((name) =>
    hasCode(allRegions.get(name), 'AWS_UNREACHABLE'),
  )
  const silent = [...new Set([...unanswered, ...(scene.silent ?? [])])]
  const regions = readableRegions(allRegions)
  const refusing = regions
    .filter((one) => scene.refusing?.includes(one.name) || refusedLogins(family.settings, one)[0])
    .map(({ name }) => name)
  const facts = { ...scene, silent, refusing, status, history: historyOf(regions) }
  if (family.settings.stateName === 'admin-state') return forAdmins(facts)
  if (facts.failover) return afterFailover(facts, facts.failover)

  const byHand = passwordSetByHand(facts)
  const cure = byHand ?? repetition(facts) ?? unfinishedChange(facts) ?? repair(facts)
  return (
    forLostRegion(facts, cure) ??
    forOtherRun(facts, cure) ??
    offer(facts, byHand) ??
    facts.obstacle ??
    status.regions.find(({ error }) => error)?.error?.hints ??
    offer(facts, cure) ??
    facts.shortcoming ??
    afterChange(facts) ??
    offer(facts, rotation(facts)) ??
    []
  )
}

/** The step if no Region answers. */
const CHECK_NETWORK = "No Region answers, so check this host's network and HTTPS_PROXY first."

/** The advice for a password that lockstep didn't set. */
export const WHICH_IS_RIGHT = 'Type the password that your applications should have.'

/** Returns the command with which a person says which password is right. */
export function typedPassword({ settings }: OpenFamily, user: HsmUserRef, lead: string): Proposal {
  return {
    advice: `${lead} It replaces every other password of ${user.name}.`,
    command: 'repair',
    flags: [`--current-password ${settings.users.length > 1 ? `${user.name}=` : ''}prompt`],
    sets: 'typed',
  }
}

/** Completes an error's advice with the step that comes after it, unless it has its own command. */
export function followedBy(advice: readonly Hint[], then: readonly Hint[]): readonly Hint[] {
  return advice.some((hint) => hint instanceof CommandLine) ? advice : [...advice, ...then]
}

function offer(facts: Facts, cure: Cure | null): Hint[] | null {
  return cure && propose(facts, cure.usual, cure.other)
}

/**
 * A Region that doesn't answer may be lost. So may a skipped one, which matters if another Region is
 * down, and its cure would have to wait: a failover starts that Region without stopping any other.
 */
function forLostRegion(facts: Facts, cure: Cure | null): Hint[] | null {
  const { family, skip, silent = [] } = facts
  const isAnyDown = regionsDown(facts).length > 0
  const isStuck = isAnyDown && cure !== null && awaitedRegions(facts, cure.usual).length > 0
  if (silent.length === 0 && !isStuck) return null
  // After a pause, a person must also learn how to go on if the Region was away only briefly.
  const later = cure && (facts.change || silent.length === 0) ? propose(facts, cure.usual) : []
  const lost = [...new Set([...skip.regions, ...silent])]
  if (lost.length === family.settings.regions.length) return [CHECK_NETWORK, ...later]
  const advice = `If you have lost ${formatList(lost)}, fail over.`
  const flags = lost.map((region) => `--lost ${region}`)
  return [...later, explainFailover(facts, advice), family.commandLine('dr failover', ...flags)]
}

function forOtherRun(facts: Facts, cure: Cure | null): Hint[] | null {
  const { family, allRegions } = facts
  const isHeld = readableRegions(allRegions).some(({ state }) =>
    unlessExpired(state.document.lease, family.clock.now()),
  )
  const plain = isHeld ? (cure ?? plainRepair(facts) ?? rotation(facts)) : null
  if (plain === null) return null
  return [
    'If another run is still at work, wait until it has ended. If it was killed, take over from it.',
    ...propose(facts, withTakeOver(plain.usual), plain.other && withTakeOver(plain.other)),
  ]
}

function withTakeOver(proposal: Proposal): Proposal {
  return { ...proposal, flags: [...(proposal.flags ?? []), '--take-over'] }
}

/** A person may have changed the password after a leak, so no step brings an earlier one back. */
function passwordSetByHand(facts: Facts): Cure | null {
  const { family, allRegions, history } = facts
  const [login] = readableRegions(allRegions).flatMap((region) =>
    loginsSetByHand(family.settings, region, history),
  )
  const user = facts.unknownPasswordOf ?? login?.user
  if (user === undefined) return null
  return { usual: typedPassword(family, user, WHICH_IS_RIGHT) }
}

function repetition(facts: Facts): Cure | null {
  const sets = wantedGeneration(facts.history) ?? 'any'
  if (!facts.again) return null
  return { usual: { sets, ...facts.again, advice: afterFix(facts, facts.again.advice) } }
}

function unfinishedChange(facts: Facts): Cure | null {
  const { allRegions, history } = facts
  const states = readableRegions(allRegions).map(({ state }) => state.document)
  const sets = wantedGeneration(history)
  if (sets === undefined || !states.some(awaitsDecidedChange)) return null

  const previous = rollbackToSuggest(history)
  const other = previous && {
    advice: 'If you would rather keep the previous password, roll back.',
    command: 'rotate rollback',
    sets: previous,
  }
  const advice = {
    rotate: 'Finish the rotation, so that every Region has the new password.',
    rollback: 'Finish the rollback, so that every Region has the previous password.',
    adopt: 'Finish the change, so that every Region has the current password.',
  }[history.decisions.at(-1)?.kind ?? 'adopt']
  return { usual: { advice: afterFix(facts, advice), command: 'rotate resume', sets }, other }
}

function repair(facts: Facts): Cure | null {
  const { family, status, skip, allRegions, working = [], refusing = [] } = facts
  const needy = status.regions.filter(
    ({ region, state, clusters }) =>
      ['behind', 'pending', 'changing'].includes(state) ||
      refusing.includes(region) ||
      (!working.includes(region) && clusters.some(({ joined }) => joined.length > 0)),
  )
  const { usual } = plainRepair(facts) ?? {}
  if (needy.length === 0 || usual === undefined) return null

  // A cluster stays unverified, however often it's repaired without one of its HSMs.
  const awaitsHsm = needy.every(
    ({ region, state, serves, clusters }) =>
      state === 'behind' &&
      !refusing.includes(region) &&
      serves !== 'other' &&
      serves?.id === status.wanted?.id &&
      clusters.some(({ hsms }) => hsms.some((hsmId) => skip.hsms.includes(hsmId))),
  )
  if (awaitsHsm) return null

  const { settings } = family
  const [refused] = readableRegions(allRegions).flatMap((one) => refusedLogins(settings, one))
  if (refused === undefined) return { usual }
  const lead = 'If you have changed the password on purpose, type it.'
  const typed = typedPassword(family, refused.user, lead)
  // If no Region takes the password any more, a person has probably changed it.
  const isEverywhere = status.regions.every(
    ({ region, clusters }) => refusing.includes(region) || clusters.every(({ hsms }) => !hsms[0]),
  )
  return isEverywhere ? { usual: typed, other: usual } : { usual, other: typed }
}

function plainRepair(facts: Facts): Cure | null {
  const { family, status, history, allRegions, refusing = [] } = facts
  const served = readableRegions(allRegions).flatMap((one) => servedLogins(family.settings, one))
  if (history.decisions.length === 0 && served.length === 0) return null
  // The first repair takes the password from a secret.
  const sets =
    wantedGeneration(history) ?? newGeneration(oneForEachSlot(family.settings, served), 'given', 0)
  const password = `${status.wanted?.name ?? 'current'} password`
  const advice =
    refusing.length > 0
      ? `Set the ${password} again, unless you have changed it on purpose. That also unlocks or creates the user.`
      : `Give every HSM and every Region's applications the ${password}.`
  return { usual: { advice: afterFix(facts, advice), command: 'repair', sets } }
}

/** Returns what is left to do after a change, if the states show nothing. */
function afterChange(facts: Facts): Hint[] | null {
  const { family, skip, change } = facts
  if (change === 'failed' || change === 'paused') return checkStep(family)
  const { usual } = plainRepair(facts) ?? {}
  const isDue = change === 'ended' || facts.status.state === 'behind'
  if (!isDue || skip.names.length === 0 || usual === undefined) return null
  const advice = `When you no longer need to skip ${formatList(skip.names)}, repair the family.`
  const only = skip.regions.length > 0 ? { only: skip.regions } : {}
  return propose({ ...facts, skip: Skip.NOTHING }, { ...usual, advice, ...only })
}

function rotation({ status, history, isDue }: Facts): Cure | null {
  const isFirst = history.decisions.every(({ kind }) => kind === 'adopt')
  if (!isFirst && !isDue && !status.isOverdue) return null
  const advice = isFirst
    ? 'Rotate for the first time, which replaces the current password.'
    : 'Rotate by hand, which replaces the current password.'
  return { usual: { advice, command: 'rotate start', sets: 'new' } }
}

/** The Regions that work have the traffic now, so only a person's own password leads to a repair. */
function afterFailover(facts: Facts, failover: EndedFailover): readonly Hint[] {
  const { family, skip, history, silent = [], obstacle = [] } = facts
  const { lost } = failover
  if (failover.isDone) {
    if (lost.length === 0) return []
    const advice = `When you have ${formatList(lost)} back, fail back before applications start there.`
    const sets = wantedGeneration(history) ?? 'any'
    return [
      explain({ ...facts, skip: Skip.NOTHING }, { advice, sets, only: lost }),
      failover.failback,
    ]
  }
  if (skip.regions.length + silent.length === family.settings.regions.length)
    return [`${CHECK_NETWORK} Also check which Regions you have named in --lost.`]
  if (silent.length > 0) {
    const flags = silent.map((region) => `--lost ${region}`)
    return [`If you have lost ${formatList(silent)} too, say so:`, failover.again(...flags)]
  }
  const unknown = failover.lacksPassword
    ? { usual: typedPassword(family, family.settings.users[0], WHICH_IS_RIGHT) }
    : null
  const advice =
    'After you have started or fixed a Region, fail over again before its applications start.'
  const again = [explainFailover(facts, advice), failover.again()]
  return offer(facts, passwordSetByHand(facts) ?? unknown) ?? followedBy(obstacle, again)
}

/** A failover changes only the Regions that are down, and waits for no other. */
function explainFailover(facts: Facts, advice: string): string {
  const scene = { ...facts, skip: Skip.NOTHING, silent: [] }
  return explain(scene, {
    advice,
    sets: 'any',
    only: regionsDown(facts).filter((name) => !facts.silent?.includes(name)),
  })
}

function regionsDown({ status, refusing = [] }: Facts): RegionName[] {
  return status.regions
    .filter(({ region, stopped }) => stopped || refusing.includes(region))
    .map(({ region }) => region)
}

function forAdmins({ family, status, change, refusing = [] }: Facts): Hint[] {
  if (status.state === 'current' && refusing.length === 0)
    return change && change !== 'ended' ? checkStep(family) : []
  return [
    "Some clusters may refuse admin-password until both admins' passwords have been replaced everywhere:",
    family.commandLine('rotate admin'),
  ]
}

function afterFix({ change }: Facts, advice: string): string {
  if (change !== 'failed') return advice
  return `When you have fixed the cause, ${advice.charAt(0).toLowerCase()}${advice.slice(1)}`
}

function checkStep(family: OpenFamily): Hint[] {
  return ['To see whether every Region works:', family.commandLine('check')]
}
