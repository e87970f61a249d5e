// Compares a family's keys with what its cold clusters had when they were last listed. The findings are
// notes: their cure is a drill, and a drill begins with a check that must succeed.

import { Message } from '../core/errors/errors.js'
import type { ClusterId } from '../core/ids.js'
import { type Cluster, formatCluster } from '../core/model/cluster.js'
import { sameName } from '../core/model/hsm-user.js'
import { pluralize } from '../core/text/format.js'
import { keysDetail } from '../family/keys/key-findings.js'
import type { RememberedKeys } from '../family/keys/remember-keys.js'
import { isListedAsCold } from '../family/settings/settings.js'
import { keyHashOf, rememberedHashesOf } from '../family/state/key-memory.js'
import type { TokenKey } from '../hsm/api/hsm-client.js'
import { UPDATE_COLD_REMEDY } from './backups.js'
import type { RegionHealth } from './region-health.js'

/** Whether a cold cluster had a key when it was last listed. */
export type ColdPresence = 'present' | 'missing' | 'unknown'

/** How many of the family's keys a Region's cold clusters had, summed over those clusters. */
export type ColdKeyCounts = Record<ColdPresence, number>

/** A cold cluster's last listing, compared with the keys of a running cluster. */
interface LastListing {
  presenceOf(key: TokenKey): ColdPresence
  /** How many of its keys the running cluster lacks, because someone has deleted them. */
  readonly deletedCount: number
}

/**
 * Adds a note for each of a Region's cold clusters that lacked keys, or had deleted ones.
 * @param keys the source's keys, or those of another running cluster if the source wasn't listed
 * @returns null unless the Region has a cold cluster, or only backups
 */
export function checkColdKeys(
  health: RegionHealth,
  keys: readonly TokenKey[],
  remembered: RememberedKeys,
): ColdKeyCounts | null {
  const hasOnlyBackups = health.clusters?.length === 0
  const cold = health.clusters?.filter((cluster) => isColdStandby(health, cluster)) ?? []
  if (cold.length === 0 && !hasOnlyBackups) return null
  // No drill would copy a key that someone has deleted.
  const needed = keys.filter((key) => !remembered.deleted.has(keyHashOf(key)))
  if (hasOnlyBackups) return { present: 0, missing: 0, unknown: needed.length }

  const counts = { present: 0, missing: 0, unknown: 0 }
  for (const cluster of cold) {
    const { presenceOf, deletedCount } = lastListingOf(cluster.clusterId, keys, remembered)
    for (const key of needed) counts[presenceOf(key)] += 1
    const missing = needed.filter((key) => presenceOf(key) === 'missing')
    const where = `the cold ${formatCluster(cluster)}`
    if (missing.length > 0) {
      const headline = `${where} lacked ${pluralize(missing.length, 'key')} when it was last listed`
      const message = new Message(headline, keysDetail(missing))
      health.findings.note('COLD_BEHIND', message, UPDATE_COLD_REMEDY)
    }
    if (deletedCount > 0)
      health.findings.note(
        'COLD_BEHIND',
        `${where} had ${pluralize(deletedCount, 'deleted key')} when it was last listed`,
        'Unless they were only renamed, its backup may have their last copies. If they were retired on purpose, see "Retire a key" in docs/keys.md.',
      )
  }
  return counts
}

/** Tells whether lockstep.yaml lists a cluster under `cold`, and it has no HSMs now. */
export function isColdStandby({ family }: RegionHealth, { clusterId, hsms }: Cluster): boolean {
  return isListedAsCold(family.settings, clusterId) && hsms.length === 0
}

/**
 * Compares a running cluster's keys with what the memories know of a cold one. They have only the keys
 * that each of the family's users has owned there, so any other user's key is `unknown`.
 */
export function lastListingOf(
  clusterId: ClusterId,
  keys: readonly TokenKey[],
  remembered: RememberedKeys,
): LastListing {
  const listings = remembered.listings.filter(({ cluster }) => cluster === clusterId)
  const hashes = rememberedHashesOf(listings)
  const runningHashes = new Set(keys.map(keyHashOf))
  const extra = [...hashes].filter((hash) => !runningHashes.has(hash))
  const deletedCount = extra.filter((hash) => remembered.deleted.has(hash)).length

  function presenceOf(key: TokenKey): ColdPresence {
    if (hashes.has(keyHashOf(key))) return 'present'
    // Without a check value, the hash depends on the reference, which a copy may not have kept.
    if (key.checkValue === null && extra.length > deletedCount) return 'unknown'
    return listings.some(({ user }) => sameName(user, key.owner ?? '')) ? 'missing' : 'unknown'
  }
  return { presenceOf, deletedCount }
}
