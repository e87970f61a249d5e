// The steps that name a change of the family's passwords. A function that may return null does so if
// its change isn't called for.

import type { FlagsOf } from '../../core/errors/command.js'
import { followedBy, type Step } from '../../core/errors/step.js'
import { type HsmUserRef, sameUser } from '../../core/model/hsm-user.js'
import { Skip } from '../../core/model/skip.js'
import { formatList, uncapitalized } from '../../core/text/format.js'
import { isLockedEverywhere } from '../../hsm/users/listed-users.js'
import { CONDITIONS, conditionOf, isRefusing } from '../regions/condition.js'
import type { Region } from '../regions/region.js'
import { driftedCredentials, publishedAnywhere, publishedCredentials } from '../regions/region.js'
import type { RegionStatus } from '../regions/status.js'
import { appIdentitiesOf, credentialFor, credentialsOf } from '../secrets/credentials.js'
import {
  awaitsDecidedChange,
  desiredGeneration,
  isUnfinished,
  rollbackToSuggest,
} from '../state/history.js'
import type { ChangeCommandName, ChangeStep, StepInputs } from './facts.js'

export const WAIT_FOR_OTHER_RUN = 'If another run is still at work, wait until it has ended.'

const FINISH = {
  rotate: 'Finish the rotation:',
  rollback: 'Finish the rollback:',
  adopt: 'Finish the change:',
}

/** A person may have changed the password after a leak, so neither command brings a previous one back. */
export function adoptDriftStep(inputs: StepInputs): ChangeStep | null {
  const { family, regions, history, refusing, skip } = inputs
  const region = regions.find((one) => driftedCredentials(family.settings, one, history).length > 0)
  const user =
    inputs.unknownPasswordOf ??
    (region && driftedCredentials(family.settings, region, history)[0]?.user)
  if (user === undefined) return null
  if (region === undefined || ![...refusing, ...skip.lost].includes(region.name))
    return promptCurrentStep(inputs, user, 'To keep the password that was set by hand, type it:')

  // The HSMs may not have the secret's password, so perhaps no person knows it.
  const keep = 'If you have changed the secret on purpose, type its password:'
  if (!canRotate(inputs) || skip.lost.includes(region.name)) {
    const restore = 'If a tool has overwritten the secret, restore its previous version in AWS.'
    return promptCurrentStep(inputs, user, `${restore} ${keep}`)
  }
  return {
    ...promptCurrentStep(inputs, user, keep),
    alternative: rotate(inputs, 'If a tool has overwritten the secret, rotate:'),
  }
}

/** With `alternate`, a rotation refuses Regions whose applications have different users. */
export function canRotate({ family, regions }: StepInputs): boolean {
  const published = publishedAnywhere(family.settings, regions)
  return !family.settings.alternate || new Set(published.map(({ user }) => user.name)).size <= 1
}

/** Runs a paused rehearsal again. */
export function repeatRehearsal(inputs: StepInputs): ChangeStep | null {
  if (inputs.toRepeat?.kind !== 'rehearsal') return null
  return changeStep(inputs, 'Rehearse again:', 'repair', { restart: true })
}

/** Returns the failback. If only some of the lost Regions answer, it skips the others. */
export function failbackStep(
  { family, skip, answering, toRepeat }: StepInputs,
  instruction: string,
  flags: FlagsOf<'dr failback'> = {},
): ChangeStep {
  const away = skip.lost.filter((name) => !answering.some((one) => one.name === name))
  const own =
    toRepeat?.kind === 'failback' ? toRepeat.flags : { skip: answering.length > 0 && away }
  return { instruction, command: family.command('dr failback', { ...own, ...flags }) }
}

/** Lets an instruction wait until the traffic has moved back after an outage. */
export function afterTraffic(instruction: string): string {
  return `When the traffic is back, ${uncapitalized(instruction)}`
}

