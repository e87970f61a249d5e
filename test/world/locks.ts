import { LockstepError } from '../../src/common/errors.js'
import type { ClusterId } from '../../src/common/ids.js'
import {
  queueForCheck,
  type SeenCheck,
  type Waiting,
  waitForChecks,
} from '../../src/locks/check-queue.js'
import { type ClusterLocks, type HeldLock, releaseOnError } from '../../src/locks/cluster-lock.js'
import type { Process } from './process.js'

const HOLDER = {
  rotationId: null,
  user: 'ops',
  host: 'other',
  pid: 1,
  since: '2026-03-01T03:15:00Z',
}

/** The lock of one machine, on all clusters. */
export const locksOf = (process: Process): ClusterLocks => {
  const { machine, world } = process
  const waiting: Waiting = {
    signal: process.interrupt.signal,
    clock: {
      wall: () => world.time.ms,
      steady: () => world.time.ms,
      // A fixed time, so that a story can be repeated.
      sleep: () => process.wait(500),
    },
  }

  const refuseRun = ([clusterId = '' as ClusterId]: readonly ClusterId[]) => {
    if (machine.lockHolder !== null)
      throw new LockstepError({ code: 'LOCKED', reason: 'on-host', clusterId, holder: HOLDER })
  }

  const checksOn = ([clusterId = '' as ClusterId]: readonly ClusterId[]): SeenCheck[] => {
    if (machine.checker === null) return []
    const evict = async () => {
      machine.checker = null
    }
    return [{ clusterId, id: `${machine.checker.pid}`, renewal: null, evict }]
  }

  const hold = (place: 'lockHolder' | 'checker'): HeldLock => {
    machine[place] = process
    const release = () => {
      if (process.resources.delete(machine) && machine[place] === process) machine[place] = null
    }
    process.resources.set(machine, release)
    const assertHeld = () => {
      if (machine[place] !== process)
        throw new LockstepError({ code: 'LOCK_LOST', reason: 'removed', folder: '/locks' })
    }
    return {
      assertHeld: () => process.call('lock.check', {}, assertHeld),
      release: async () => release(),
    }
  }

  return {
    async acquire(clusterIds) {
      await process.call('lock.acquire', {}, () => {})
      refuseRun(clusterIds)
      const lock = hold('lockHolder')
      await releaseOnError(lock, () => waitForChecks(async () => checksOn(clusterIds), waiting))
      return lock
    },
    async acquireForCheck(clusterIds) {
      await process.call('lock.acquire', {}, () => {})
      const tryToTake = async () => {
        refuseRun(clusterIds)
        return machine.checker === null ? hold('checker') : checksOn(clusterIds)
      }
      return queueForCheck(tryToTake, clusterIds, waiting)
    },
  }
}
