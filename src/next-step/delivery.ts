import type { LockstepCommand } from '../core/steps/command.js'
import type { Step } from '../core/steps/step.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import type { Status } from '../family/regions/status.js'

/**
 * Returns the `password get` step after a change, if the family has neither a secret nor an
 * `after-change` hook. In that case, the operator has to give the password to the applications.
 */
export function deliveryStepIfNeeded(family: FamilyContext, status: Status): Step | undefined {
  const { secret, hooks } = family.settings
  // A Region that is still `changing` counts too if the new password is already the one that its
  // applications must use.
  const changed = status.regions
    .filter(
      ({ state, published }) =>
        state === 'current' ||
        (state === 'changing' && published !== 'other' && published?.id === status.desired?.id),
    )
    .map(({ region }) => region)
  if (secret !== undefined || hooks['after-change'] !== undefined || changed.length === 0)
    return undefined
  // For a few seconds after a change, a read without the generation may still return the old password.
  return deliverPasswordStep(family, changed, status.desired?.id)
}

/**
 * Returns the step that writes these Regions' password to a file. Each family, user and Region gets a
 * file of its own, since a screen may have several of these steps.
 */
export function deliverPasswordStep(
  family: FamilyContext,
  regions: readonly string[],
  generation?: string,
): Step<LockstepCommand<'password get'>> {
  const {
    name,
    users,
    alternate,
    regions: [source],
  } = family.settings
  const user = users.length > 1 && !alternate && users[0].name
  const region = regions[0] !== source && regions[0]
  const file = [name, user, region, 'password'].filter(Boolean).join('-')
  const repeat = user ? '. Repeat this for each user' : ''
  return {
    instruction: `Give the applications of ${name} in ${formatList(regions)} this password, or they lock their user${repeat}:`,
    command: family.command('password get', { region, user, generation, to: `file:${file}` }),
  }
}
