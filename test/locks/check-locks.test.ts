import { describe, expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import type { Notice } from '../../src/common/problems/problem.js'
import { CHECK_LEASE_MS, CHECK_PATIENCE_MS, type Waiting } from '../../src/locks/check-queue.js'
import { leaseTimes, sharedLocks } from '../../src/locks/dynamodb/shared-locks.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { lockTables, openTable } from '../helpers/lock-tables.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { uniqueRotationId } from '../helpers/unique-names.js'

const [A, B] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [ClusterId, ClusterId]
const newFolder = tempFolders()
const tables = lockTables()

/** Each pause takes five seconds of a clock that nothing else moves, and runs `meanwhile`. */
const waiter = (meanwhile: () => Promise<unknown> = async () => {}) => {
  const seen = { waitedMs: 0, notices: [] as Notice[] }
  const sleep = async () => {
    seen.waitedMs += 5_000
    await meanwhile()
  }
  const waiting: Waiting = {
    clock: { wall: Date.now, steady: () => seen.waitedMs, sleep },
    notify: (notice) => seen.notices.push(notice),
  }
  return Object.assign(seen, { waiting })
}

const onHost = async () => {
  const folder = await newFolder()
  return (waiting?: Waiting) => machineLocks(folder, waiting)
}

const inTable = async () => {
  const table = openTable(await tables.create(), tables.env)
  return (waiting?: Waiting) => sharedLocks({ table, times: leaseTimes(1_000), ...waiting })
}

describe.each([
  ['on this host', onHost],
  ['in the table', inTable],
])("a check's lock %s", (_, open) => {
  test('a run waits for it, and no other check gets in meanwhile', async () => {
    const locks = await open()
    const check = await locks().acquireForCheck([B])
    const run = waiter(async () => {
      await check.assertHeld()
      await check.release()
      await expect(locks().acquireForCheck([B])).rejects.toMatchObject({ code: 'LOCKED' })
    })
    const held = await locks(run.waiting).acquire([A, B], uniqueRotationId())
    expect(run.waitedMs).toBe(5_000)
    await held.release()
    await (await locks().acquireForCheck([A, B])).release()
  })

  test("it isn't found among the locks of runs", async () => {
    const locks = await open()
    const check = await locks().acquireForCheck([A])
    expect(await locks().find(undefined, [A])).toEqual([])
    await check.release()
  })

  test('checks that share a cluster take turns', async () => {
    const locks = await open()
    const turns: string[] = []
    const check = async (clusterIds: ClusterId[]) => {
      const held = await locks().acquireForCheck(clusterIds)
      turns.push('in')
      await held.assertHeld()
      turns.push('out')
      await held.release()
    }
    await Promise.all([[A, B], [B], [B, A], [B]].map(check))
    expect(turns.join(' ')).toBe('in out in out in out in out')
  })

  test.each([
    'run',
    'check',
  ])('a %s takes it from a check that keeps it for a minute', async (who) => {
    const locks = await open()
    const check = await locks().acquireForCheck([A])
    const next = waiter(() => check.assertHeld().catch(() => undefined))
    const own = locks(next.waiting)
    const held = await (who === 'run' ? own.acquire([A], null) : own.acquireForCheck([A]))
    expect(next.waitedMs).toBeGreaterThanOrEqual(CHECK_PATIENCE_MS)
    expect(next.notices).toMatchObject([{ code: 'CHECK_HAS_LOCK', clusterId: A }])
    await expect(check.assertHeld()).rejects.toMatchObject({ code: 'LOCK_LOST' })
    await check.release()
    await held.assertHeld()
    await held.release()
  })

  test('a run that is interrupted while it waits leaves no lock', async () => {
    const locks = await open()
    const check = await locks().acquireForCheck([A])
    const run = locks({ ...waiter().waiting, signal: AbortSignal.abort() })
    await expect(run.acquire([A], null)).rejects.toMatchObject({ code: 'INTERRUPTED' })
    expect(await locks().find(undefined, [A])).toEqual([])
    await check.release()
  })
})

describe('the lock table', () => {
  const openWith = async (waiting: Waiting) => {
    const table = openTable(await tables.create(), tables.env)
    return { table, locks: sharedLocks({ table, times: leaseTimes(1_000), ...waiting }) }
  }

  test("a killed check's leases delay a run by one short lease", async () => {
    const run = waiter()
    const { table, locks } = await openWith(run.waiting)
    for (const clusterId of [A, B]) await table.takeForCheck(clusterId, 'killed', null)
    await (await locks.acquire([A, B], null)).release()
    expect(run.waitedMs).toBe(CHECK_LEASE_MS + 5_000)
  })

  test('a forger of ever new checks delays a run by a minute, and a check gives up', async () => {
    let forged = 0
    const forge = async () => {
      const item = await table.get(A)
      await table.freeCheck(A, { S: `${forged}` })
      forged += 1
      await table.takeForCheck(A, `${forged}`, item)
    }
    const next = waiter(forge)
    const { table, locks } = await openWith(next.waiting)
    await forge()
    await (await locks.acquire([A], null)).release()
    expect(next.waitedMs).toBe(CHECK_PATIENCE_MS)
    await forge()
    await expect(locks.acquireForCheck([A])).rejects.toMatchObject({ code: 'LOCKED' })
  })

  test("a check isn't kept out by the expired lease of a killed run", async () => {
    const { table, locks } = await openWith({})
    const self = {
      host: 'x',
      bootId: null,
      pid: 1,
      startTicks: null,
      pidNamespace: null,
      user: 'x',
    }
    const clock = { wall: () => 0, steady: () => 0, sleep: async () => {} }
    const killed = await sharedLocks({ table, times: leaseTimes(1), self, clock }).acquire(
      [A],
      null,
    )
    await (await locks.acquireForCheck([A])).release()
    await killed.release()
  })
})
