import type { ClusterId } from '../../common/ids.js'
import type { LockTable } from './lock-table.js'

/** Fencing tokens start at 1. */
const UNUSED_FENCE = -1

/**
 * Makes every call that a lock needs. It changes nothing, because the lock that it releases can't exist.
 * @throws {OperatorError} `LOCK_TABLE`, `LOCK_UNREACHABLE` (exit 3)
 */
export const checkLockTable = async (table: LockTable, clusterIds: readonly ClusterId[]): Promise<void> => {
  const clusterId = clusterIds[0] ?? ('cluster-aaaaaaaaaaa' as ClusterId)
  await Promise.all([table.get(clusterId), table.all(), table.free(clusterId, UNUSED_FENCE)])
}
