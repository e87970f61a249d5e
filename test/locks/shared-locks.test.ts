import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, expect, test } from '@jest/globals'
import type { ClusterId, RotationId } from '../../src/common/ids.js'
import { ownIdentity } from '../../src/host/process-identity.js'
import type { LeaseClock } from '../../src/locks/dynamodb/lease.js'
import { LockTable } from '../../src/locks/dynamodb/lock-table.js'
import { type SharedLocksParts, sharedLocks } from '../../src/locks/dynamodb/shared-locks.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { lockTables, startLockTables } from '../helpers/lock-tables.js'

const [one, two] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [ClusterId, ClusterId]
const ROTATION = 'r-20260301-031500-k7q2' as RotationId
const START = Date.parse('2026-03-01T03:15:00Z')
/** The heartbeat does not fire within a test that does not want it to. */
const TIMES = { commandMs: 10_000, leaseMs: 60_000, heartbeatMs: 3_600_000 }
const tables = lockTables()

/** A clock that is set by hand. Sleeping lasts no time, and `whileAsleep` happens meanwhile. */
const handClock = () => {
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
    pass: (ms: number) => Object.assign(state, { wall: state.wall + ms, steady: state.steady + ms }),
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
    table: new LockTable(table, tables.env),
    times: TIMES,
    clock: handClock().clock,
    self: machine(host),
    ...more,
  })