/** Resumes a rotation or a rollback that is unfinished. */
export function resumeStep(inputs: StepInputs): ChangeStep | null {
  const { regions, history, status, isAnyBroken } = inputs
  const last = history.decisions.at(-1)
  if (!last || !regions.some(({ state }) => awaitsDecidedChange(state.document))) return null
  // After a failback, the Regions that are left to change may still have all the traffic.
  const mustWait = status.history[0]?.kind === 'failback' && !isAnyBroken
  const finish = FINISH[last.kind]
  const resume = changeStep(inputs, mustWait ? afterTraffic(finish) : finish, 'rotate resume')
  if (rollbackToSuggest(history) === undefined) return resume
  const back = 'Go back to the previous password:'
  return { ...resume, alternative: changeStep(inputs, back, 'rotate rollback') }
}

/**
 * Rotates if only the inactive alternating user refuses its password. A person may have changed that
 * password after a leak, so it must not be set again.
 */
export function replaceInactivePassword(inputs: StepInputs): ChangeStep | null {
  const isRefused = inputs.needs.some(({ needs }) => needs === 'inactive-password')
  if (!isRefused || inputs.isAnyBroken || !canRotate(inputs)) return null
  return rotate(inputs, 'Rotate, which gives the inactive user a new password:')
}

/** Repairs the Regions that refuse their password, are behind, or have a new HSM. */
export function repairStepIfNeeded(inputs: StepInputs): ChangeStep | null {
  const { regions, status, refusing } = inputs
  if (!canRepair(inputs) || !status.regions.some((one) => needsRepairNow(inputs, one))) return null
  const refused = regions.flatMap((region) => refusedUsers(inputs, region))
  if (refused[0] === undefined) return repair(inputs)

  // A refused password may also mean that a person has changed it.
  const keep = 'If you have changed the password on purpose, type it:'
  const isEverywhere = status.regions.every(
    ({ region, clusters }) =>
      refusing.includes(region) || clusters.every(({ hsms }) => hsms.length === 0),
  )
  const testable = refused.find(({ isLocked }) => !isLocked)?.user
  if (testable === undefined) {
    const asNew = isEverywhere ? promptNewStep(inputs, refused[0].user, keep) : null
    return { ...repair(inputs), alternative: asNew ?? undefined }
  }
  const typed = promptCurrentStep(inputs, testable, keep)
  if (!isEverywhere) return { ...repair(inputs), alternative: typed }
  const unchanged = "If you haven't changed the password, repair the family:"
  return { ...typed, alternative: changeStep(inputs, unchanged, 'repair') }
}

/**
 * Returns the users whose published password a Region has refused. If one is locked on all its targets,
 * no other password can be tried there.
 */
function refusedUsers(
  { family, seen }: StepInputs,
  region: Region,
): { user: HsmUserRef; isLocked: boolean }[] {
  const { listings = [] } = seen?.get(region.name) ?? {}
  return publishedCredentials(family.settings, region)
    .filter((one) => isRefusing(conditionOf(family.settings, region, { credentials: [one] })))
    .map(({ user }) => ({
      user,
      isLocked: isLockedEverywhere(listings, user),
    }))
}

/** Tells whether lockstep has a password that a repair could set. The first repair takes a secret's. */
export function canRepair({ family, history, regions }: StepInputs): boolean {
  return history.decisions.length > 0 || publishedAnywhere(family.settings, regions).length > 0
}

export function repair(inputs: StepInputs): ChangeStep {
  const instruction =
    inputs.refusing.length > 0
      ? 'Repair the family, which also unlocks or creates the user:'
      : 'Repair the family:'
  return changeStep(inputs, instruction, 'repair')
}

/** Returns a rotation, which needs no password of the user. */
export function rotate(
  inputs: StepInputs,
  instruction: string,
  flags: FlagsOf<'rotate start'> = {},
): ChangeStep {
  const isUnderWay = inputs.regions.some(({ state }) => isUnfinished(state.document))
  return changeStep(inputs, instruction, 'rotate start', { ...flags, 'take-over': isUnderWay })
}

