// The one case in which a failback waits for deleted keys.

import { Message } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatCluster } from '../../core/model/cluster.js'
import { sameName } from '../../core/model/hsm-user.js'
import { formatList } from '../../core/text/format.js'
import { isDeleted, type MissingKey } from '../../family/keys/compare-keys.js'
import { restoreFlagsFor } from '../../family/keys/deleted-keys.js'
import { keysDetail } from '../../family/keys/key-findings.js'
import { isPublicKey, userNamesOf } from '../../family/keys/keys.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import { isNamed } from '../../key-sync/compare.js'
import type { KeySyncPlan } from '../../key-sync/sync-plan.js'
import { WipedUserError } from './after-failback.js'

/**
 * Throws if deletions have left the applications of a returning Region without any key, which may be
 * why they were failed over. Call it before any copy, which would hide that from the next failback.
 * A person has decided once `--restore` names one of those keys, or `--except` names all.
 */
export function requireNotWiped(
  { listings, missing, except }: KeySyncPlan,
  returning: readonly RegionName[],
): void {
  for (const { user, isInactive, cluster, keys } of listings) {
    if (isInactive || !returning.includes(cluster.region) || !keys.every(isPublicKey)) continue
    const lacking = missing
      .filter(({ key, to }) => to === cluster && !isNamed(key, except))
      .filter(({ key }) => userNamesOf(key).some((name) => sameName(name, user.name)))
    const histories = lacking.filter(({ key }) => !isPublicKey(key)).map(({ history }) => history)
    if (!histories.includes('deleted') || histories.includes('restored')) continue

    const deleted = lacking.filter(isDeleted)
    const lostKeys = withoutRetiredKeys(deleted, missing)
    const message = new Message(
      `someone has deleted every key of ${user.name} on ${formatCluster(cluster)}`,
      keysDetail(lostKeys),
    )
    const holders = formatList([...new Set(deleted.map(({ from }) => from.region))])
    const remedy = `If they are meant to be gone, delete them in ${holders} too, or add --except with their labels.`
    throw new WipedUserError(message, remedy, restoreFlagsFor(lostKeys, missing))
  }
}

/**
 * Returns the deleted keys without those that a running standby lacks too, which were probably retired
 * on purpose. If that leaves no private or secret key, it returns all.
 */
function withoutRetiredKeys(
  deleted: readonly MissingKey[],
  missing: readonly MissingKey[],
): TokenKey[] {
  const lackedElsewhere = new Set(
    missing
      .filter(({ to }) => to !== deleted[0]?.to && to.role !== 'cold')
      .map(({ key }) => key.identity),
  )
  const keys = deleted.map(({ key }) => key)
  const keptElsewhere = keys.filter(({ identity }) => !lackedElsewhere.has(identity))
  return keptElsewhere.every(isPublicKey) ? keys : keptElsewhere
}
