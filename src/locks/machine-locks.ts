import { hostname } from 'node:os'
import { LockstepError } from '../common/errors.js'
import { type ClusterId, isClusterId, isRotationId, type RotationId } from '../common/ids.js'
import type { LockHolder } from '../common/problems/locks.js'
import { faultOf } from '../host/files/file-error.js'
import { isOwn } from '../host/files/owners.js'
import { makeFolder } from '../host/folders.js'
import { type Claim, findClaims, type SocketLock, tryLock } from '../host/socket-file.js'
import { accountName, systemUser } from '../host/system-user.js'
import type { ClusterLocks, LockFinder } from './cluster-lock.js'

/**
 * One lock for each cluster, for the processes of this host that share a folder. It ends with its
 * process, so it's never taken over or left behind.
 */
export const machineLocks = (folder: string): ClusterLocks & LockFinder => ({
  async acquire(clusterIds, rotationId) {
    const locks: SocketLock[] = []
    const release = async () => {
      for (const lock of locks.toReversed()) lock.release()
    }
    try {
      for (const clusterId of [...new Set(clusterIds)].sort())
        locks.push(await take(folder, clusterId, rotationId))
    } catch (error) {
      await release()
      throw error
    }
    const assertHeld = async () => {
      if (!locks.every((lock) => lock.isVisible()))
        throw new LockstepError({ code: 'LOCK_LOST', reason: 'removed', folder })
    }
    return { assertHeld, release }
  },

  async find(rotationId) {
    const claims = await findClaims(folder, isWellFormed).catch(() => [])
    return claims
      .map((claim) => ({ clusterId: claim.name as ClusterId, holder: holderOf(claim) }))
      .filter(({ holder }) => rotationId === undefined || holder.rotationId === rotationId)
      .map((lock) => ({ ...lock, place: 'host', process: 'runs' }))
  },
})

/**
 * Checks that locks work in a folder, by taking one that no cluster has.
 * @throws {LockstepError} `LOCK_UNAVAILABLE`
 */
export const checkLockFolder = async (folder: string): Promise<void> => {
  const lock = await take(folder, 'probe' as ClusterId, null)
  lock.release()
}

const take = async (
  folder: string,
  clusterId: ClusterId,
  rotationId: RotationId | null,
): Promise<SocketLock> => {
  let result: SocketLock | Claim
  try {
    makeFolder(folder)
    const label = `${process.pid}.${rotationId ?? ''}`
    result = await tryLock({ folder, name: clusterId, label, counts: isWellFormed })
  } catch (error) {
    throw new LockstepError({ code: 'LOCK_UNAVAILABLE', folder, fault: faultOf(error) })
  }
  if ('release' in result) return result
  throw new LockstepError({
    code: 'LOCKED',
    reason: 'on-host',
    clusterId,
    holder: holderOf(result),
  })
}

const isWellFormed = ({ name, label }: Claim): boolean => {
  const [, rotationId] = /^[1-9]\d{0,6}\.(.*)$/.exec(label) ?? []
  return (
    isClusterId(name) && rotationId !== undefined && (rotationId === '' || isRotationId(rotationId))
  )
}

const holderOf = (claim: Claim): LockHolder => {
  const [pid, rotationId = ''] = claim.label.split('.')
  return {
    rotationId: isRotationId(rotationId) ? rotationId : null,
    user: isOwn(claim) ? systemUser() : accountName(String(claim.uid)),
    host: hostname(),
    pid: Number(pid),
    since: claim.since.toISOString(),
  }
}
