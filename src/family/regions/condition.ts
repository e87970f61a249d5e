// Whether a Region's applications can work. `check`, `status`, a failover, a plan and a run all ask
// `conditionOf`. They differ only in how much they have seen.

import { hasCode, LockstepError } from '../../core/errors/errors.js'
import type { HsmId, RegionName } from '../../core/ids.js'
import { activeHsms, type Cluster } from '../../core/model/cluster.js'
import type { Credential } from '../../core/model/password.js'
import { Skip } from '../../core/model/skip.js'
import type { UserListing } from '../../hsm/api/hsm-client.js'
import { canLogIn, mayTryLogin } from '../../hsm/users/listed-users.js'
import type { FamilySettings } from '../settings/settings.js'
import { countsAsStopped, isAfterChangeOwed, type RegionState } from '../state/document.js'
import { wasRefused } from '../state/refusals.js'
import { publishedCredentials, type Region } from './region.js'

/**
 * What each condition means for a command. If several conditions apply to a Region, it has the
 * first.
 * - `works` is what lockstep reports. It's null if lockstep can't tell.
 * - `needsRepair` says that setting the Region's password again is called for.
 * - `isDown` says that its applications can't log in at all, so stopping them costs nothing.
 */
export const CONDITIONS = {
  /** AWS, or every HSM of a cluster, didn't answer. The Region may be lost. */
  unreachable: { works: null, needsRepair: false, isDown: false },
  /** A change has stopped the applications, or was about to, and hasn't started them again. */
  stopped: { works: false, needsRepair: true, isDown: true },
  /** It has no HSMs. */
  cold: { works: null, needsRepair: false, isDown: false },
  /** A whole cluster refuses a published password, or lists its user as locked or missing. */
  refuses: { works: false, needsRepair: true, isDown: true },
  /** Only some HSMs of a cluster do that. */
  degraded: { works: false, needsRepair: true, isDown: false },
  /** Nothing is known to be wrong, but this command hasn't seen every login succeed. */
  untried: { works: null, needsRepair: false, isDown: false },
  /** The logins succeeded, but the user sees no key, or may lack keys after this command. */
  'without-keys': { works: false, needsRepair: false, isDown: false },
  /** Every target accepted every published password at the last probe. */
  works: { works: true, needsRepair: false, isDown: false },
} as const

/** A key of `CONDITIONS`. */
export type Condition = keyof typeof CONDITIONS

/** What a command has seen of a Region, beyond its state and its secrets. */
export interface RegionObservation {
  /** The result of the last attempt to log in on the Region's HSMs, if it has shown anything. */
  readonly probe?: 'accepted' | 'refused' | 'unreachable' | undefined
  /** The users that the targets have listed. */
  readonly listings?: readonly UserListing[]
  /**
   * Whether an alternating user, or any user on a cluster that was cold, has seen no key. It's also
   * true if the command has had to create the user, or couldn't share keys with it.
   */
  readonly lacksKeys?: boolean
  /** The HSMs that don't count. */
  readonly skip?: Skip
  /** What the applications have, if a run knows that better than the secrets do. */
  readonly credentials?: readonly Credential[] | undefined
}

/** What a command has seen of each Region. A Region of which it has seen nothing is left out. */
export type ObservationsByRegion = ReadonlyMap<RegionName, RegionObservation>

/**
 * Returns a Region's condition, from its state, its secrets and what the command has observed.
 * @param region an error or null if the Region wasn't read
 */
export function conditionOf(
  settings: FamilySettings,
  region: Region | LockstepError | null,
  observation: RegionObservation = {},
): Condition {
  if (observation.probe === 'unreachable' || hasCode(region, 'AWS_UNREACHABLE'))
    return 'unreachable'
  if (region === null || region instanceof LockstepError) return 'untried'
  if (isStopped({ region })) return 'stopped'
  if (region.clusters.every(({ hsms }) => hsms.length === 0)) return 'cold'

  const credentials = observation.credentials ?? publishedCredentials(settings, region)
  const extents = region.clusters.flatMap((cluster) =>
    credentials.map((credential) => extentOfRefusal(region, cluster, credential, observation)),
  )
  if (extents.includes('all')) return 'refuses'
  if (extents.includes('some') || observation.probe === 'refused') return 'degraded'
  if (observation.probe !== 'accepted') return 'untried'
  return observation.lacksKeys ? 'without-keys' : 'works'
}

/** Tells whether a Region's state says that its applications are stopped. */
export function isStopped({ region }: { readonly region: Region }): boolean {
  return countsAsStopped(region.state.document)
}

/**
 * Tells whether a Region's state says that `after-change` has yet to succeed there, which is
 * always so in a stopped Region. In any other, it has no bearing on the condition, which the logins
 * decide.
 */
export function isStoppedOrOwesAfterChange({
  region,
}: {
  readonly region: Region | null
}): boolean {
  return region !== null && isAfterChangeOwed(region.state.document)
}

/**
 * Tells whether a state owes `after-change`, and the family has that hook. Screens ask this, since a
 * family without the hook also has the mark while its secrets are being written.
 */
export function owesConfiguredHook({ hooks }: FamilySettings, state: RegionState): boolean {
  return isAfterChangeOwed(state) && hooks['after-change'] !== undefined
}

/** Tells whether any HSM is known to refuse a published password. */
export function isRefusing(condition: Condition): boolean {
  return condition === 'refuses' || condition === 'degraded'
}

/**
 * Returns whether none, some or all of a cluster's HSMs have refused a password, or list its user
 * as locked or missing.
 */
export function extentOfRefusal(
  { state }: Region,
  cluster: Cluster,
  credential: Credential,
  { listings = [], skip = Skip.NOTHING, probe }: RegionObservation,
): 'none' | 'some' | 'all' {
  // A lock that is only inferred from CMU's count holds until a login is accepted.
  const isUsable = probe === 'accepted' ? mayTryLogin : canLogIn
  function refuses(hsmId: HsmId): boolean {
    const scope = { clusterId: cluster.clusterId, hsmIds: [hsmId] }
    if (wasRefused(state.document, scope, credential)) return true
    const hsmListings = listings.filter(({ target }) =>
      target.hsms.some((hsm) => hsm.hsmId === hsmId),
    )
    return hsmListings.some((listing) => !isUsable(listing, credential.user))
  }

  const hsms = activeHsms(cluster, skip)
  const refusing = hsms.filter(({ hsmId }) => refuses(hsmId))
  if (refusing.length === 0) return 'none'
  return refusing.length === hsms.length ? 'all' : 'some'
}
