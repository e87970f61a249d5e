// Decides from the key memories whether a key that a cluster lacks is new, or was deleted.

import { groupBy } from '../../core/collections.js'
import type { RegionName } from '../../core/ids.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import type { ClusterSettings } from '../settings/settings.js'
import { keyHashOf } from '../state/key-memory.js'
import type { HistoryFinder, KeyHistory, KeyListing } from './compare-keys.js'
import { listedHashesOf } from './memory-update.js'
import type { RememberedKeys } from './remember-keys.js'

/**
 * Returns the function from which `compareKeys` learns each missing key's history.
 * @param remembered the result of `rememberKeys` for these listings
 * @param isRestored tells whether a person wants a key, even if someone has deleted it
 */
export function historyFinder(
  listings: readonly KeyListing[],
  remembered: RememberedKeys,
  isRestored: (key: TokenKey) => boolean = () => false,
): HistoryFinder {
  const sourceListings = listings.filter(({ cluster }) => cluster.role === 'source')
  const sourceKeys = listedHashesOf(sourceListings)
  const wasRenamed = renameFinder(listings)

  function findDoubt(hash: string, from: ClusterSettings): KeyHistory {
    if (remembered.unproven.has(hash)) return 'unproven'
    const [source] = sourceListings
    if (source === undefined || sourceKeys.has(hash)) return 'new'
    if (remembered.isAnyUnreadable) return 'unproven'
    const areBothKnown = [source.cluster, from].every(({ region }) =>
      remembered.listedBefore.includes(region),
    )
    return areBothKnown ? 'new' : 'unknown'
  }

  return (key, from) => {
    const hash = keyHashOf(key)
    const deletedIn =
      remembered.deleted.get(hash)?.filter((region) => !wasRenamed(key, region)) ?? []
    const history = deletedIn.length > 0 ? 'deleted' : findDoubt(hash, from)
    const isHeldBack = history === 'deleted' || history === 'unproven'
    return isHeldBack && isRestored(key)
      ? { history: 'restored', deletedIn: [] }
      : { history, deletedIn }
  }
}

/**
 * Returns a function that tells whether a Region has a key under another label or ID. The memory
 * takes such a key for a deleted one, since its hash has changed.
 */
function renameFinder(
  listings: readonly KeyListing[],
): (key: TokenKey, region: RegionName) => boolean {
  const byPlace = groupBy(
    listings.flatMap(({ cluster, keys }) => keys.map((key) => ({ key, region: cluster.region }))),
    ({ key, region }) => `${region} ${key.reference}`,
  )
  return ({ reference, keyClass, checkValue, identity }, region) =>
    byPlace
      .get(`${region} ${reference}`)
      ?.some(
        ({ key }) =>
          key.keyClass === keyClass && key.checkValue === checkValue && key.identity !== identity,
      ) ?? false
}
