import { randomUUID } from 'node:crypto'
import { LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import { CHECK_LEASE_MS, type SeenCheck } from '../check-queue.js'
import type { HeldLock } from '../cluster-lock.js'
import type { LockItem } from './lock-item.js'
import type { LockTable } from './lock-table.js'

/**
 * Takes a check's locks in the table, all or none. A heartbeat renews them until they are released.
 * @param seen the clusters' items, in the same order
 * @returns null if another process has taken one since it was seen
 */
export const takeCheckLease = async (
  table: LockTable,
  clusterIds: readonly ClusterId[],
  seen: readonly (LockItem | null)[],
): Promise<HeldLock | null> => {
  const id = randomUUID()
  let hasAll = false
  try {
    for (const [index, clusterId] of clusterIds.entries())
      if (!(await table.takeForCheck(clusterId, id, seen[index] ?? null))) return null
    hasAll = true
    return checkLease(table, clusterIds, id)
  } finally {
    if (!hasAll) await freeCheck(table, clusterIds, id)
  }
}

const checkLease = (table: LockTable, clusterIds: readonly ClusterId[], id: string): HeldLock => {
  const renew = async () => {
    const renewed = await Promise.all(clusterIds.map((one) => table.renewCheck(one, id)))
    const clusterId = clusterIds[renewed.indexOf(false)]
    if (clusterId !== undefined)
      throw new LockstepError({ code: 'LOCK_LOST', reason: 'taken-over', clusterId })
  }
  const heartbeat = setInterval(() => void renew().catch(() => undefined), CHECK_LEASE_MS / 4)
  heartbeat.unref()
  return {
    // No clock can say that the lock is still held, since others don't wait for ever.
    assertHeld: renew,
    async release() {
      clearInterval(heartbeat)
      await freeCheck(table, clusterIds, id)
    },
  }
}

/** Removes what one check has in these items. Never throws. */
const freeCheck = async (table: LockTable, clusterIds: readonly ClusterId[], id: string) => {
  await Promise.allSettled(clusterIds.map((clusterId) => table.freeCheck(clusterId, { S: id })))
}

/** The checks that have these items. */
export const checksIn = (table: LockTable, items: readonly (LockItem | null)[]): SeenCheck[] =>
  items.flatMap((item) => {
    if (!item?.check) return []
    const { clusterId, check } = item
    const evict = () => table.freeCheck(clusterId, check.id)
    return { clusterId, id: JSON.stringify(check.id), renewal: check.renewal, evict }
  })
