// The one comparison of a family's keys. `check` reports the gaps that it finds, and `keys sync` closes
// those without a blocker.

import { groupBy } from '../../core/collections.js'
import type { RegionName } from '../../core/ids.js'
import { formatCluster } from '../../core/model/cluster.js'
import { type HsmUserRef, sameName, sameUser } from '../../core/model/hsm-user.js'
import { formatList } from '../../core/text/format.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import type { ClusterSettings, FamilySettings } from '../settings/settings.js'
import { findUnusableKeys, isOwnedBy, isPublicKey, subtractKeys, userNamesOf } from './keys.js'

/** The keys that a user sees on one cluster. They include every user's public keys. */
export interface KeyListing {
  readonly user: HsmUserRef
  /** Whether it's the alternating user that the applications there don't have. */
  readonly isInactive: boolean
  readonly cluster: ClusterSettings
  readonly keys: readonly TokenKey[]
}

/** Something that the cluster `to` lacks, or has in another form. */
export type KeyGap = MissingKey | PartialKey | DifferentKey | UnsharedKey | KeylessUser

/** A key of one cluster that another cluster lacks, or has on only some HSMs. */
export interface MissingKey {
  readonly kind: 'missing'
  readonly key: TokenKey
  readonly from: ClusterSettings
  readonly to: ClusterSettings
  /** All the family's keys on `from`, which a listing of `to` is compared with after the copy. */
  readonly sourceKeys: readonly TokenKey[]
  /** Why lockstep won't copy it, as a fragment without a full stop. Null if it can be copied. */
  readonly blocker: string | null
  /** False if the key may be there after all, since no user that would see it was listed there. */
  readonly isCertain: boolean
  /** Whether `from` has another key with the same class and label, so that `to` would have both. */
  readonly repeatsLabel: boolean
}

/** A key that isn't the same on an earlier cluster, or on all HSMs of its own. */
export interface DifferentKey {
  /** `shares` is a difference only in the users outside the family. */
  readonly kind: 'attributes' | 'shares'
  readonly key: TokenKey
  readonly to: ClusterSettings
  /** What differs, as a sentence. */
  readonly difference: string
}

/** A key on only some HSMs of a cluster, which no other cluster has on all of its HSMs. */
interface PartialKey {
  readonly kind: 'partial'
  readonly key: TokenKey
  readonly to: ClusterSettings
}

/** A key that a cluster has, but that one of the family's users can't use there. */
export interface UnsharedKey {
  readonly kind: 'unshared'
  readonly key: TokenKey
  readonly to: ClusterSettings
  readonly user: HsmUserRef
  /** Who can share it. Only `sync` is without a blocker. The inactive user waits for a `rotation`. */
  readonly sharedBy: 'sync' | 'rotation' | 'owner'
}

/** The applications' alternating user, on a cluster where neither user has a key. */
interface KeylessUser {
  readonly kind: 'keyless'
  readonly to: ClusterSettings
  readonly user: HsmUserRef
}

/** What the family's users see on one cluster. */
interface ClusterKeys {
  readonly cluster: ClusterSettings
  readonly listings: readonly KeyListing[]
  /** Every key that one of them sees. */
  readonly seen: readonly TokenKey[]
  /** The same, without the public keys of users outside the family. */
  readonly own: readonly TokenKey[]
}

/**
 * Returns what each cluster lacks. If several others have a key, it's missing from the one that comes
 * first in `listings`.
 */
export function compareKeys(settings: FamilySettings, listings: readonly KeyListing[]): KeyGap[] {
  const clusters = keysByCluster(settings, listings)
  return clusters.flatMap((here, index) => {
    const missing = findMissing(clusters, here)
    return [
      ...missing,
      ...findPartial(here, missing),
      ...findDifferent(settings, clusters.slice(0, index), here),
      ...here.listings.flatMap((listing) => findUnshared(settings, here, listing, listings)),
      ...(settings.alternate ? findKeyless(here) : []),
    ]
  })
}

/** Counts the family's keys on a Region's clusters. A pair is two. Null if none were listed there. */
export function countKeys(
  settings: FamilySettings,
  listings: readonly KeyListing[],
  region: RegionName,
): number | null {
  const own = listings.filter(({ cluster }) => cluster.region === region)
  return own.length > 0 ? keysByCluster(settings, own).flatMap((one) => one.own).length : null
}

