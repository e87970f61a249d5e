// Whether a Region's applications work, or have to stop. The plan and the phases of a change both
// ask here, so that they agree.
import type { Credential } from '../common/password.js'
import type { FamilySettings } from '../family/settings.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { describeMissingOrLocked } from '../hsm/listed-users.js'
import { locationOf, type Target } from '../hsm/target.js'
import { losesPassword, publishedCredentials, type Region } from '../regions/region.js'
import type { ActiveClusterWithState } from '../regions/targets.js'
import { countsAsStopped, type RegionState } from '../state/document.js'
import { wasRefused } from '../state/refusals.js'

/** A Region with its clusters that have HSMs, and the lists of users that were read from them. */
export interface ListedRegion {
  readonly region: Region
  readonly clusters: readonly ActiveClusterWithState[]
  readonly listings: readonly UserListing[]
}

/** Tells whether a Region's applications must stop before these passwords are set. */
export function mustStop(
  listed: ListedRegion,
  published: readonly Credential[],
  next: readonly Credential[],
): boolean {
  return losesPassword(listed.region, published, next) || isDown(listed, published)
}

/** Tells whether a Region has HSMs, and nothing is known that keeps its applications from working. */
export function isUp(settings: FamilySettings, listed: ListedRegion): boolean {
  return (
    listed.clusters.length > 0 && !isDown(listed, publishedCredentials(settings, listed.region))
  )
}

/** Tells whether a Region's state says that its applications are stopped. */
export function isStopped({ region }: Pick<ListedRegion, 'region'>): boolean {
  return countsAsStopped(region.state.document)
}

/** Tells whether an earlier run had left a Region stopped when this run began. */
export function wasStopped({ before }: { readonly before: RegionState }): boolean {
  return countsAsStopped(before)
}

/** Tells whether any target in a Region is known to refuse one of these logins. */
export function refusesAnywhere(listed: ListedRegion, credentials: readonly Credential[]): boolean {
  const targets = listed.clusters.flatMap((cluster) => cluster.targets)
  return targets.some((target) =>
    credentials.some((credential) => refuses(listed, target, credential)),
  )
}

/**
 * Tells whether a Region's applications can't work: they're stopped, or a whole cluster refuses
 * their password. A refusal by one HSM of several doesn't count.
 */
export function isDown(listed: ListedRegion, published: readonly Credential[]): boolean {
  if (isStopped(listed)) return true
  return listed.clusters.some(({ targets }) =>
    published.some((credential) => targets.every((target) => refuses(listed, target, credential))),
  )
}

/** Tells whether a target has refused this password, or lists the user as missing or locked. */
function refuses(
  { region, listings }: ListedRegion,
  target: Target,
  credential: Credential,
): boolean {
  if (wasRefused(region.state.document, locationOf(target), credential)) return true
  const own = listings.filter((listing) => listing.target.id === target.id)
  return describeMissingOrLocked(own, credential.user) !== null
}
