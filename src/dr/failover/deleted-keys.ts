// Names the deleted keys that a started cluster has got back from its backup.

import { type RegionHealth, regionWorks } from '../../check/region-health.js'
import { groupBy } from '../../core/collections.js'
import { Message } from '../../core/errors/errors.js'
import { formatCluster } from '../../core/model/cluster.js'
import { firstClusterKeys } from '../../family/keys/compare-keys.js'
import { describeDeletedKeys } from '../../family/keys/deleted-keys.js'
import { keysDetail } from '../../family/keys/key-findings.js'
import { findDeletions } from '../../family/keys/remember-keys.js'
import { keyHashOf } from '../../family/state/key-memory.js'

/**
 * Adds a note to each Region whose started cluster has keys that someone has deleted. It makes no call,
 * and waits for nothing: the check of a Region that works has already read its key memory.
 */
export async function noteDeletedKeys(checked: readonly RegionHealth[]): Promise<void> {
  const working = checked.filter(regionWorks)
  const started = working
    .flatMap(({ keys }) => keys)
    .filter(({ cluster }) => cluster.role === 'cold')
  if (started.length === 0) return
  const stored = await Promise.all(working.flatMap(({ keyMemory }) => keyMemory ?? []))
  const deletions = findDeletions(
    stored.map(({ state, memory }) => ({ region: state.region, memory })),
  )
  for (const listings of groupBy(started, ({ cluster }) => cluster.clusterId).values()) {
    const [{ cluster }] = listings
    const { family, findings } = working.find(({ name }) => name === cluster.region) as RegionHealth
    const keys = firstClusterKeys(family.settings, listings) ?? []
    const deleted = keys.filter((key) => deletions.has(keyHashOf(key)))
    if (deleted.length === 0) continue
    const regions = new Set(deleted.flatMap((key) => deletions.get(keyHashOf(key)) ?? []))
    const message = new Message(
      describeDeletedKeys([formatCluster(cluster)], deleted.length, [...regions]),
      keysDetail(deleted),
      'Applications can use them there. Unless they were only renamed, they may be the last copies.',
    )
    findings.note('COLD_BEHIND', message)
  }
}
