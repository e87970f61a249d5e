// Compares the keys of a family's clusters, for `check --keys` and `keys sync`.

import { formatCluster } from '../clusters/cluster.js'
import { type HsmUserRef, sameName } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import { groupBy } from '../common/maps.js'
import type { Credential } from '../common/password.js'
import { foreignText } from '../common/printable.js'
import type { FamilySettings, Member } from '../family/settings.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import { type RegionState, userRecord } from '../state/document.js'
import { generationById } from '../state/history.js'
import { credentialFor, credentialsOf } from './slots.js'

/** The keys that a user sees on one cluster. They include every user's public keys. */
export interface KeyListing {
  readonly user: HsmUserRef
  readonly cluster: Member
  readonly keys: readonly TokenKey[]
}

/** What the family's users see on one cluster. */
export interface ClusterKeys {
  readonly cluster: Member
  /** The users whose keys were listed. */
  readonly users: readonly HsmUserRef[]
  /** Every key that one of them sees. */
  readonly seen: readonly TokenKey[]
  /** The same, without the public keys of users outside the family. */
  readonly own: readonly TokenKey[]
}

/** A key of one cluster that another cluster lacks, or has on only some HSMs. */
export interface MissingKey {
  readonly key: TokenKey
  readonly from: Member
  readonly to: Member
  /** All the family's keys on `from`, which a listing of `to` is compared with after the copy. */
  readonly among: readonly TokenKey[]
  /** Why lockstep won't copy it, as a fragment without a full stop. Null if it can be copied. */
  readonly blocker: string | null
  /** False if the key may be there after all, since no user that would see it was listed there. */
  readonly isCertain: boolean
}

/** Merges the users' listings into one for each cluster. */
export function keysByCluster(
  settings: FamilySettings,
  listings: readonly KeyListing[],
): ClusterKeys[] {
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
    const own = seen.filter((key) => !isPublic(key) || includesName(settings.users, key.owner))
    return { cluster: alike[0].cluster, users: alike.map(({ user }) => user), seen, own }
  })
}

/** Returns the keys of `sources` that a cluster lacks. A key on several of them is returned once. */
export function findMissingKeys(sources: readonly ClusterKeys[], here: ClusterKeys): MissingKey[] {
  const missing: MissingKey[] = []
  for (const source of sources.filter((one) => one !== here)) {
    const known = [...here.seen, ...missing.map(({ key }) => key)]
    // An interrupted copy may have reached only some HSMs, so such a key still counts as missing.
    const complete = new Set(
      source.own.filter(({ isOnEveryHsm }) => isOnEveryHsm).map(({ identity }) => identity),
    )
    const whole = known.filter((key) => key.isOnEveryHsm || !complete.has(key.identity))
    const findConflict = conflictsWith(known, source)
    for (const key of subtract(source.own, whole)) {
      const viewers = key.users.map(({ name }) => name)
      missing.push({
        key,
        from: source.cluster,
        to: here.cluster,
        among: source.own,
        blocker: findConflict(key) ?? describeAbsentOwner(key, [source, here]),
        isCertain:
          isPublic(key) ||
          viewers.length === 0 ||
          viewers.some((name) => includesName(here.users, name)),
      })
    }
  }
  return missing
}

/**
 * Returns the keys that have no match in `others`. Keys are matched by `identity`, because a key's
 * reference may mean another key in another cluster. Several keys can share an identity, so each key
 * in `others` matches only one key, and first the one with its own reference.
 */
export function subtract(keys: readonly TokenKey[], others: readonly TokenKey[]): TokenKey[] {
  const matches = groupBy(others, ({ identity }) => identity)
  const twins = new Set(others.map(fingerprint))
  return [...groupBy(keys, ({ identity }) => identity)].flatMap(([identity, alike]) => {
    const unpaired = alike.filter((key) => !twins.has(fingerprint(key)))
    const paired = alike.length - unpaired.length
    return unpaired.slice((matches.get(identity)?.length ?? 0) - paired)
  })
}

/** Returns the password that the state has verified on a cluster, for each user that has one. */
export function verifiedCredentials(
  settings: FamilySettings,
  state: RegionState,
  clusterId: ClusterId,
): Credential[] {
  return settings.users.flatMap((user) => {
    const generation = generationById(state, userRecord(state, clusterId, user).generation)
    return credentialFor([user], credentialsOf(settings, generation)) ?? []
  })
}

/** Every crypto user sees and can use a public key, so nobody has to share it. */
export function isPublic({ keyClass }: TokenKey): boolean {
  return keyClass === 'public-key'
}

/** Names a key for people, such as `"signing" (private-key 0x00000000000e0006)`. */
export function formatKey({
  label,
  keyClass,
  reference,
}: Pick<TokenKey, 'label' | 'keyClass' | 'reference'>): string {
  const kind = `${keyClass} ${reference}`
  return label === '' ? kind : `"${foreignText(label)}" (${kind})`
}

/**
 * Returns a function that says why a key must not be copied. `key replicate` refuses a reference that
 * is taken, and a second key with the same class and label would make applications find two keys.
 * @param known the destination's keys
 */
function conflictsWith(known: readonly TokenKey[], source: ClusterKeys) {
  const strangers = subtract(known, source.seen)
  const references = new Set(strangers.map(({ reference }) => reference))
  const names = new Set(strangers.filter(({ label }) => label !== '').map(nameOf))
  const partial = known.filter(({ isOnEveryHsm }) => !isOnEveryHsm)
  return (key: TokenKey): string | null => {
    if (references.has(key.reference)) return 'another key there has the same reference'
    // Copying a key again completes a partial copy only if that has kept the reference.
    if (partial.some((one) => one.identity === key.identity && one.reference !== key.reference))
      return 'some HSMs there have the key already, under another reference'
    if (!names.has(nameOf(key))) return null
    return `another key there, which ${source.cluster.region} lacks, has the same class and label`
  }
}

/** `key replicate` needs the owner's login on both clusters. */
function describeAbsentOwner({ owner }: TokenKey, both: readonly ClusterKeys[]): string | null {
  const lacking = both.find(({ users }) => !includesName(users, owner))
  if (lacking === undefined) return null
  const who = owner === null ? 'the owner' : `the owner ${owner}`
  return `lockstep has no working password of ${who} on ${formatCluster(lacking.cluster)}`
}

function includesName(users: readonly HsmUserRef[], name: string | null): boolean {
  return name !== null && users.some((user) => sameName(user.name, name))
}

function fingerprint({ reference, identity }: TokenKey): string {
  return `${reference} ${identity}`
}

function nameOf({ keyClass, label }: TokenKey): string {
  return `${keyClass} ${label}`
}
