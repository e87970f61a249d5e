// The one case in which a failback waits for deleted keys.

import { distinctBy } from '../../core/collections.js'
import { Message } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatCluster } from '../../core/model/cluster.js'
import { sameName } from '../../core/model/hsm-user.js'
import { formatList } from '../../core/text/format.js'
import { isDeleted, type KeyListing, type MissingKey } from '../../family/keys/compare-keys.js'
import { restoreValuesFor } from '../../family/keys/deleted-keys.js'
import { GONE_KEYS_REMEDY, keysDetail } from '../../family/keys/key-findings.js'
import { isPublicKey, pairFinder, userNamesOf } from '../../family/keys/keys.js'
import { isNamed } from '../../key-sync/compare.js'
import type { KeySyncPlan } from '../../key-sync/sync-plan.js'
import { WipedUserError } from './after-failback.js'

/**
 * Throws if deletions have left the applications of a returning Region without any key, which may be
 * why they were failed over. Call it before any copy, which would hide that from the next failback.
 */
export function requireNotWiped(plan: KeySyncPlan, returning: readonly RegionName[]): void {
  const keyless = plan.listings
    .filter(({ isInactive, cluster }) => !isInactive && returning.includes(cluster.region))
    .filter(({ keys }) => keys.every(isPublicKey))
  const wiped = keyless
    .map((listing) => ({ ...listing, lost: findLostKeys(plan, listing, keyless) }))
    .filter(({ lost }) => lost.length > 0)
  if (wiped.length === 0) return
  const users = wiped.map(({ user, cluster }) => `${user.name} on ${formatCluster(cluster)}`)
  const lost = distinctBy(
    wiped.flatMap((each) => each.lost),
    ({ key }) => key.reference,
  )
  const keys = lost.map(({ key }) => key)
  throw new WipedUserError(
    new Message(`someone has deleted every key of ${formatList(users)}`, keysDetail(keys)),
    `${GONE_KEYS_REMEDY} To fail back without them, add --except with their labels.`,
    restoreValuesFor(keys, plan.missing),
  )
}

/**
 * Returns the deleted keys that a user without any key would want back, with both halves of each pair.
 * It returns none once a person has decided, so that `--restore` names one, or `--except` names all.
 */
function findLostKeys(
  { missing, except }: KeySyncPlan,
  { user, cluster }: KeyListing,
  keyless: readonly KeyListing[],
): MissingKey[] {
  const lacking = missing.filter(({ key, to }) => to === cluster && !isNamed(key, except))
  const own = lacking.filter(({ key }) =>
    userNamesOf(key).some((name) => sameName(name, user.name)),
  )
  const histories = own.filter(({ key }) => !isPublicKey(key)).map(({ history }) => history)
  if (!histories.includes('deleted') || histories.includes('restored')) return []
  const deleted = own.filter(isDeleted)
  const keylessRegions = keyless
    .filter((listing) => sameName(listing.user.name, user.name))
    .map((listing) => listing.cluster.region)
  // A key that was also deleted where the user has others was probably retired, unless all were.
  const unretired = deleted.filter(({ deletedIn }) =>
    deletedIn.every((name) => keylessRegions.includes(name)),
  )
  const lost = new Set(unretired.every(({ key }) => isPublicKey(key)) ? deleted : unretired)
  // A public key must not bring back a private key that was retired.
  const isOfLostPair = pairFinder(
    [...lost].map(({ key }) => key).filter((key) => !isPublicKey(key)),
  )
  return lacking.filter((gap) => lost.has(gap) || (isDeleted(gap) && isOfLostPair(gap.key)))
}
