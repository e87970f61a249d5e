// Turns the gaps between a family's clusters into a row for each key, which says what each cluster has of it.

import { distinctBy, groupBy } from '../core/collections.js'
import type { ClusterId, RegionName } from '../core/ids.js'
import { type KeyGap, type KeyListing, stableIdOf } from '../family/keys/compare-keys.js'
import type { RememberedKeys } from '../family/keys/remember-keys.js'
import { keyHashOf } from '../family/state/key-memory.js'
import type { TokenKey } from '../hsm/api/hsm-client.js'
import { type ColdPresence, lastListingOf } from './cold-keys.js'

/** What a cluster has of a key. "List the keys" in docs/keys.md explains each value. */
export type KeyState = ColdPresence | 'deleted' | 'unproven' | 'partial' | 'differs' | 'unshared'

/** A cluster, or a whole Region if that has only backups, or AWS hasn't listed its clusters. */
export interface ListedCluster {
  readonly region: RegionName
  readonly clusterId: ClusterId | null
  /** Whether this run has listed its keys, goes by its last listing, or has left it out. */
  readonly listing: 'running' | 'cold' | 'none'
}

/** One key, as the first cluster that has it lists it. */
export interface KeyRow extends Pick<TokenKey, 'label' | 'keyClass' | 'reference' | 'owner'> {
  /** Its state on each of the family's `clusters`. */
  readonly states: readonly KeyState[]
}

/** What the logins and the key memories have shown of a family's keys. */
interface Comparison {
  /** The keys of the first listed cluster. */
  readonly sourceKeys: readonly TokenKey[]
  readonly listings: readonly KeyListing[]
  readonly remembered: RememberedKeys
  readonly gaps: readonly KeyGap[]
}

/** Returns a key's state on one cluster. */
type StateFinder = (key: TokenKey) => KeyState

/** Returns a row for each key of the running clusters, sorted by label. */
export function keyRows(clusters: readonly ListedCluster[], comparison: Comparison): KeyRow[] {
  const { sourceKeys, listings, gaps } = comparison
  const otherKeys = gaps.flatMap((gap) =>
    gap.kind === 'missing' && gap.to.clusterId === listings[0]?.cluster.clusterId ? gap.key : [],
  )
  const finders = clusters.map((cluster): StateFinder => {
    if (cluster.listing === 'none' || cluster.clusterId === null) return () => 'unknown'
    if (cluster.listing === 'running') return runningStateFinder(cluster.clusterId, comparison)
    return coldStateFinder(cluster.clusterId, cluster.region, comparison)
  })
  const { compare } = new Intl.Collator('en', { numeric: true })
  return distinctBy([...sourceKeys, ...otherKeys], stableIdOf)
    .sort((a, b) => compare(a.label, b.label))
    .map((key) => {
      const { label, keyClass, reference, owner } = key
      return { label, keyClass, reference, owner, states: finders.map((stateOf) => stateOf(key)) }
    })
}

function coldStateFinder(
  clusterId: ClusterId,
  region: RegionName,
  { sourceKeys, remembered }: Comparison,
): StateFinder {
  const { presenceOf } = lastListingOf(clusterId, sourceKeys, remembered)
  return (key) => {
    const presence = presenceOf(key)
    const wasDeleted = remembered.deleted.get(keyHashOf(key))?.includes(region)
    return presence === 'missing' && wasDeleted ? 'deleted' : presence
  }
}

function runningStateFinder(clusterId: ClusterId, { listings, gaps }: Comparison): StateFinder {
  const unproven = new Set(
    gaps.flatMap((gap) =>
      gap.kind === 'missing' && gap.history === 'unproven' ? stableIdOf(gap.key) : [],
    ),
  )
  const ownKeys = listings.flatMap(({ cluster, keys }) =>
    cluster.clusterId === clusterId ? keys : [],
  )
  const partial = new Set(ownKeys.flatMap((key) => (key.isOnEveryHsm ? [] : key.identity)))
  const states = gaps.flatMap((gap) => {
    if (gap.to.clusterId !== clusterId || gap.kind === 'keyless') return []
    const state = stateOfGap(gap, partial.has(gap.key.identity))
    return state === 'present' ? [] : { key: gap.key, state, isOwnCopy: gap.kind !== 'missing' }
  })
  const byStableId = groupBy(states, ({ key }) => stableIdOf(key))
  // This cluster's copy may have another reference than the row's key.
  const byIdentity = groupBy(
    states.filter(({ isOwnCopy }) => isOwnCopy),
    ({ key }) => key.identity,
  )
  return (key) => {
    const [found] = byStableId.get(stableIdOf(key)) ?? byIdentity.get(key.identity) ?? []
    return found?.state ?? (unproven.has(stableIdOf(key)) ? 'unproven' : 'present')
  }
}

/**
 * Returns the state that a gap gives its key. A gap that a check only notes leaves the key `present`.
 * @param isOnSomeHsms whether some of the cluster's HSMs have the key, which a sync still calls missing
 */
function stateOfGap(gap: Exclude<KeyGap, { kind: 'keyless' }>, isOnSomeHsms: boolean): KeyState {
  switch (gap.kind) {
    case 'missing':
      if (isOnSomeHsms) return 'partial'
      if (gap.deletedIn.includes(gap.to.region)) return 'deleted'
      return gap.isCertain ? 'missing' : 'unknown'
    case 'partial':
      return 'partial'
    case 'attributes':
      return 'differs'
    case 'shares':
      return 'present'
    case 'unshared':
      return gap.sharedBy === 'rotation' ? 'present' : 'unshared'
  }
}
