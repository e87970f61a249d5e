import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, expect, jest, test } from '@jest/globals'
import type { ClusterId, RotationId } from '../../../src/common/ids.js'
import { ownIdentity } from '../../../src/host/process-identity.js'
import { alwaysWait, type IfLeased } from '../../../src/locks/cluster-lock.js'
import { type SharedLocksParts, sharedLocks } from '../../../src/locks/dynamodb/shared-locks.js'
import type { LeaseClock } from '../../../src/locks/lease-clock.js'
import { startLockTables } from '../../helpers/dynamodb.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { lockTables, openTable } from '../../helpers/lock-tables.js'

const [clusterA, clusterB] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [
  ClusterId,
  ClusterId,
]
const ROTATION = 'r-20260301-031500-k7q2' as RotationId
const START = Date.parse('2026-03-01T03:15:00Z')
/** The heartbeat is too slow to fire during a test. */
const TIMES = { commandMs: 10_000, leaseMs: 60_000, heartbeatMs: 3_600_000 }
const tables = lockTables()

/** Sleeping takes no time, and runs `whileAsleep`. */
const manualClock = () => {
  const state = { wall: START, steady: 0, slept: 0, whileAsleep: async () => {} }
  const clock: LeaseClock = {
    wall: () => state.wall,
    steady: () => state.steady,
    sleep: async (ms) => {
      state.slept += ms
      await state.whileAsleep()
    },
  }
  return Object.assign(state, {
    clock,
    pass: (ms: number) =>
      Object.assign(state, { wall: state.wall + ms, steady: state.steady + ms }),
  })
}

const machine = (host: string) => ({
  host,
  bootId: `boot of ${host}`,
  pid: 4711,
  startTicks: '1',
  pidNamespace: 'pid:[1]',
  user: `operator-${host}`,
})

const locksOf = (table: string, host: string, more: Partial<SharedLocksParts> = {}) =>
  sharedLocks({
    table: openTable(table, tables.env),
    times: TIMES,
    clock: manualClock().clock,
    self: machine(host),
    ...more,
  })

