// Which passwords do a Region's applications have? The answer decides whether they must stop.
//
// Usually, their secrets say so, and `publishedCredentials` is all that is needed. But a secret is
// empty after it was renamed, or after its user was added. lockstep then presumes a password. The plan
// expects that to be right, and the run tries it by a login before it decides. See build-goals.ts.

import type { Credential } from '../../core/model/password.js'
import { publishedCredentials, type Region } from '../../family/regions/region.js'
import { credentialsOf, onePerIdentity } from '../../family/secrets/credentials.js'
import type { FamilySettings } from '../../family/settings/settings.js'
import { fallbackGeneration, generationById } from '../../family/state/history.js'
import type { DesiredPasswords, GivenPasswords } from './change-context.js'

/**
 * Returns the passwords that a Region's applications presumably have. For each user, that is the
 * first of these:
 * 1. the password in its secret
 * 2. the one that this change adopts
 * 3. the one that the Region last published
 * 4. one that a person has given
 * 5. one that only other Regions have stored, since this one was left out when the user was added
 */
export function presumedCredentials(
  settings: FamilySettings,
  { secrets, state: { document } }: Region,
  { history, adopted }: DesiredPasswords,
  givenPasswords: GivenPasswords,
): Credential[] {
  return onePerIdentity(settings, [
    ...secrets.flatMap(({ credential }) => credential ?? []),
    ...credentialsOf(settings, adopted),
    ...credentialsOf(settings, generationById(history, document.lastPublished)),
    ...givenPasswords.current,
    ...credentialsOf(settings, fallbackGeneration({ ...document, ...history })),
  ])
}

/**
 * Returns the passwords that a plan expects a Region's applications to have: the published ones, and
 * the presumed ones for the remaining users. It expects none if the family has no `secret`, and has
 * never delivered a password.
 */
export function expectedCredentialsIn(
  settings: FamilySettings,
  region: Region,
  desiredPasswords: DesiredPasswords,
  placeholders: GivenPasswords,
): Credential[] {
  const published = publishedCredentials(settings, region)
  if (settings.secret === undefined && published.length === 0) return []
  const presumed = presumedCredentials(settings, region, desiredPasswords, placeholders)
  return onePerIdentity(settings, [...published, ...presumed])
}
