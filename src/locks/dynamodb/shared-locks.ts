import { randomUUID } from 'node:crypto'
import { readlinkSync } from 'node:fs'
import { LockstepError, tryOrNull } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import { MAX_RESPONSE_TIMEOUT_MS } from '../../common/owner.js'
import { plainName } from '../../common/text.js'
import { isGone, ownIdentity } from '../../host/process-identity.js'
import { systemUser } from '../../host/system-user.js'
import { queueForCheck, type Waiting, waitForChecks } from '../check-queue.js'
import {
  type ClusterLocks,
  type FoundLock,
  type IfLeased,
  type LockFinder,
  releaseOnError,
  waitIfExpired,
} from '../cluster-lock.js'
import { systemLeaseClock } from '../lease-clock.js'
import { checksIn, takeCheckLease } from './check-lease.js'
import { Lease, type LeaseTimes } from './lease.js'
import type { DamagedItem, LockItem, SharedHolder } from './lock-item.js'
import type { LockTable } from './lock-table.js'

export interface SharedLocksParts extends Waiting {
  readonly table: LockTable
  readonly times: LeaseTimes
  /** By default, this process. */
  readonly self?: Self
}

type Self = Pick<SharedHolder, 'host' | 'bootId' | 'pid' | 'startTicks' | 'pidNamespace' | 'user'>

/** An attempt fails only if another process has changed the item since it was read. */
const MAX_ATTEMPTS = 5

/** No run's lease is longer. A job that waited for a forged one would tell no one. */
const LONGEST_WAIT_MS = MAX_RESPONSE_TIMEOUT_MS + 600_000

/** The lease outlasts an HSM command even after a few missed heartbeats. */
export const leaseTimes = (commandMs: number): LeaseTimes => ({
  commandMs,
  leaseMs: commandMs + 120_000,
  heartbeatMs: 30_000,
})

/**
 * Locks that other hosts see: one item for each cluster in a DynamoDB table, taken by conditional
 * writes. Unless the caller breaks it, a lease is taken over only if it has expired and wasn't
 * renewed for two heartbeats, because the hosts' clocks may differ.
 */
export const sharedLocks = (parts: SharedLocksParts): ClusterLocks & LockFinder => {
  const { table, times, notify = () => {}, clock = systemLeaseClock, self = thisProcess() } = parts

  /** One process holds the leases of all its clusters, so one wait or question is enough. */
  const endedClaims = new Set<string>()

  const readItem = async (clusterId: ClusterId, all: ClusterId[]): Promise<LockItem | null> => {
    const item = await table.inspect(clusterId)
    if (item !== null && 'damaged' in item) throw await table.damagedError(item, all)
    return item
  }

  const readItems = (all: ClusterId[]) => Promise.all(all.map((one) => readItem(one, all)))

  const lockedError = async (item: LockItem, holder: SharedHolder, all: ClusterId[]) => {
    const { rotationId, user, host, pid, since } = holder
    return new LockstepError({
      code: 'LOCKED',
      reason: 'in-table',
      clusterId: item.clusterId,
      holder: { rotationId, user, host, pid, since },
      leaseUntil: new Date(item.leaseUntil).toISOString(),
      items: await table.itemsOf(all),
    })
  }

  /** Returns the fencing token, or null if another process has changed the item meanwhile. */
  const tryToTake = async (
    clusterId: ClusterId,
    holder: SharedHolder,
    all: ClusterId[],
    ifLeased: IfLeased,
  ): Promise<number | null> => {
    const item = await readItem(clusterId, all)
    // This process took it, but the response was lost.
    if (item?.holder?.claim === holder.claim) return item.fence
    if (item?.holder && !(await mayTake(item, item.holder, ifLeased)))
      throw await lockedError(item, item.holder, all)
    return table.take(clusterId, holder, clock.wall() + times.leaseMs, item?.holder ? item : null)
  }

  /** @param all the run's clusters, since what holds one of them probably holds the others too */
  const take = async (
    clusterId: ClusterId,
    holder: SharedHolder,
    all: ClusterId[],
    ifLeased: IfLeased,
  ): Promise<number> => {
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      // A holder that has just come first is at work, and isn't the one that the caller has meant.
      const fence = await tryToTake(
        clusterId,
        holder,
        all,
        attempt === 1 ? ifLeased : waitIfExpired,
      )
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

  const mayTake = async (item: LockItem, holder: SharedHolder, ifLeased: IfLeased) => {
    if (isOnThisHost(holder, self)) return isGone(holder)
    if (endedClaims.has(holder.claim)) return true
    const choice = await ifLeased({ holder, hasExpired: clock.wall() > item.leaseUntil })
    const hasEnded = choice === 'break' || (choice === 'wait' && (await awaitEnd(item, holder)))
    if (hasEnded) endedClaims.add(holder.claim)
    return hasEnded
  }

  /** Returns true when the lease has run out or was released, and false as soon as it's renewed. */
  const awaitEnd = async (item: LockItem, holder: SharedHolder): Promise<boolean> => {
    const { clusterId, leaseUntil, renewals } = item
    const watchMs = 2 * Math.min(holder.heartbeatMs, times.heartbeatMs)
    if (leaseUntil - clock.wall() > LONGEST_WAIT_MS) return false
    const waitMs = Math.max(leaseUntil - clock.wall(), watchMs)
    notify({ code: 'AWAITING_LEASE', host: holder.host, clusterId, waitMs })
    const pollMs = times.heartbeatMs / 10
    for (let leftMs = waitMs; leftMs > 0; leftMs -= pollMs) {
      await clock.sleep(Math.min(pollMs, leftMs), parts.signal)
      if (parts.signal?.aborted)
        throw new LockstepError({ code: 'INTERRUPTED', reason: 'before-changes' })
      const now = await table.get(clusterId)
      if (now?.holder?.claim !== holder.claim) return true
      if (now.renewals !== renewals) return false
    }
    return true
  }

  const tryForCheck = async (all: ClusterId[]) => {
    const items = await readItems(all)
    for (const item of items) {
      // An expired lease isn't watched first: if its run goes on, the store has its record.
      if (item?.holder && lockOf(item)?.process === 'runs')
        throw await lockedError(item, item.holder, all)
    }
    const others = checksIn(table, items)
    return others.length > 0 ? others : ((await takeCheckLease(table, all, items)) ?? [])
  }

  return {
    async acquire(clusterIds, rotationId, ifLeased = waitIfExpired) {
      const since = { wall: clock.wall(), steady: clock.steady() }
      const holder: SharedHolder = {
        ...self,
        rotationId,
        since: new Date(since.wall).toISOString(),
        claim: randomUUID(),
        heartbeatMs: times.heartbeatMs,
      }
      const fences = new Map<ClusterId, number>()
      const all = [...new Set(clusterIds)].sort()
      try {
        for (const clusterId of all)
          fences.set(clusterId, await take(clusterId, holder, all, ifLeased))
      } catch (error) {
        await Promise.allSettled(
          [...fences].map(([clusterId, fence]) => table.free(clusterId, fence)),
        )
        throw error
      }
      const lease = new Lease(table, times, clock, fences, since)
      const look = async () => checksIn(table, await readItems(all))
      await releaseOnError(lease, () => waitForChecks(look, parts))
      return lease
    },

    acquireForCheck(clusterIds) {
      const all = [...new Set(clusterIds)].sort()
      return queueForCheck(() => tryForCheck(all), all, parts)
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