/**
 * Returns the repair that asks for a user's password. It also asks for those of the other users that
 * lockstep lacks or didn't set, since it couldn't go on without them.
 */
export function promptCurrentStep(
  inputs: StepInputs,
  user: HsmUserRef,
  instruction: string,
): ChangeStep {
  const { family, regions, history } = inputs
  const { settings } = family
  const byHand = regions.flatMap((region) => driftedCredentials(settings, region, history))
  const known = [
    ...credentialsOf(settings, desiredGeneration(history)),
    ...publishedAnywhere(settings, regions),
  ]
  const users = appIdentitiesOf(settings).flatMap((appIdentity) => {
    if (appIdentity.some((one) => sameUser(one, user))) return user
    return credentialFor(appIdentity, byHand) || !credentialFor(appIdentity, known)
      ? appIdentity[0]
      : []
  })
  const prompts = users.map((one) => promptFor(inputs, one))
  const flags = { 'current-password': prompts }
  // A repair would leave out the Regions that have returned.
  if (inputs.answering.length > 0)
    return failbackStep(inputs, instruction, { ...flags, all: false })
  return changeStep(inputs, instruction, 'repair', flags)
}

/**
 * Returns the rotation to a person's own password, for one that no HSM accepts. A repair can't store
 * such a password. With `alternate`, a rotation can't set it either, and the result is null.
 */
export function promptNewStep(
  inputs: StepInputs,
  user: HsmUserRef,
  instruction: string,
): ChangeStep | null {
  if (inputs.family.settings.alternate) return null
  return rotate(inputs, instruction, { 'new-password': promptFor(inputs, user) })
}

/**
 * Builds a step that skips the same HSMs as this run. It skips no Region, because that one may be
 * down, and the change would then stop the last Region that works. The step says to wait instead.
 * Only after a failover does it go on without the Regions that a person has left out.
 */
function changeStep<Name extends ChangeCommandName>(
  { family, skip, unreachable, failover }: StepInputs,
  instruction: string,
  name: Name,
  flags: FlagsOf<Name> = {},
): ChangeStep {
  const skipped = failover ? skip : new Skip([], skip.hsms, skip.lost)
  const awaited = [...skip.withoutRegions(skipped.regions).regions, ...unreachable]
  const wait = awaited.length > 0 ? `Wait until you can use ${formatList(awaited)} again. ` : ''
  return {
    instruction: wait + instruction,
    command: family.command(name, { ...flags, skip: skipped.names }),
  }
}

/** Returns a change for a family whose leases another run has. */
export function waitOrTakeOver(step: ChangeStep): Step {
  const instruction = 'Wait for the other run, or take over if it was killed.'
  return followedBy({ instruction }, withTakeOver(step))
}

function withTakeOver({ instruction, command, alternative }: ChangeStep): ChangeStep {
  return {
    instruction,
    command: command.withFlags({ 'take-over': true }),
    alternative: alternative && withTakeOver(alternative),
  }
}

/** Returns the value of a password flag that asks for it. With several users, it must name one. */
function promptFor({ family }: StepInputs, { name }: HsmUserRef): string {
  return family.settings.users.length > 1 ? `${name}=prompt` : 'prompt'
}

function needsRepairNow({ status, skip }: StepInputs, one: RegionStatus): boolean {
  const { condition, state, published, clusters } = one
  if (CONDITIONS[condition].needsRepair || state === 'pending' || state === 'changing') return true
  if (state !== 'behind')
    return condition === 'untried' && clusters.some(({ joined }) => joined.length > 0)
  // A cluster stays unverified, however often it's repaired without one of its HSMs.
  const hasSkippedHsm = clusters.some(({ hsms }) => hsms.some((hsmId) => skip.hsms.includes(hsmId)))
  return !hasSkippedHsm || published === 'other' || published?.id !== status.desired?.id
}
