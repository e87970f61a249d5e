// Lists the keys of a sync's clusters, and finds those to copy or to share.

import { catchExpected, LockstepError, settleAll } from '../core/errors/errors.js'
import type { Remedy } from '../core/errors/step.js'
import type { RegionName } from '../core/ids.js'
import { formatCluster } from '../core/model/cluster.js'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import { sameName } from '../core/model/hsm-user.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import type { KeyGap, KeyListing, MissingKey, UnsharedKey } from '../family/keys/compare-keys.js'
import { compareKeys } from '../family/keys/compare-keys.js'
import { isOwnedBy, isPublic } from '../family/keys/keys.js'
import { Findings } from '../family/results/findings.js'
import { credentialFor, identitiesWithoutPassword } from '../family/secrets/credentials.js'
import type { FamilySettings } from '../family/settings/settings.js'
import type { TokenKey } from '../hsm/api/hsm-client.js'
import type { ClusterWithCredentials, KeySyncContext } from './clusters.js'

/** The Regions to copy from, and those to copy to. */
export interface KeySyncScope {
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /** Set if no person will confirm the plan. A key that repeats a label is then held back. */
  readonly yes?: boolean | undefined
  /** The labels and references of the keys to leave out. */
  readonly except?: readonly string[] | undefined
}

/** What listing the keys has shown. Its Regions are those that had a cluster to compare. */
export interface KeyComparison extends KeySyncScope {
  readonly listings: readonly KeyListing[]
  /** All gaps between those Regions, in whichever direction. */
  readonly gaps: readonly KeyGap[]
  /** The gaps on the route. Those without a blocker are copied. */
  readonly missing: readonly MissingKey[]
  /** The keys to share, including those that must be copied first. */
  readonly unshared: readonly UnsharedKey[]
  /** A finding for each user whose keys couldn't be listed on a cluster, or one about CMU. */
  readonly unlisted: Findings
}

/** @throws {LockstepError} `LOGIN_REFUSED` if a cluster refuses its applications' user */
export async function compareInScope(
  { settings }: FamilyContext,
  open: KeySyncContext,
  { from, to, yes, except }: KeySyncScope,
): Promise<KeyComparison> {
  const unlisted = new Findings(null)
  const nothing = { from: [], to: [], listings: [], gaps: [], missing: [], unshared: [], unlisted }
  if (!open.hasKeyCommands) {
    if (open.clusters.length > 1)
      unlisted.add(
        'unknown',
        'NOT_CHECKED',
        'CMU has no commands for keys',
        'Compare them yourself.',
      )
    return nothing
  }
  const sources = open.clusters.filter(({ region }) => from.includes(region))
  const destinations = open.clusters.filter((cluster) => {
    const mayShare = settings.alternate && cluster.credentials.length > 1
    return to.includes(cluster.region) && sources.some((source) => source !== cluster || mayShare)
  })
  if (destinations.length === 0) return nothing

  // The sources come first, so that a key is missing from one of them if they have it.
  const involved = [...new Set([...sources, ...destinations])]
  const listed = await settleAll(involved.map((one) => listKeys(settings, open, one, unlisted)))
  const listings = listed.flat()
  const gaps = compareKeys(settings, listings).map((gap) =>
    gap.kind === 'missing' && isExcepted(gap.key, except)
      ? { ...gap, blocker: 'you have used --except' }
      : gap,
  )
  const arriving = gaps.filter((gap) => to.includes(gap.to.region))
  const missing = arriving
    .filter((gap) => gap.kind === 'missing')
    .filter((gap) => from.includes(gap.from.region))
    .map((gap) => (yes ? holdBackNamesake(gap) : gap))
  const unshared = [
    ...arriving
      .filter((gap) => gap.kind === 'unshared')
      .filter((gap) => gap.sharedBy === 'sync' && !isExcepted(gap.key, except)),
    ...missing.flatMap((gap) => shareAfterCopy(gap, listings)),
  ]
  return {
    from: regionsOfClusters(sources),
    to: regionsOfClusters(destinations),
    except,
    listings,
    gaps,
    missing,
    unshared,
    unlisted,
  }
}

/** Tells whether a value of `--except` is this key's label or reference. */
export function isExcepted(
  { label, reference }: Pick<TokenKey, 'label' | 'reference'>,
  except: readonly string[] = [],
): boolean {
  return except.includes(label) || except.includes(reference)
}

