// Lists the keys of a sync's clusters, and finds those to copy or to share.

import { formatCluster } from '../clusters/cluster.js'
import { LockstepError, orError, waitForAll } from '../common/errors.js'
import { formatUser, sameName, sameUser } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import {
  findMissingKeys,
  isPublic,
  type KeyListing,
  keysByCluster,
  type MissingKey,
  subtract,
} from '../regions/keys.js'
import { findUnusable, isOwnedBy } from '../regions/share-keys.js'
import { credentialFor, emptySlots } from '../regions/slots.js'
import type { ClusterWithCredentials, OpenClusters } from './clusters.js'
import type { UnsharedKey } from './copy-keys.js'

/** The Regions to copy from, and those to copy to. */
export interface Route {
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
}

/** What listing the keys has shown. Its Regions are those that had a cluster to compare. */
export interface Comparison extends Route {
  readonly missing: readonly MissingKey[]
  readonly unshared: readonly UnsharedKey[]
  /** A sentence for each user whose keys couldn't be listed on a cluster, or one about CMU. */
  readonly unlisted: readonly string[]
}

/** @throws {LockstepError} `LOGIN_REFUSED` if a cluster refuses its applications' user */
export async function compareKeys(
  family: OpenFamily,
  open: OpenClusters,
  { from, to }: Route,
): Promise<Comparison> {
  const { settings } = family
  if (!open.hasKeyCommands) {
    const unlisted =
      open.clusters.length > 1
        ? ['CMU has no commands for keys, so you must compare them yourself']
        : []
    return { from: [], to: [], missing: [], unshared: [], unlisted }
  }
  const sources = open.clusters.filter(({ region }) => from.includes(region))
  const destinations = open.clusters.filter((cluster) => {
    const mayShare = settings.alternate && cluster.credentials.length > 1
    return to.includes(cluster.region) && sources.some((source) => source !== cluster || mayShare)
  })
  const involved = destinations.length > 0 ? [...new Set([...sources, ...destinations])] : []
  const listings = (await waitForAll(involved.map((cluster) => listKeys(open, cluster)))).flat()
  const listed = keysByCluster(settings, listings)
  const origins = listed.filter(({ cluster }) => from.includes(cluster.region))
  const missing = listed
    .filter(({ cluster }) => to.includes(cluster.region))
    .flatMap((here) => findMissingKeys(origins, here))
  return {
    from: regionsOf(destinations.length > 0 ? sources : []),
    to: regionsOf(destinations),
    missing,
    unshared: destinations.flatMap((cluster) => findUnshared(family, cluster, listings, missing)),
    unlisted: involved.flatMap((cluster) => describeUnlisted(family, cluster, listings)),
  }
}

/** Leaves out the keys that a confirmed comparison didn't have, since no person has seen those. */
export function narrowTo(confirmed: Comparison, latest: Comparison): Comparison {
  function subjectOf({ key, to }: MissingKey | UnsharedKey): string {
    return `${to.clusterId} ${key.reference} ${key.identity}`
  }
  const copies = new Map(confirmed.missing.map((one) => [subjectOf(one), one]))
  const shares = new Set(confirmed.unshared.map(subjectOf))
  return {
    ...latest,
    missing: latest.missing.flatMap((one) => {
      const planned = copies.get(subjectOf(one))
      return planned ? { ...one, blocker: one.blocker ?? planned.blocker } : []
    }),
    unshared: latest.unshared.filter((one) => shares.has(subjectOf(one))),
  }
}

/** Lists a cluster's keys as each user. If only the inactive user is refused, the others go on. */
async function listKeys(
  open: OpenClusters,
  cluster: ClusterWithCredentials,
): Promise<KeyListing[]> {
  const listings: KeyListing[] = []
  for (const credential of cluster.credentials) {
    const { user } = credential
    await open.requireStillNotInUse()
    const keys = await orError(open.guard.listKeys(cluster, credential))
    if (!(keys instanceof LockstepError)) listings.push({ user, cluster, keys })
    else if (keys.code !== 'LOGIN_REFUSED' || credentialFor([user], cluster.published)) throw keys
  }
  return listings
}

/**
 * Returns the inactive user's keys that a cluster's applications can't use, including those that are
 * about to be copied there. The standby may have made them while it still had that user.
 */
function findUnshared(
  { settings }: OpenFamily,
  to: ClusterWithCredentials,
  listings: readonly KeyListing[],
  missing: readonly MissingKey[],
): UnsharedKey[] {
  const [published] = to.published
  const own = listings.filter(({ cluster }) => cluster === to)
  const ofPublished = own.find(({ user }) => published && sameUser(user, published.user))
  const ofInactive = own.find((listing) => listing !== ofPublished)
  if (!settings.alternate || ofPublished === undefined || ofInactive === undefined) return []
  const { user } = ofPublished
  const copies = missing
    .filter((one) => one.to === to && one.blocker === null)
    .map(({ key }) => key)
  const unshared = [
    ...findUnusable(subtract(ofInactive.keys, copies), ofPublished.keys, user),
    ...copies.filter(
      (key) => !isPublic(key) && !key.users.some(({ name }) => sameName(name, user.name)),
    ),
  ]
  return unshared.filter((key) => isOwnedBy(key, ofInactive.user)).map((key) => ({ key, to, user }))
}

/** An inactive alternating user without a password isn't named, since it may never have been used. */
function describeUnlisted(
  { settings }: OpenFamily,
  cluster: ClusterWithCredentials,
  listings: readonly KeyListing[],
): string[] {
  const listed = listings.filter((listing) => listing.cluster === cluster)
  const refused = cluster.credentials
    .filter(({ user }) => !credentialFor([user], listed))
    .map(({ user }) => [user])
  const unknown = emptySlots(settings, cluster.credentials).filter(([user]) => user.type === 'CU')
  return [...refused, ...unknown].map(
    (users) =>
      `lockstep has no working password of ${formatList(users.map(formatUser), 'or')} on ${formatCluster(cluster)}, so it couldn't compare those keys`,
  )
}

function regionsOf(clusters: readonly ClusterWithCredentials[]): RegionName[] {
  return [...new Set(clusters.map(({ region }) => region))]
}
