import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import type { Status } from '../regions/status.js'
import type { Step } from './step.js'

/**
 * Returns the `password get` step after a change, if the family has neither a secret nor an
 * `after-change` hook. In that case, the operator has to give the password to the applications.
 */
export function deliveryStep(family: OpenFamily, status: Status): Step | undefined {
  const { secret, hooks, users, alternate } = family.settings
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
  const flags = {
    region: changed[0] !== status.regions[0]?.region && changed[0],
    user: users.length > 1 && !alternate && users[0].name,
    // For a few seconds after a change, a read without this may still return the old password.
    generation: status.desired?.id,
    to: `file:${status.family}-password`,
  }
  const which = flags.user
    ? `the password of each of ${formatList(users.map(({ name }) => name))}`
    : 'this password'
  return {
    instruction: `Give the applications of ${status.family} in ${formatList(changed)} ${which}, or they lock their user:`,
    command: family.command('password get', flags),
  }
}