/** Merges the users' listings into one for each cluster. */
function keysByCluster(settings: FamilySettings, listings: readonly KeyListing[]): ClusterKeys[] {
  return [...groupBy(listings, ({ cluster }) => cluster.clusterId).values()].map((alike) => {
    const views = groupBy(
      alike.flatMap(({ keys }) => keys),
      ({ reference }) => reference,
    )
    // A listing may show a key's owner only to that owner, and shows a key that is shared on only some
    // HSMs as if the others lacked it.
    const seen = [...views.values()].map((same) => ({
      ...(same.find(({ owner }) => owner) ?? same[0]),
      isOnEveryHsm: same.some(({ isOnEveryHsm }) => isOnEveryHsm),
    }))
    const own = seen.filter(
      (key) => !isPublicKey(key) || settings.users.some((user) => isOwnedBy(key, user)),
    )
    return { cluster: alike[0].cluster, listings: alike, seen, own }
  })
}

/** Returns the keys of `sources` that a cluster lacks. A key on several of them is returned once. */
function findMissing(sources: readonly ClusterKeys[], here: ClusterKeys): MissingKey[] {
  const missing: MissingKey[] = []
  for (const source of sources.filter((one) => one !== here)) {
    const known = [...here.seen, ...missing.map(({ key }) => key)]
    // An interrupted copy may have reached only some HSMs, so such a key still counts as missing.
    const complete = new Set(
      source.own.filter(({ isOnEveryHsm }) => isOnEveryHsm).map(({ identity }) => identity),
    )
    const whole = known.filter((key) => key.isOnEveryHsm || !complete.has(key.identity))
    const findConflict = conflictsWith(known, source)
    const present = new Set(whole.map(originOf))
    const namesakes = groupBy(source.seen, nameOfKey)
    for (const key of subtractKeys(source.own, whole)) {
      // `findDifferent` reports a key that is there under another label.
      if (present.has(originOf(key))) continue
      const viewers = userNamesOf(key)
      missing.push({
        kind: 'missing',
        key,
        from: source.cluster,
        to: here.cluster,
        sourceKeys: source.own,
        blocker: findConflict(key) ?? describeAbsentOwner(key, [source, here]),
        isCertain:
          isPublicKey(key) || viewers.length === 0 || viewers.some((name) => isListed(here, name)),
        repeatsLabel: key.label !== '' && namesakes.get(nameOfKey(key))?.length !== 1,
      })
    }
  }
  return missing
}

function findPartial({ cluster, own }: ClusterKeys, missing: readonly MissingKey[]): PartialKey[] {
  const reported = new Set(missing.map(({ key }) => key.identity))
  return own
    .filter((key) => !key.isOnEveryHsm && !reported.has(key.identity))
    .map((key) => ({ kind: 'partial', key, to: cluster }))
}

/** Compares each key of a cluster with the first of the earlier clusters that has it. */
function findDifferent(
  settings: FamilySettings,
  earlier: readonly ClusterKeys[],
  { cluster: to, own }: ClusterKeys,
): DifferentKey[] {
  const others = earlier.flatMap(({ cluster, own }) => own.map((key) => ({ key, cluster })))
  const byOrigin = groupBy(others, ({ key }) => originOf(key))
  // A copy may have got another reference.
  const byIdentity = groupBy(others, ({ key }) => key.identity)
  return own.flatMap((key) => {
    function differs(kind: DifferentKey['kind'], difference: string): DifferentKey {
      return { kind, key, to, difference }
    }

    if (key.inconsistent.length > 0)
      return differs('attributes', `Its HSMs disagree on ${formatList(key.inconsistent)}.`)
    const alike = byOrigin.get(originOf(key)) ?? byIdentity.get(key.identity)
    // If that cluster has several keys that look like this one, none is known to be the same key.
    if (alike === undefined || alike[1]?.cluster === alike[0].cluster) return []
    const [{ key: other, cluster }] = alike
    const there = formatCluster(cluster)
    if (key.identity !== other.identity)
      return differs('attributes', `They were renamed, and have another label or ID on ${there}.`)
    const uses = inOnlyOne(key.uses, other.uses).filter(
      (name) => !other.inconsistent.includes(name),
    )
    if (uses.length > 0) {
      const values = uses.map((name) => `${name}=${key.uses.includes(name)}`)
      return differs('attributes', `They have ${formatList(values)}, unlike on ${there}.`)
    }
    const outsiders = inOnlyOne(userNamesOf(key), userNamesOf(other)).filter(
      (name) => !settings.users.some((user) => sameName(user.name, name)),
    )
    // A listing that doesn't show the owner doesn't show the other users either.
    if (outsiders.length === 0 || !key.owner || !other.owner) return []
    return differs(
      'shares',
      `They are shared with ${formatList(outsiders)} either there or on ${there}, but not on both.`,
    )
  })
}

