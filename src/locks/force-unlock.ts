import { LockstepError } from '../common/errors.js'
import type { ClusterId, RotationId } from '../common/ids.js'
import type { LockFinder } from './cluster-lock.js'

/** A lock whose process may still run. `holder` is null if the item is damaged. */
export interface UnlockQuestion {
  readonly clusterId: ClusterId
  readonly holder: { readonly pid: number; readonly host: string } | null
}

/** Whose locks to remove. */
interface Unlock {
  /** Null for any rotation. */
  readonly rotationId: RotationId | null
  /** Empty for all that this host has locked. */
  readonly clusterIds: readonly ClusterId[]
  /** Is asked unless every holder is known to have ended. */
  readonly confirm: (question: UnlockQuestion) => Promise<boolean>
}

/**
 * Removes the leases that a killed rotation left in the lock table, and repairs damaged items.
 * @returns the clusters that were unlocked
 * @throws {LockstepError} `LOCKED`, `DECLINED`
 */
export const forceUnlock = async (
  finder: LockFinder,
  unlock: Unlock,
): Promise<readonly ClusterId[]> => {
  const { rotationId, clusterIds, confirm } = unlock
  const found = await finder.find(rotationId ?? undefined, clusterIds)
  const locks = found.filter(
    ({ clusterId }) => clusterIds.length === 0 || clusterIds.includes(clusterId),
  )

  // Only this host's own lock shows that a process runs. An item of the table may name any process.
  const running = locks.find((lock) => lock.place === 'host')
  if (running !== undefined) {
    const { clusterId, holder } = running
    throw new LockstepError({ code: 'LOCKED', reason: 'on-host', clusterId, holder })
  }

  const leases = locks.filter((lock) => lock.place === 'table')
  const doubtful = leases.find(({ process }) => process !== 'gone')
  if (doubtful !== undefined) {
    const { holder, clusterId } = doubtful
    if (!(await confirm({ clusterId, holder }))) {
      throw new LockstepError({ code: 'DECLINED', reason: 'unlock', clusterId, holder })
    }
  }

  const removed: ClusterId[] = []
  for (const { clusterId, remove } of leases) if (await remove()) removed.push(clusterId)
  return removed
}
