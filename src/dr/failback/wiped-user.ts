// The one case in which a failback waits for deleted keys.

import { Message } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatCluster } from '../../core/model/cluster.js'
import { sameName } from '../../core/model/hsm-user.js'
import { formatList } from '../../core/text/format.js'
import { isDeleted } from '../../family/keys/compare-keys.js'
import { keysDetail } from '../../family/keys/key-findings.js'
import { isPublicKey, userNamesOf } from '../../family/keys/keys.js'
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
      .filter(({ key, to }) => to === cluster && !isPublicKey(key) && !isNamed(key, except))
      .filter(({ key }) => userNamesOf(key).some((name) => sameName(name, user.name)))
    const deleted = lacking.filter(isDeleted)
    if (deleted.length === 0 || lacking.some(({ history }) => history === 'restored')) continue
    const message = new Message(
      `someone has deleted every key of ${user.name} on ${formatCluster(cluster)}`,
      keysDetail(deleted.map(({ key }) => key)),
    )
    const holders = formatList([...new Set(deleted.map(({ from }) => from.region))])
    const remedy = `If they are meant to be gone, delete them in ${holders} too, or add --except with their labels.`
    throw new WipedUserError('KEYS_MISSING', message, remedy)
  }
}
