// The commands that a next step may name. Each function returns null if its command isn't called for.

import { type HsmUserRef, sameUser } from '../../common/hsm-user.js'
import { formatList } from '../../common/text.js'
import {
  awaitsDecidedChange,
  isUnfinished,
  newGeneration,
  rollbackToSuggest,
  wantedGeneration,
} from '../../state/history.js'
import { loginsSetByHand, refusedLogins, servedByAny } from '../region.js'
import { loginFor, loginsOf, oneForEachSlot, slotsOf } from '../slots.js'
import type { RegionStatus } from '../status.js'
import type { StepInputs, SuggestedCommand, Suggestion } from './inputs.js'
import { hasHsms } from './wording.js'

/** A person may have changed the password after a leak, so neither command brings a previous one back. */
export function keepPasswordSetByHand(inputs: StepInputs): Suggestion | null {
  const { family, regions, history, refusing } = inputs
  const region = regions.find((one) => loginsSetByHand(family.settings, one, history).length > 0)
  const user =
    inputs.unknownPasswordOf ??
    (region && loginsSetByHand(family.settings, region, history)[0]?.user)
  if (user === undefined) return null
  if (region === undefined || !refusing.includes(region.name))
    return { usual: typedPassword(inputs, user, 'Keep the password that was set by hand.') }
  // The HSMs don't have the secret's password, so perhaps no person knows it.
  const keep = 'If you have changed the secret on purpose, keep its password.'
  if (!canRotate(inputs)) {
    const restore = 'If a tool has overwritten the secret, restore its previous version in AWS.'
    return { usual: typedPassword(inputs, user, `${restore} ${keep}`) }
  }
  const replace = 'If a tool has overwritten the secret, replace the password with a new one.'
  return { usual: typedPassword(inputs, user, keep), other: newPassword(inputs, replace) }
}

/** With `alternate`, a rotation refuses Regions whose applications have different users. */
export function canRotate({ family, regions }: StepInputs): boolean {
  const served = servedByAny(family.settings, regions)
  return !family.settings.alternate || new Set(served.map(({ user }) => user.name)).size <= 1
}

/** Some paused commands, such as a failback, are finished by running them again. */
export function rerunPausedCommand({ rerun, history }: StepInputs): Suggestion | null {
  return rerun ? { usual: { sets: wantedGeneration(history) ?? 'any', ...rerun } } : null
}

/** Resumes a rotation or a rollback that is unfinished. */
export function finishChange({ family, regions, history }: StepInputs): Suggestion | null {
  const sets = wantedGeneration(history)
  if (!sets || !regions.some(({ state }) => awaitsDecidedChange(state.document))) return null
  const advice = {
    rotate: 'Finish the rotation, so that every Region has the new password.',
    rollback: 'Finish the rollback, so that every Region has the previous password.',
    adopt: 'Finish the change, so that every Region has the current password.',
  }[history.decisions.at(-1)?.kind ?? 'adopt']
  const traffic = family.isInIncident ? ' If you have moved traffic, move it back first.' : ''
  const resume = { advice: advice + traffic, command: 'rotate resume', sets }
  const previous = rollbackToSuggest(history)
  if (previous === undefined) return { usual: resume }
  const back = 'If you want to keep the previous password, roll back.'
  return {
    usual: recommended(resume),
    other: { advice: back, command: 'rotate rollback', sets: previous },
  }
}

/** Repairs the Regions that refuse their password, are behind, or have a new HSM. */
export function repairRegions(inputs: StepInputs): Suggestion | null {
  const { family, regions, status, refusing } = inputs
  const repair = plainRepair(inputs)
  if (repair === null || !status.regions.some((one) => needsRepairNow(inputs, one))) return null
  const [refused] = regions.flatMap((region) => refusedLogins(family.settings, region))
  if (refused === undefined) return { usual: repair }

  // A refused password may also mean that a person has changed it.
  const lead = 'If you have changed the password on purpose, keep it.'
  const isEverywhere = regions.filter(hasHsms).every(({ name }) => refusing.includes(name))
  const [testable] = inputs.testable ?? [refused.user]
  if (testable === undefined) {
    const other = isEverywhere ? setAsNew(inputs, refused.user, lead) : null
    return other ? { usual: recommended(repair), other } : { usual: repair }
  }
  const typed = typedPassword(inputs, testable, lead)
  if (!isEverywhere) return { usual: recommended(repair), other: typed }
  return {
    usual: typed,
    other: { ...repair, advice: `If you haven't changed the password, repair it.` },
  }
}