/**
 * An alternating user needs every key of its cluster, and any other user those that it sees on
 * another. `keys sync` repairs a share only between alternating users. Any other missing share is
 * only reported, and left to the key's owner.
 */
function findUnshared(
  { alternate }: FamilySettings,
  here: ClusterKeys,
  { user, isInactive, keys }: KeyListing,
  all: readonly KeyListing[],
): UnsharedKey[] {
  function sharedBy(key: TokenKey): UnsharedKey['sharedBy'] {
    if (isInactive) return 'rotation'
    return here.listings.some((one) => one.isInactive && isOwnedBy(key, one.user))
      ? 'sync'
      : 'owner'
  }

  const anywhere = all.filter((other) => sameUser(other.user, user)).flatMap((other) => other.keys)
  const needed = new Set(anywhere.map(({ identity }) => identity))
  return findUnusableKeys(here.own, keys, user)
    .filter((key) => key.isOnEveryHsm && (alternate || needed.has(key.identity)))
    .map((key) => ({ kind: 'unshared', key, to: here.cluster, user, sharedBy: sharedBy(key) }))
}

/**
 * An alternating user gets only the keys that are shared with it, so it may log in and have none.
 * If the other user has none either, the `keys sync` that a failover suggests can only report that.
 * The keys' owner then has to share them.
 */
function findKeyless({ cluster, listings, seen }: ClusterKeys): KeylessUser[] {
  const published = listings.find(({ isInactive }) => !isInactive)
  if (published === undefined || !seen.every(isPublicKey)) return []
  return [{ kind: 'keyless', to: cluster, user: published.user }]
}

/**
 * Returns a function that says why a key must not be copied. `key replicate` refuses a reference that
 * is taken, and a second key with the same class and label would make applications find two keys.
 *
 * We can't see other users' keys unless they're shared with the family. A copy fails if such a key
 * has its reference, and may repeat such a key's label. Each half of a key pair is judged by
 * itself, so one half may be held back while the other is copied.
 * @param known the destination's keys
 */
function conflictsWith(known: readonly TokenKey[], source: ClusterKeys) {
  const strangers = subtractKeys(known, source.seen)
  const references = new Set(strangers.map(({ reference }) => reference))
  const names = new Set(strangers.filter(({ label }) => label !== '').map(nameOfKey))
  const partial = known.filter(({ isOnEveryHsm }) => !isOnEveryHsm)
  return (key: TokenKey): string | null => {
    if (references.has(key.reference)) return 'another key there has the same reference'
    // Copying a key again completes a partial copy only if that has kept the reference.
    if (partial.some((one) => one.identity === key.identity && one.reference !== key.reference))
      return 'some HSMs there have the key already, under another reference'
    if (!names.has(nameOfKey(key))) return null
    return `another key there, which ${source.cluster.region} lacks or has renamed, has the same class and label`
  }
}

/** `key replicate` needs the owner's login on both clusters. */
function describeAbsentOwner({ owner }: TokenKey, both: readonly ClusterKeys[]): string | null {
  const lacking = both.find((one) => !isListed(one, owner))
  if (lacking === undefined) return null
  const who = owner === null ? 'the owner' : `the owner ${owner}`
  return `lockstep has no working password of ${who} on ${formatCluster(lacking.cluster)}`
}

function isListed({ listings }: ClusterKeys, name: string | null): boolean {
  return name !== null && listings.some(({ user }) => sameName(user.name, name))
}

/**
 * Returns a text that stays the same when a key is renamed, if that key has a check value. The text
 * includes the reference. So if a copy has got another reference, a renamed key counts as missing,
 * and is copied again under its new label.
 */
function originOf({ reference, keyClass, checkValue, identity }: TokenKey): string {
  return `${reference} ${keyClass} ${checkValue ?? identity}`
}

function inOnlyOne(a: readonly string[], b: readonly string[]): string[] {
  return [...a, ...b].filter((name) => a.includes(name) !== b.includes(name))
}

function nameOfKey({ keyClass, label }: TokenKey): string {
  return `${keyClass} ${label}`
}
