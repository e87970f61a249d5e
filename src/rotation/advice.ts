// The advice of the errors that several kinds of change share.

import type { Hint } from '../common/errors.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { rerunHints } from '../common/operator.js'
import { type Seen, typedPassword } from '../regions/next-step.js'
import { propose, type Scene } from '../regions/proposal.js'
import { statusOf } from '../regions/read-status.js'
import { isUnfinished } from '../state/history.js'
import type { Situation } from './situation.js'

/** A Region that doesn't answer, or whose cluster can't be changed. */
export interface UnusableRegion {
  readonly name: RegionName
  readonly isSilent: boolean
  /** Whether it's silent, or has no active HSM. */
  readonly mayBeLost: boolean
  /** What the change would do in the Regions that have no obstacle. */
  readonly others: 'none' | 'cold' | 'keep-running' | 'stop'
}

/**
 * Returns the usual ways past an unusable Region. That Region may be down, so they offer `--skip` only
 * if the change would then stop no other Region.
 */
export function skipOrFailoverHints(situation: Situation, unusable: UnusableRegion): Hint[] {
  const { name, mayBeLost, others } = unusable
  return [
    ...(others === 'keep-running' ? skipRegionHints(situation, name) : []),
    ...(others !== 'none' && mayBeLost ? stepOf(situation, { silent: [name] }) : []),
  ]
}

export function skipRegionHints({ family }: Situation, region: RegionName): Hint[] {
  return rerunHints(family.operator, `To go on without ${region}`, `--skip ${region}`)
}

/** Returns the family's next step, for an error that it covers. */
export function stepOf(situation: Situation, seen?: Seen): readonly Hint[] {
  const { family, allRegions, skip } = sceneOf(situation)
  return statusOf(family, allRegions, skip, seen).next
}

/**
 * Returns the step that lets a person type a password which lockstep doesn't have.
 * @param lead the sentence that says when that is right
 */
export function typeItHints(situation: Situation, user: HsmUserRef, lead: string): Hint[] {
  return propose(sceneOf(situation), typedPassword(situation.family, user, lead))
}

/**
 * Returns the step that rotates, which needs no password of the user.
 * @param advice the sentences that say when that is right, and that it replaces the password
 */
export function rotateHints(situation: Situation, advice: string, ...flags: string[]): Hint[] {
  const isUnderWay = situation.regions.some(({ region }) => isUnfinished(region.state.document))
  const all = isUnderWay ? [...flags, '--take-over'] : flags
  return propose(sceneOf(situation), { advice, command: 'rotate start', flags: all, sets: 'new' })
}

/** Returns the step for a user whose password lockstep doesn't know, and a person may or may not. */
export function unknownPasswordHints(situation: Situation, user: HsmUserRef): Hint[] {
  return [
    ...rotateHints(situation, "If you don't know the password, replace it with a new one."),
    ...typeItHints(situation, user, 'If you know the password, type it.'),
  ]
}

function sceneOf({ family, request, regions }: Situation): Scene {
  const allRegions = new Map(regions.map(({ region }) => [region.name, region]))
  return { family, allRegions, skip: request.skip }
}