/** Throws if a value of `--except` names no key, since a typo would bring a deleted key back. */
export function requireExceptedExist(
  comparisons: readonly KeyComparison[],
  except: readonly string[] = [],
): void {
  const keys = comparisons.flatMap(({ listings }) => listings).flatMap((listing) => listing.keys)
  if (except.every((value) => keys.some((key) => isExcepted(key, [value])))) return
  throw new LockstepError(
    'USAGE',
    'a value of --except is neither the label nor the reference of a key',
  )
}

/** Leaves out the keys that a confirmed comparison didn't have, since no person has seen those. */
export function narrowToConfirmed(confirmed: KeyComparison, latest: KeyComparison): KeyComparison {
  const copies = new Map(confirmed.missing.map((one) => [gapIdOf(one), one]))
  const shares = new Set(confirmed.unshared.map(gapIdOf))
  return {
    ...latest,
    missing: latest.missing.flatMap((one) => {
      const planned = copies.get(gapIdOf(one))
      if (planned === undefined) return []
      const gap = { ...one, blocker: one.blocker ?? planned.blocker }
      return planned.repeatsLabel ? gap : holdBackNamesake(gap)
    }),
    unshared: latest.unshared.filter((one) => shares.has(gapIdOf(one))),
  }
}

/** Applications find keys by label, so only a person may let a cluster have a label twice. */
function holdBackNamesake(gap: MissingKey): MissingKey {
  if (gap.blocker !== null || !gap.repeatsLabel) return gap
  return { ...gap, blocker: "the label wouldn't be unique there, which a person must confirm" }
}

/** Returns a text that identifies a key on a cluster, from one comparison to the next. */
export function gapIdOf({ key, to }: Pick<MissingKey, 'key' | 'to'>): string {
  return `${to.clusterId} ${key.reference} ${key.identity}`
}

/**
 * Lists a cluster's keys as each user, and adds to `unlisted` whose keys it can't see. An inactive
 * alternating user without a password isn't named, since it may never have been used.
 */
async function listKeys(
  settings: FamilySettings,
  open: KeySyncContext,
  cluster: ClusterWithCredentials,
  unlisted: Findings,
): Promise<KeyListing[]> {
  function addUnlisted(users: readonly HsmUserRef[], remedy: Remedy): void {
    const message = `lockstep has no working password of ${formatList(
      users.map(({ name }) => name),
      'or',
    )} on ${formatCluster(cluster)}, so it couldn't compare those keys`
    unlisted.add('unknown', 'NOT_CHECKED', message, remedy)
  }

  const listings: KeyListing[] = []
  for (const credential of cluster.credentials) {
    const { user } = credential
    const isInactive = settings.alternate && !credentialFor([user], cluster.published)
    const keys = await catchExpected(open.guard.listKeys(cluster, credential))
    if (!(keys instanceof LockstepError)) listings.push({ user, isInactive, cluster, keys })
    else if (keys.code !== 'LOGIN_REFUSED' || !isInactive) throw keys
    else addUnlisted([user], { needs: 'inactive-password' })
  }
  for (const users of identitiesWithoutPassword(settings, cluster.credentials))
    if (users[0].type === 'CU') addUnlisted(users, { needs: 'repair' })
  return listings
}

/**
 * Returns the gap that a copy will open, if the inactive user owns the key and hasn't shared it. The
 * standby may have made such keys while its applications still had that user.
 */
function shareAfterCopy(
  { key, to, blocker }: MissingKey,
  all: readonly KeyListing[],
): UnsharedKey[] {
  const user = all.find(({ cluster, isInactive }) => cluster === to && !isInactive)?.user
  const isInactiveOwner = all.some(
    (one) => one.cluster === to && one.isInactive && isOwnedBy(key, one.user),
  )
  if (blocker !== null || user === undefined || !isInactiveOwner || isPublic(key)) return []
  if (key.users.some(({ name }) => sameName(name, user.name))) return []
  return [{ kind: 'unshared', key, to, user, sharedBy: 'sync' }]
}

function regionsOfClusters(clusters: readonly ClusterWithCredentials[]): RegionName[] {
  return [...new Set(clusters.map(({ region }) => region))]
}
