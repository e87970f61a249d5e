// A *former secret* has a user's current password, but lockstep.yaml no longer names it. Applications
// that still read it keep working until the next new password, which locks them out.
//
// Its name comes from the state, which others may have written. So it's only compared and shown.

import { canonicalUser } from '../../core/model/hsm-user.js'
import { formatList } from '../../core/text/format.js'
import { type FamilySettings, secretOfUser } from '../settings/settings.js'
import type { Region } from './region.js'

/**
 * Returns the sanitized names of these Regions' former secrets, each only once. A user who has left
 * lockstep.yaml has none, since lockstep won't change that user's password.
 */
export function formerSecretsOf(
  settings: FamilySettings,
  regions: readonly Pick<Region, 'name' | 'state'>[],
): string[] {
  const names = regions.flatMap(({ name, state }) =>
    settings.users.flatMap((user) => {
      const first = state.document.publishedTo?.[canonicalUser(user)]
      return first && first.raw !== secretOfUser(settings, name, user) ? String(first) : []
    }),
  )
  return [...new Set(names)]
}

/** Says what former secrets mean for applications, as a sentence without its period. */
export function describeFormerSecrets(names: readonly string[]): string {
  const them = names.length > 1 ? 'them' : 'it'
  return `lockstep.yaml no longer names ${formatList(names)}, so a new password locks out applications that still read ${them}`
}
