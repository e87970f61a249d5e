import { randomUUID } from 'node:crypto'
import { readlinkSync } from 'node:fs'
import { LockstepError, tryOrNull } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { Notify } from '../../common/problems/problem.js'
import { plainName } from '../../common/text.js'
import { isGone, ownIdentity } from '../../host/process-identity.js'
import { systemUser } from '../../host/system-user.js'
import type { ClusterLocks, FoundLock, LockFinder } from '../cluster-lock.js'
import { Lease, type LeaseClock, type LeaseTimes, systemClock } from './lease.js'
import type { DamagedItem, LockItem, SharedHolder } from './lock-item.js'
import type { LockTable } from './lock-table.js'

export interface SharedLocksParts {
  readonly table: LockTable
  readonly times: LeaseTimes
  /** Called before a wait. */
  readonly notify?: Notify
  readonly clock?: LeaseClock
  /** By default, this process. */
  readonly self?: Self
}

type Self = Pick<SharedHolder, 'host' | 'bootId' | 'pid' | 'startTicks' | 'pidNamespace' | 'user'>

/** An attempt fails only if another process has changed the item since it was read. */
const MAX_ATTEMPTS = 5

/** The lease outlasts an HSM command even after a few missed heartbeats. */
export const leaseTimes = (commandMs: number): LeaseTimes => ({
  commandMs,
  leaseMs: commandMs + 120_000,
  heartbeatMs: 30_000,
})

/**
 * Locks that other hosts see: one item for each cluster in a DynamoDB table, taken by conditional
 * writes. An expired lease is taken over only if it isn't renewed for two more heartbeats, because
 * the hosts' clocks may differ.
 */
export const sharedLocks = (parts: SharedLocksParts): ClusterLocks & LockFinder => {
  const { table, times, notify = () => {}, clock = systemClock, self = thisProcess() } = parts

  /** One process holds the leases of all its clusters, so one wait is enough. */
  const silentClaims = new Set<string>()

  /** Returns the fencing token, or null if another process has changed the item meanwhile. */
  const tryToTake = async (
    clusterId: ClusterId,
    holder: SharedHolder,
    all: ClusterId[],
  ): Promise<number | null> => {
    const item = await table.inspect(clusterId)
    if (item !== null && 'damaged' in item) throw await table.damagedError(item, all)
    // This process took it, but the response was lost.
    if (item?.holder?.claim === holder.claim) return item.fence
    if (item?.holder && !(await isDead(item, item.holder))) {
      const { rotationId, user, host, pid, since } = item.holder
      throw new LockstepError({
        code: 'LOCKED',
        reason: 'in-table',
        clusterId,
        holder: { rotationId, user, host, pid, since },
        leaseUntil: new Date(item.leaseUntil).toISOString(),
        items: await table.itemsOf(all),
      })
    }
    return table.take(clusterId, holder, clock.wall() + times.leaseMs, item?.holder ? item : null)
  }

  /** @param all the run's clusters, since what holds one of them probably holds the others too */
  const take = async (
    clusterId: ClusterId,
    holder: SharedHolder,
    all: ClusterId[],
  ): Promise<number> => {
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      const fence = await tryToTake(clusterId, holder, all)
      if (fence !== null) return fence
    }
    throw new LockstepError({
      code: 'LOCKED',
      reason: 'keeps-changing',
      clusterId,
      table: table.name,
    })
  }

  const lockOf = (item: LockItem | DamagedItem): FoundLock | null => {
    const { clusterId } = item
    const found = { place: 'table', clusterId } as const
    if ('damaged' in item)
      return { ...found, holder: null, process: 'unknown', remove: () => table.repair(item) }
    const { holder, fence } = item
    if (holder === null) return null
    const remove = () => table.free(clusterId, fence)
    if (isOnThisHost(holder, self))
      return { ...found, holder, process: isGone(holder) ? 'gone' : 'runs', remove }
    return {
      ...found,
      holder,
      process: clock.wall() <= item.leaseUntil ? 'runs' : 'unknown',
      remove,
    }
  }

  const isDead = async (item: LockItem, holder: SharedHolder): Promise<boolean> => {
    if (isOnThisHost(holder, self)) return isGone(holder)
    if (clock.wall() <= item.leaseUntil) return false
    if (silentClaims.has(holder.claim)) return true
    const waitMs = 2 * Math.min(holder.heartbeatMs, times.heartbeatMs)
    notify({ code: 'LEASE_EXPIRED', host: holder.host, clusterId: item.clusterId, waitMs })
    await clock.sleep(waitMs)
    const now = await table.get(item.clusterId)
    if (now === null || (now.fence === item.fence && now.renewals === item.renewals))
      silentClaims.add(holder.claim)
    return silentClaims.has(holder.claim)
  }

  return {
    async acquire(clusterIds, rotationId) {
      const since = { wall: clock.wall(), steady: clock.steady() }
      const holder: SharedHolder = {
        ...self,
        rotationId,
        since: new Date(since.wall).toISOString(),
        claim: randomUUID(),
        heartbeatMs: times.heartbeatMs,
      }
      const fences = new Map<ClusterId, number>()
      try {
        const all = [...new Set(clusterIds)].sort()
        for (const clusterId of all) fences.set(clusterId, await take(clusterId, holder, all))
      } catch (error) {
        await Promise.allSettled(
          [...fences].map(([clusterId, fence]) => table.free(clusterId, fence)),
        )
        throw error
      }
      return new Lease(table, times, clock, fences, since)
    },

    async find(rotationId, clusterIds = []) {
      const items = await Promise.all(
        [...new Set(clusterIds)].sort().map((clusterId) => table.inspect(clusterId)),
      )
      return items
        .map((item) => item && lockOf(item))
        .filter((lock) => lock !== null)
        .filter(
          ({ holder }) =>
            rotationId === undefined || holder === null || holder.rotationId === rotationId,
        )
    },
  }
}

/** Whether the holder's process ID can be looked up: same host, same boot, same PID namespace. */
const isOnThisHost = (holder: SharedHolder, self: Self): boolean =>
  holder.host === self.host &&
  holder.bootId !== null &&
  holder.bootId === self.bootId &&
  holder.pidNamespace === self.pidNamespace

const thisProcess = (): Self => ({
  ...ownIdentity(),
  user: plainName(systemUser()),
  pidNamespace: pidNamespace(),
})

const pidNamespace = (): string | null => tryOrNull(() => readlinkSync('/proc/self/ns/pid'))
