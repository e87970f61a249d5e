// Without a `secret`, the only sign that a person has replaced a password is that every cluster
// refuses it. A repair then stops, and a step must not offer that repair.

import type { ClusterId } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import type { Credential } from '../../core/model/password.js'
import type { UserListing } from '../../hsm/api/hsm-client.js'
import { canLogIn } from '../../hsm/users/listed-users.js'
import { includesCredential } from '../secrets/credentials.js'
import type { FamilySettings } from '../settings/settings.js'
import { isUnfinished } from '../state/history.js'
import { publishedCredentials, type Region } from './region.js'
import { hasVerifiedHsm } from './targets.js'

/** A Region, with the clusters on which a repair could try a password, and the users listed there. */
interface RegionToTry {
  readonly region: Region
  readonly clusters: readonly Pick<Cluster, 'clusterId'>[]
  readonly listings: readonly UserListing[]
}

/**
 * Returns the clusters that should still accept a stored password: their Region has published it,
 * and they have an HSM that lockstep has verified. A Region that is behind, or a cluster from a
 * backup, never had it.
 *
 * It returns none if something other than a person could explain that every cluster refuses: there is
 * only one cluster, the user is locked or missing somewhere, or a change is unfinished. It also
 * returns none if the family has a `secret`, which shows such a change by itself.
 */
export function clustersThatHad(
  settings: FamilySettings,
  regions: readonly RegionToTry[],
  credential: Credential,
): ClusterId[] {
  const isExplained =
    regions.flatMap(({ clusters }) => clusters).length < 2 ||
    regions.some(({ listings }) =>
      listings.some((listing) => !canLogIn(listing, credential.user)),
    ) ||
    regions.some(({ region }) => isUnfinished(region.state.document))
  if (settings.secret !== undefined || isExplained) return []
  return regions
    .filter(({ region }) => includesCredential(publishedCredentials(settings, region), credential))
    .flatMap(({ region, clusters }) =>
      clusters
        .map(({ clusterId }) => clusterId)
        .filter((clusterId) => {
          const targets = region.clusters.filter((cluster) => cluster.clusterId === clusterId)
          return hasVerifiedHsm({ state: region.state, clusterId, targets })
        }),
    )
}
