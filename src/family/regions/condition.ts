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
import { countsAsStopped } from '../state/document.js'
import { wasRefused } from '../state/refusals.js'
import { publishedCredentials, type Region } from './region.js'

/**
 * What each condition means for a command. If several conditions apply to a Region, it has the first.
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
  /** The logins succeeded, but the user sees no key. */
  'without-keys': { works: false, needsRepair: false, isDown: false },
  /** Every target accepted every published password at the last contact. */
  works: { works: true, needsRepair: false, isDown: false },
} as const

/** A key of `CONDITIONS`. */
export type Condition = keyof typeof CONDITIONS

/** What a command has seen of a Region, beyond its state and its secrets. */
export interface RegionObservation {
  /** How the last contact with the HSMs ended, if it has shown anything. */
  readonly probe?: 'accepted' | 'refused' | 'unreachable' | undefined
  /** The users that the targets have listed. */
  readonly listings?: readonly UserListing[]
  /** Whether a user has seen no key: an alternating one, or any on a cluster that was cold. */
  readonly lacksKeys?: boolean
  /** The HSMs that don't count. */
  readonly skip?: Skip
  /** What the applications have, if a run knows that better than the secrets do. */
  readonly credentials?: readonly Credential[] | undefined
}

/** A command's evidence for each Region that it has any for. */
export type ObservationsByRegion = ReadonlyMap<RegionName, RegionObservation>

/** @param region an error or null if the Region wasn't read */
export function conditionOf(
  settings: FamilySettings,
  region: Region | LockstepError | null,
  seen: RegionObservation = {},
): Condition {
  if (seen.probe === 'unreachable' || hasCode(region, 'AWS_UNREACHABLE')) return 'unreachable'
  if (region === null || region instanceof LockstepError) return 'untried'
  if (isStopped({ region })) return 'stopped'
  if (region.clusters.every(({ hsms }) => hsms.length === 0)) return 'cold'

  const credentials = seen.credentials ?? publishedCredentials(settings, region)
  const refusals = region.clusters.flatMap((cluster) =>
    credentials.map((credential) => countRefusing(region, cluster, credential, seen)),
  )
  if (refusals.includes('all')) return 'refuses'
  if (refusals.includes('some') || seen.probe === 'refused') return 'degraded'
  if (seen.probe !== 'accepted') return 'untried'
  return seen.lacksKeys ? 'without-keys' : 'works'
}

/** Tells whether a Region's state says that its applications are stopped. */
export function isStopped({ region }: { readonly region: Region }): boolean {
  return countsAsStopped(region.state.document)
}

/** Tells whether any HSM is known to refuse a published password. */
export function isRefusing(condition: Condition): boolean {
  return condition === 'refuses' || condition === 'degraded'
}

/** Counts the HSMs of a cluster that have refused a password, or list its user as locked or missing. */
function countRefusing(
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
    const own = listings.filter(({ target }) => target.hsms.some((hsm) => hsm.hsmId === hsmId))
    return own.some((listing) => !isUsable(listing, credential.user))
  }

  const hsms = activeHsms(cluster, skip)
  const refusing = hsms.filter(({ hsmId }) => refuses(hsmId))
  if (refusing.length === 0) return 'none'
  return refusing.length === hsms.length ? 'all' : 'some'
}
