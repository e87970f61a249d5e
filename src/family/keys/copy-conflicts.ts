// Finds the copies after which a cluster would have the wrong key under a label or a reference.
//
// We can't see other users' keys unless they're shared with the family. A copy fails if such a key
// has its reference, and may repeat such a key's label.

import { groupBy } from '../../core/collections.js'
import type { RegionName } from '../../core/ids.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import { pairFinder, subtractKeys } from './keys.js'

/** The keys of a cluster, as they matter for a copy. */
interface KeysInPlace {
  /** Every key that one of the family's users sees. */
  readonly visibleKeys: readonly TokenKey[]
  /** The `visibleKeys` without other users' public keys. */
  readonly familyKeys: readonly TokenKey[]
}

/** The keys that one cluster lacks of another. */
interface PlannedCopies {
  readonly keys: readonly TokenKey[]
  readonly source: KeysInPlace & { readonly region: RegionName }
  /** What the destination has, together with what it gets from other clusters. */
  readonly destination: KeysInPlace
  isDeleted(key: TokenKey): boolean
}

/** What stands in the way of one key's copy. */
interface CopyConflict {
  /** Why it must not be copied, as a fragment without a full stop. Null if nothing says so. */
  readonly blocker: string | null
  /** Whether the destination would have its label twice, or that of its pair's other half. */
  readonly repeatsLabel: boolean
}

/**
 * Returns a function that says what is in the way of a copy. A conflict with another of the family's
 * keys holds back both halves of a pair, or applications would sign with one pair, and verify with
 * another. Another user's public key holds back no private key.
 */
export function conflictFinder({
  keys,
  source,
  destination,
  isDeleted,
}: PlannedCopies): (key: TokenKey) => CopyConflict {
  const findBlocker = blockerFinder(destination.visibleKeys, source)
  const findDeletedBlocker = blockerFinder(destination.visibleKeys.filter(isDeleted), source)
  const isOfBlockedPair = pairFinder(keys.filter(blockerFinder(destination.familyKeys, source)))
  // A deleted key isn't copied, so its successor may have its label.
  const present = new Set(destination.visibleKeys.map(({ identity }) => identity))
  const isThereAfterward = (key: TokenKey): boolean => present.has(key.identity) || !isDeleted(key)
  const hasTwin = twinFinder(source.visibleKeys.filter(isThereAfterward))
  const isOfRepeatingPair = pairFinder(
    keys.filter(twinFinder(source.familyKeys.filter(isThereAfterward))),
  )

  function blockerOf(key: TokenKey): string | null {
    if (findDeletedBlocker(key))
      return 'the destination still has a deleted key with the same label or reference'
    const pairBlocker = "the destination has a different key in the place of the pair's other half"
    return findBlocker(key) ?? (isOfBlockedPair(key) ? pairBlocker : null)
  }

  return (key) => ({
    blocker: blockerOf(key),
    repeatsLabel: hasTwin(key) || isOfRepeatingPair(key),
  })
}

/**
 * Returns a function that says why a key must not join these keys. `key replicate` refuses a reference
 * that is taken, and a second key with the same class and label would make applications find two
 * keys.
 */
function blockerFinder(
  destinationKeys: readonly TokenKey[],
  source: PlannedCopies['source'],
): (key: TokenKey) => string | null {
  const destinationOnlyKeys = subtractKeys(destinationKeys, source.visibleKeys)
  const references = new Set(destinationOnlyKeys.map(({ reference }) => reference))
  const names = new Set(
    destinationOnlyKeys.filter(({ label }) => label !== '').map(classAndLabelOf),
  )
  const partialKeys = destinationKeys.filter(({ isOnEveryHsm }) => !isOnEveryHsm)
  return (key) => {
    if (references.has(key.reference))
      return 'the destination has a different key with the same reference'
    // Copying a key again completes a partial copy only if that has kept the reference.
    if (
      partialKeys.some((copy) => copy.identity === key.identity && copy.reference !== key.reference)
    )
      return 'some HSMs there have the key already, under another reference'
    if (!names.has(classAndLabelOf(key))) return null
    return `the destination has a different key with the same class and label, which ${source.region} lacks or has renamed`
  }
}

/** Returns a function that tells whether several of these keys have a key's class and label. */
function twinFinder(keys: readonly TokenKey[]): (key: TokenKey) => boolean {
  const byName = groupBy(keys, classAndLabelOf)
  return (key) => key.label !== '' && (byName.get(classAndLabelOf(key))?.length ?? 0) > 1
}

function classAndLabelOf({ keyClass, label }: TokenKey): string {
  return `${keyClass} ${label}`
}
