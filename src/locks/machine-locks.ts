import { hostname } from 'node:os'
import { LockstepError } from '../common/errors.js'
import { type ClusterId, isClusterId, isRotationId } from '../common/ids.js'
import type { LockHolder } from '../common/problems/locks.js'
import { faultOf } from '../host/files/file-error.js'
import { isOwn } from '../host/files/owners.js'
import { makeFolder } from '../host/folders.js'
import {
  type Claim,
  findClaims,
  removeClaim,
  type SocketLock,
  tryLock,
} from '../host/socket-file.js'
import { accountName, systemUser } from '../host/system-user.js'
import { queueForCheck, type SeenCheck, type Waiting, waitForChecks } from './check-queue.js'
import {
  type ClusterLocks,
  type HeldLock,
  type LockFinder,
  releaseOnError,
} from './cluster-lock.js'

/** What a check's label has in place of a rotation's ID. */
const CHECK = 'check'

/**
 * One lock for each cluster, for the processes of this host that share a folder. It ends with its
 * process, so it's never left behind, and a run's is never taken over.
 */
export const machineLocks = (folder: string, waiting: Waiting = {}): ClusterLocks & LockFinder => ({
  async acquire(clusterIds, rotationId) {
    const lock = await takeAll(folder, clusterIds, rotationId ?? '', isRun)
    if (!('release' in lock)) throw lockedBy(lock)
    const look = async () => (await claimsOn(folder, clusterIds, isCheck)).map(checkIn(folder))
    await releaseOnError(lock, () => waitForChecks(look, waiting))
    return lock
  },

  acquireForCheck(clusterIds) {
    const refuseRun = async () => {
      const [run] = await claimsOn(folder, clusterIds, isRun)
      if (run !== undefined) throw lockedBy(run)
    }
    const tryToTake = async () => {
      await refuseRun()
      const lock = await takeAll(folder, clusterIds, CHECK, isCheck)
      if (!('release' in lock)) return [lock].map(checkIn(folder))
      // A run that came meanwhile may have looked before this claim was there.
      await releaseOnError(lock, refuseRun)
      return lock
    }
    return queueForCheck(tryToTake, clusterIds, waiting)
  },

  async find(rotationId) {
    const claims = await findClaims(folder, isRun).catch(() => [])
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
  const lock = await takeAll(folder, ['probe' as ClusterId], '', isRun)
  if ('release' in lock) await lock.release()
}

/** Returns the locks on all clusters, or the first claim that is in the way. */
const takeAll = async (
  folder: string,
  clusterIds: readonly ClusterId[],
  purpose: string,
  counts: (claim: Claim) => boolean,
): Promise<HeldLock | Claim> => {
  const locks: SocketLock[] = []
  const held: HeldLock = {
    async assertHeld() {
      if (!locks.every((lock) => lock.isVisible()))
        throw new LockstepError({ code: 'LOCK_LOST', reason: 'removed', folder })
    },
    async release() {
      for (const lock of locks.toReversed()) lock.release()
    },
  }
  const label = `${process.pid}.${purpose}`
  for (const name of [...new Set(clusterIds)].sort()) {
    const result = await releaseOnError(held, () =>
      inFolder(folder, () => tryLock({ folder, name, label, counts })),
    )
    if (!('release' in result)) {
      await held.release()
      return result
    }
    locks.push(result)
  }
  return held
}

const claimsOn = (
  folder: string,
  clusterIds: readonly string[],
  counts: (claim: Claim) => boolean,
): Promise<readonly Claim[]> =>
  inFolder(folder, () =>
    findClaims(folder, (claim) => clusterIds.includes(claim.name) && counts(claim)),
  )

const inFolder = async <T>(folder: string, work: () => Promise<T>): Promise<T> => {
  try {
    makeFolder(folder)
    return await work()
  } catch (error) {
    throw new LockstepError({ code: 'LOCK_UNAVAILABLE', folder, fault: faultOf(error) })
  }
}

const lockedBy = (claim: Claim): LockstepError =>
  new LockstepError({
    code: 'LOCKED',
    reason: 'on-host',
    clusterId: claim.name as ClusterId,
    holder: holderOf(claim),
  })

const checkIn =
  (folder: string) =>
  (claim: Claim): SeenCheck => ({
    clusterId: claim.name as ClusterId,
    id: claim.file,
    renewal: null,
    evict: async () => removeClaim(folder, claim),
  })

const isCheck = ({ label }: Claim): boolean => label.endsWith(`.${CHECK}`)

const isRun = ({ name, label }: Claim): boolean => {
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