/** Returns a repair, unless lockstep has no password that it could set. */
export function plainRepair(inputs: StepInputs): SuggestedCommand | null {
  const { family, status, history, regions, refusing } = inputs
  const served = servedByAny(family.settings, regions)
  if (history.decisions.length === 0 && served.length === 0) return null
  // The first repair takes the password from a secret.
  const sets =
    wantedGeneration(history) ?? newGeneration(oneForEachSlot(family.settings, served), 'given', 0)
  const password = `${status.wanted?.name ?? 'current'} password`
  const advice =
    refusing.length > 0
      ? `Set the ${password} again, which also unlocks or creates the user.`
      : `Give every HSM and every Region's applications the ${password}.`
  return { advice, command: 'repair', sets }
}

/** Rotates if that is overdue, or has never been done. */
export function rotateIfNeeded(inputs: StepInputs): Suggestion | null {
  const { status, history, isDue, isAside } = inputs
  if (isAside) return null
  if (history.decisions.every(({ kind }) => kind === 'adopt'))
    return {
      usual: newPassword(inputs, 'Rotate for the first time, which replaces the current password.'),
    }
  if (!isDue && !status.isOverdue) return null
  return { usual: newPassword(inputs, 'Rotate by hand, which replaces the current password.') }
}

/**
 * Returns the repair that asks for a user's password. It also asks for those of the other users that
 * lockstep lacks or didn't set, since it couldn't go on without them.
 * @param lead the sentence that says when this command is right
 */
export function typedPassword(
  inputs: StepInputs,
  user: HsmUserRef,
  lead: string,
): SuggestedCommand {
  const { family, regions, history } = inputs
  const { settings } = family
  const byHand = regions.flatMap((region) => loginsSetByHand(settings, region, history))
  const known = [
    ...loginsOf(settings, wantedGeneration(history)),
    ...servedByAny(settings, regions),
  ]
  const names = slotsOf(settings).flatMap((slot) => {
    if (slot.some((one) => sameUser(one, user))) return user.name
    return loginFor(slot, byHand) || !loginFor(slot, known) ? slot[0].name : []
  })
  const switches = settings.alternate ? ` Every Region's applications then use ${user.name}.` : ''
  return {
    advice: `${lead} lockstep asks for it, and it replaces every other password of ${formatList(names)}.${switches}`,
    command: 'repair',
    flags: names.map((name) => `--current-password ${promptFor(inputs, name)}`),
    sets: 'typed',
  }
}

/**
 * Returns a rotation, which needs no password of the user.
 * @param advice must say that it replaces the password
 */
export function newPassword(
  { regions }: StepInputs,
  advice: string,
  ...flags: string[]
): SuggestedCommand {
  const isUnderWay = regions.some(({ state }) => isUnfinished(state.document))
  return {
    advice,
    command: 'rotate start',
    flags: isUnderWay ? [...flags, '--take-over'] : flags,
    sets: 'new',
  }
}

/**
 * Returns the rotation to a person's own password, for one that no HSM accepts. A repair can't store
 * such a password. With `alternate`, a rotation can't set it either, and the result is null.
 */
export function setAsNew(
  inputs: StepInputs,
  user: HsmUserRef,
  lead: string,
): SuggestedCommand | null {
  const { alternate, users } = inputs.family.settings
  if (alternate) return null
  const others = users.length > 1 ? ' The other users get generated passwords.' : ''
  const advice = `${lead} Type it as the new one, and it replaces the password on every HSM.${others}`
  return newPassword(inputs, advice, `--new-password ${promptFor(inputs, user.name)}`)
}

/** Returns the value of a password flag that asks for it. With several users, it must name one. */
function promptFor({ family }: StepInputs, name: string): string {
  return family.settings.users.length > 1 ? `${name}=prompt` : 'prompt'
}

function needsRepairNow(
  { status, skip, working, refusing }: StepInputs,
  one: RegionStatus,
): boolean {
  const { region, state, serves, clusters } = one
  if (refusing.includes(region) || state === 'pending' || state === 'changing') return true
  if (state !== 'behind')
    return !working.includes(region) && clusters.some(({ joined }) => joined.length > 0)
  // A cluster stays unverified, however often it's repaired without one of its HSMs.
  const hasSkippedHsm = clusters.some(({ hsms }) => hsms.some((hsmId) => skip.hsms.includes(hsmId)))
  return !hasSkippedHsm || serves === 'other' || serves?.id !== status.wanted?.id
}

function recommended(suggested: SuggestedCommand): SuggestedCommand {
  return { ...suggested, advice: `Recommended: ${suggested.advice}` }
}