describe('a lock in a DynamoDB table', () => {
  test('a second machine learns who holds the lock, and until when', async () => {
    const table = await tables.create()
    const held = await locksOf(table, 'alpha').acquire([one], ROTATION)
    const error = await operatorErrorOf(() => locksOf(table, 'beta').acquire([two, one], ROTATION))
    expect([error.code, error.exitCode, error.message]).toEqual(['LOCKED', 5, `${one} is in use by ${ROTATION}`])
    expect(error.next.join()).toMatch(/process 4711 of operator-alpha on alpha.*expires at 2026-03-01T03:16:00/)
    await held.release()
    const again = await locksOf(table, 'beta').acquire([two, one], ROTATION)
    await again.assertHeld()
    await again.release()
  })

  test('of many takers at once, on two machines, exactly one gets both clusters', async () => {
    const table = await tables.create()
    const results = await Promise.allSettled(
      Array.from({ length: 30 }, (_, at) =>
        locksOf(table, at % 2 === 0 ? 'alpha' : 'beta').acquire(at % 3 === 0 ? [one, two] : [two, one], ROTATION),
      ),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    const codes = results.flatMap((result) => (result.status === 'rejected' ? [result.reason.code] : []))
    expect(new Set(codes)).toEqual(new Set(['LOCKED']))
    await won[0]?.assertHeld()
    await won[0]?.release()
  })

  test('the fencing token counts takers and never goes back', async () => {
    const table = await tables.create()
    const fences: number[] = []
    for (const host of ['alpha', 'beta', 'alpha']) {
      const held = await locksOf(table, host).acquire([one], ROTATION)
      fences.push((await new LockTable(table, tables.env).get(one))?.fence ?? 0)
      await held.release()
    }
    expect(fences).toEqual([1, 2, 3])
  })

  test('a lease that has run out is taken over once its holder stays silent; the holder notices before its next command', async () => {
    const table = await tables.create()
    const [mine, theirs] = [handClock(), handClock()]
    const held = await locksOf(table, 'alpha', { clock: mine.clock }).acquire([one], ROTATION)
    theirs.pass(TIMES.leaseMs + 1)
    const taken = await locksOf(table, 'beta', { clock: theirs.clock }).acquire([one], ROTATION)
    expect(theirs.slept).toBe(2 * TIMES.heartbeatMs)
    await taken.assertHeld()
    // Asleep for an hour: the steady clock stood still.
    mine.wall += 3_600_000
    const error = await operatorErrorOf(() => held.assertHeld())
    expect([error.code, error.message]).toEqual(['LOCK_LOST', `another process has taken over the lock on ${one}`])
    // What was lost is not released for the one who has it.
    await held.release()
    await taken.assertHeld()
    expect((await new LockTable(table, tables.env).get(one))?.holder?.host).toBe('beta')
    await taken.release()
  })

  test('a holder that shows itself alive is not taken over, whatever the clocks say', async () => {
    const table = await tables.create()
    const [mine, theirs] = [handClock(), handClock()]
    const held = await locksOf(table, 'alpha', { clock: mine.clock }).acquire([one], ROTATION)
    theirs.pass(TIMES.leaseMs + 1)
    theirs.whileAsleep = () => {
      mine.pass(TIMES.leaseMs)
      return held.assertHeld()
    }
    const error = await operatorErrorOf(() => locksOf(table, 'beta', { clock: theirs.clock }).acquire([one], ROTATION))
    expect(error.code).toBe('LOCKED')
    await held.assertHeld()
    await held.release()
  })

  test('of many that find a lease run out exactly one takes it', async () => {
    const table = await tables.create()
    await locksOf(table, 'alpha').acquire([one], ROTATION)
    const results = await Promise.allSettled(
      Array.from({ length: 20 }, () => {
        const late = handClock()
        late.pass(TIMES.leaseMs + 1)
        return locksOf(table, 'beta', { clock: late.clock }).acquire([one], ROTATION)
      }),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    await won[0]?.release()
  })

  test('a process of this machine that is gone needs no lease to run out', async () => {
    const table = await tables.create()
    const child = spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' })
    await once(child, 'exit')
    const here = { ...ownIdentity(), user: 'me', pidNamespace: 'pid:[1]' }
    await locksOf(table, 'alpha', { self: { ...here, pid: child.pid ?? 0 } }).acquire([one], ROTATION)
    const clock = handClock()
    const held = await locksOf(table, 'alpha', { self: here, clock: clock.clock }).acquire([one], ROTATION)
    expect(clock.slept).toBe(0)
    // The same number on a machine of the same name is another process.
    const namesake = { ...here, bootId: 'another', pid: child.pid ?? 0 }
    await expect(
      operatorErrorOf(() => locksOf(table, 'x', { self: namesake }).acquire([one], ROTATION)),
    ).resolves.toMatchObject({
      code: 'LOCKED',
    })
    await held.release()
  })

  test('a lease that could end before a command does is renewed first; otherwise the table is not asked', async () => {
    const table = await tables.create()
    const clock = handClock()
    const held = await locksOf(table, 'alpha', { clock: clock.clock }).acquire([one, two], ROTATION)
    const renewals = async () => (await new LockTable(table, tables.env).get(two))?.renewals
    clock.pass(TIMES.leaseMs - TIMES.commandMs)
    await held.assertHeld()
    expect(await renewals()).toBe(0)
    clock.pass(1)
    await Promise.all([held.assertHeld(), held.assertHeld()])
    expect(await renewals()).toBe(1)
    await held.release()
  })

  test('a table that cannot be reached near the end of a lease stops the run', async () => {
    const own = await startLockTables()
    const clock = handClock()
    const table = new LockTable(await own.create(), own.env)
    const held = await locksOf('', 'alpha', { table, clock: clock.clock }).acquire([one], ROTATION)
    await own.stop()
    await held.assertHeld()
    clock.pass(TIMES.leaseMs)
    const error = await operatorErrorOf(() => held.assertHeld())
    expect([error.code, error.exitCode]).toEqual(['LOCK_LOST', 5])
    await held.release()
  })

  test('the heartbeat renews by itself', async () => {
    const table = new LockTable(await tables.create(), tables.env)
    const held = await locksOf('', 'alpha', { table, times: { ...TIMES, heartbeatMs: 5 } }).acquire([one], ROTATION)
    let renewals = 0
    while (renewals < 2) renewals = (await table.get(one))?.renewals ?? 0
    await held.release()
  })

  test('a table that is missing, or made otherwise, is answered with the command that makes it', async () => {
    for (const table of ['nowhere', await tables.create('other')]) {
      const error = await operatorErrorOf(() => locksOf(table, 'alpha').acquire([one], ROTATION))
      expect([error.code, error.exitCode]).toEqual(['LOCK_TABLE', 3])
      expect(error.next[0]).toMatch(/^aws dynamodb create-table --table-name \S+ .*AttributeName=clusterId/)
    }
  })

  test('locks of a rotation are found with what is known of their holder, and removed', async () => {
    const table = await tables.create()
    await locksOf(table, 'alpha').acquire([two, one], ROTATION)
    expect((await locksOf(table, 'beta').find(ROTATION)).map(({ clusterId, process }) => [clusterId, process])).toEqual(
      [
        [one, 'runs'],
        [two, 'runs'],
      ],
    )
    const late = handClock()
    late.pass(TIMES.leaseMs + 1)
    const found = await locksOf(table, 'beta', { clock: late.clock }).find(ROTATION)
    expect(found.map(({ process }) => process)).toEqual(['unknown', 'unknown'])
    expect(await Promise.all(found.map((lock) => lock.remove?.()))).toEqual([true, true])
    expect(await Promise.all(found.map((lock) => lock.remove?.()))).toEqual([false, false])
    expect(await locksOf(table, 'beta').find(ROTATION)).toEqual([])
  })
})