describe('a lock in a DynamoDB table', () => {
  test("a second host is refused with the holder of the table's lock, its expiry, and how to remove it", async () => {
    const table = await tables.create()
    const held = await locksOf(table, 'alpha').acquire([clusterA], ROTATION)
    const error = await operatorErrorOf(() =>
      locksOf(table, 'beta').acquire([clusterB, clusterA], ROTATION),
    )
    expect([error.code, error.exitCode, error.message]).toEqual([
      'LOCKED',
      5,
      `${clusterA} is in use by ${ROTATION}`,
    ])
    expect(error.next.join()).toMatch(
      /process 4711 of operator-alpha on alpha.*expires at 2026-03-01T03:16:00/,
    )
    expect(error.next[2]).toMatchObject({
      command: `lockstep rotate force-unlock --rotation ${ROTATION} --lock dynamodb:${table} --source ${clusterA} --destination ${clusterB}`,
    })
    await held.release()
    const again = await locksOf(table, 'beta').acquire([clusterB, clusterA], ROTATION)
    await again.assertHeld()
    await again.release()
  })

  test("if many processes on two hosts race for the table's lock, exactly one gets both clusters", async () => {
    const table = await tables.create()
    const results = await Promise.allSettled(
      Array.from({ length: 30 }, (_, at) =>
        locksOf(table, at % 2 === 0 ? 'alpha' : 'beta').acquire(
          at % 3 === 0 ? [clusterA, clusterB] : [clusterB, clusterA],
          ROTATION,
        ),
      ),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    const codes = results.flatMap((result) =>
      result.status === 'rejected' ? [result.reason.code] : [],
    )
    expect(new Set(codes)).toEqual(new Set(['LOCKED']))
    await won[0]?.assertHeld()
    await won[0]?.release()
  })

  test('the fencing token increases with each new holder', async () => {
    const table = await tables.create()
    const fences: number[] = []
    for (const host of ['alpha', 'beta', 'alpha']) {
      const held = await locksOf(table, host).acquire([clusterA], ROTATION)
      fences.push((await openTable(table, tables.env).get(clusterA))?.fence ?? 0)
      await held.release()
    }
    expect(fences).toEqual([1, 2, 3])
  })

  test("an expired lease that isn't renewed is taken over after one wait, and its holder stops", async () => {
    const table = await tables.create()
    const [mine, theirs] = [manualClock(), manualClock()]
    const held = await locksOf(table, 'alpha', { clock: mine.clock }).acquire(
      [clusterA, clusterB],
      ROTATION,
    )
    theirs.pass(TIMES.leaseMs + 1)
    const taken = await locksOf(table, 'beta', { clock: theirs.clock }).acquire(
      [clusterA, clusterB],
      ROTATION,
    )
    expect(theirs.slept).toBe(2 * TIMES.heartbeatMs)
    await taken.assertHeld()
    // Asleep for an hour: the steady clock didn't advance.
    mine.wall += 3_600_000
    const error = await operatorErrorOf(() => held.assertHeld())
    expect(error.code).toBe('LOCK_LOST')
    expect(error.message).toMatch(
      new RegExp(`^another process has taken over the lock on (${clusterA}|${clusterB})$`),
    )
    // The old holder's release leaves the new holder's lock alone.
    await held.release()
    await taken.assertHeld()
    expect((await openTable(table, tables.env).get(clusterA))?.holder?.host).toBe('beta')
    await taken.release()
  })

  test("a lease that is renewed isn't taken over, even if the clocks differ", async () => {
    const table = await tables.create()
    const [mine, theirs] = [manualClock(), manualClock()]
    const held = await locksOf(table, 'alpha', { clock: mine.clock }).acquire([clusterA], ROTATION)
    theirs.pass(TIMES.leaseMs + 1)
    theirs.whileAsleep = () => {
      mine.pass(TIMES.leaseMs)
      return held.assertHeld()
    }
    const error = await operatorErrorOf(() =>
      locksOf(table, 'beta', { clock: theirs.clock }).acquire([clusterA], ROTATION),
    )
    expect(error.code).toBe('LOCKED')
    await held.assertHeld()
    await held.release()
  })

  test('a lease is broken after one question, also if it is renewed meanwhile, and its holder stops', async () => {
    const table = await tables.create()
    const [mine, both] = [manualClock(), [clusterA, clusterB]]
    const held = await locksOf(table, 'alpha', { clock: mine.clock }).acquire(both, ROTATION)
    const renew = () => {
      mine.pass(TIMES.leaseMs)
      return held.assertHeld()
    }
    const ask = jest.fn<IfLeased>(() => renew().then(() => 'break'))
    const taken = await locksOf(table, 'beta').acquire(both, ROTATION, ask)
    expect(ask.mock.calls).toMatchObject([[{ holder: { host: 'alpha' }, hasExpired: false }]])
    await expect(renew()).rejects.toMatchObject({ code: 'LOCK_LOST' })
    await taken.release()
  })

  test("consent to break a lease doesn't cover a holder that came during the question", async () => {
    const table = await tables.create()
    await locksOf(table, 'alpha').acquire([clusterA], ROTATION)
    const ask: IfLeased = async () => {
      await locksOf(table, 'gamma').acquire([clusterA], ROTATION, async () => 'break')
      return 'break'
    }
    await expect(locksOf(table, 'beta').acquire([clusterA], ROTATION, ask)).rejects.toMatchObject({
      problem: { code: 'LOCKED', holder: { host: 'gamma' } },
    })
  })

  test('a job waits for a lease to expire, and takes it', async () => {
    const table = await tables.create()
    const [clock, times] = [manualClock(), { ...TIMES, heartbeatMs: 20_000 }]
    await locksOf(table, 'alpha').acquire([clusterA], ROTATION)
    const job = locksOf(table, 'beta', { clock: clock.clock, times })
    const taken = await job.acquire([clusterA], ROTATION, alwaysWait)
    expect(clock.slept).toBe(TIMES.leaseMs)
    await taken.release()
  })

  test('if many processes find an expired lease, exactly one takes it', async () => {
    const table = await tables.create()
    await locksOf(table, 'alpha').acquire([clusterA], ROTATION)
    const results = await Promise.allSettled(
      Array.from({ length: 20 }, () => {
        const late = manualClock()
        late.pass(TIMES.leaseMs + 1)
        return locksOf(table, 'beta', { clock: late.clock }).acquire([clusterA], ROTATION)
      }),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    await won[0]?.release()
  })

  test('the lease of a dead process on this host is taken over at once', async () => {
    const table = await tables.create()
    const child = spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' })
    await once(child, 'exit')
    const here = { ...ownIdentity(), user: 'me', pidNamespace: 'pid:[1]' }
    await locksOf(table, 'alpha', { self: { ...here, pid: child.pid ?? 0 } }).acquire(
      [clusterA],
      ROTATION,
    )
    const clock = manualClock()
    const held = await locksOf(table, 'alpha', { self: here, clock: clock.clock }).acquire(
      [clusterA],
      ROTATION,
    )
    expect(clock.slept).toBe(0)
    // After a reboot, the same process ID is another process.
    const samePidAfterReboot = { ...here, bootId: 'another', pid: child.pid ?? 0 }
    await expect(
      operatorErrorOf(() =>
        locksOf(table, 'x', { self: samePidAfterReboot }).acquire([clusterA], ROTATION),
      ),
    ).resolves.toMatchObject({
      code: 'LOCKED',
    })
    await held.release()
  })

  test('a lease is renewed before a command only if it could expire during the command', async () => {
    const table = await tables.create()
    const clock = manualClock()
    const held = await locksOf(table, 'alpha', { clock: clock.clock }).acquire(
      [clusterA, clusterB],
      ROTATION,
    )
    const renewals = async () => (await openTable(table, tables.env).get(clusterB))?.renewals
    clock.pass(TIMES.leaseMs - TIMES.commandMs)
    await held.assertHeld()
    expect(await renewals()).toBe(0)
    clock.pass(1)
    await Promise.all([held.assertHeld(), held.assertHeld()])
    expect(await renewals()).toBe(1)
    await held.release()
  })

  test('an unreachable table stops the run when the lease is about to expire', async () => {
    const own = await startLockTables()
    const clock = manualClock()
    const table = openTable(await own.create(), own.env)
    const held = await locksOf(table.name, 'alpha', { table, clock: clock.clock }).acquire(
      [clusterA],
      ROTATION,
    )
    await own.stop()
    await held.assertHeld()
    clock.pass(TIMES.leaseMs)
    const error = await operatorErrorOf(() => held.assertHeld())
    expect([error.code, error.exitCode]).toEqual(['LOCK_LOST', 5])
    await held.release()
  })

  test('the heartbeat renews the lease', async () => {
    const table = openTable(await tables.create(), tables.env)
    const held = await locksOf(table.name, 'alpha', {
      table,
      times: { ...TIMES, heartbeatMs: 5 },
    }).acquire([clusterA], ROTATION)
    let renewals = 0
    while (renewals < 2) renewals = (await table.get(clusterA))?.renewals ?? 0
    await held.release()
  })

  test('a missing table, or one with another key, is refused with the command that creates it', async () => {
    for (const table of ['eu-west-1/nowhere', await tables.create('other')]) {
      const error = await operatorErrorOf(() =>
        locksOf(table, 'alpha').acquire([clusterA], ROTATION),
      )
      expect([error.code, error.exitCode]).toEqual(['LOCK_TABLE', 3])
      expect(error.next.at(-1)).toMatchObject({
        command: expect.stringMatching(
          /^aws dynamodb create-table --table-name \S+ .*=clusterId.* --region eu-west-1$/,
        ),
      })
    }
  })

  test("a rotation's leases are found with their holder's state, and can be removed", async () => {
    const table = await tables.create()
    await locksOf(table, 'alpha').acquire([clusterB, clusterA], ROTATION)
    expect(
      (await locksOf(table, 'beta').find(ROTATION, [clusterA, clusterB])).map(
        ({ clusterId, process }) => [clusterId, process],
      ),
    ).toEqual([
      [clusterA, 'runs'],
      [clusterB, 'runs'],
    ])
    const late = manualClock()
    late.pass(TIMES.leaseMs + 1)
    const found = await locksOf(table, 'beta', { clock: late.clock }).find(ROTATION, [
      clusterA,
      clusterB,
    ])
    expect(found.map(({ process }) => process)).toEqual(['unknown', 'unknown'])
    expect(await Promise.all(found.map((lock) => lock.place === 'table' && lock.remove()))).toEqual(
      [true, true],
    )
    expect(await Promise.all(found.map((lock) => lock.place === 'table' && lock.remove()))).toEqual(
      [false, false],
    )
    expect(await locksOf(table, 'beta').find(ROTATION, [clusterA, clusterB])).toEqual([])
  })
})
