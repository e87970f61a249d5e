import { expect, test } from '@jest/globals'
import type { Wanted } from '../../src/store/store.js'
import { World } from '../world/world.js'

const REGION = 'eu-west-1'
const secret = { id: 'hsm', name: 'hsm', access: { profile: null, region: 'us-east-1' } }

/** A world whose replica returns each label's password this long after it's first asked for. */
const withReplica = (lagMs: Partial<Record<Wanted['label'], number>>, hasFailed = false) => {
  const world = new World()
  const askedAt = new Map<string, number>()
  world.readBack = async (_, { label }, regions) => {
    const now = world.time.now().getTime()
    askedAt.set(label, askedAt.get(label) ?? now)
    const hasPassword = now - (askedAt.get(label) ?? now) >= (lagMs[label] ?? 0)
    const ref = { secret, region: REGION, kmsKeyId: null }
    const answer = { ref, hasPassword, hasFailed, problem: null, mayChange: !hasFailed }
    return regions.includes(REGION) ? [answer] : []
  }
  /** Whole seconds from the first question for a label until a call, or until now. */
  const secondsUntil = (label: Wanted['label'], call?: string) => {
    const at = world.log.find((entry) => 'name' in entry && entry.name === call)?.at
    return Math.floor(((at ?? world.time.now().getTime()) - (askedAt.get(label) ?? 0)) / 1000)
  }
  const hooks = () =>
    world.log.flatMap((entry) =>
      'name' in entry && entry.name.endsWith('-change')
        ? `${entry.name} ${entry.detail}`.trim()
        : [],
    )
  return { world, secondsUntil, hooks }
}

test('both hooks wait for a replica that lags, and the wait is announced', async () => {
  const { world, secondsUntil } = withReplica({ pending: 20_000, current: 30_000 })
  const { codes, events } = await world.A.run('start')
  expect(codes).toEqual([])
  expect(secondsUntil('pending', 'before-change')).toBe(20)
  expect(secondsUntil('current', 'after-change')).toBe(30)
  expect(events.filter(({ event }) => event.type === 'wait')).toHaveLength(2)
})

test.each([
  ['is stuck', false, 60],
  ['has failed', true, 0],
])('a new rotation stops before --before-change if a replica %s', async (_, hasFailed, seconds) => {
  const { world, secondsUntil, hooks } = withReplica({ pending: Infinity }, hasFailed)
  const { outcome, codes } = await world.A.run('start')
  expect([outcome, ...codes]).toEqual(['paused', 'REPLICA_BEHIND'])
  expect(secondsUntil('pending')).toBe(seconds)
  expect(hooks()).toEqual([])
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
})

test('a replica that is silent is named before the first change, and one that lags is not', async () => {
  const { world } = withReplica({ pending: 20_000 })
  expect((await world.A.run('start')).silences).toEqual([])

  const failure = { kind: 'unreachable', cause: { reason: 'no-answer', ms: 8_000 } } as const
  const problem = { code: 'STORE_UNREADABLE', reason: 'no-access', secret, failure } as const
  const ref = { secret, region: REGION, kmsKeyId: null }
  world.readBack = async () => [
    { ref, hasPassword: false, hasFailed: false, problem, mayChange: true },
  ]
  expect((await world.A.run('start')).silences).toContainEqual({ kind: 'replica', region: REGION })
})

test("the replica in a skipped Region isn't asked", async () => {
  const { world } = withReplica({ pending: Infinity, current: Infinity })
  expect((await world.A.run(`start --skip ${REGION}`)).codes).toEqual(['HSMS_SKIPPED'])
})

test("a rotation ends with issues if a replica doesn't serve the new password", async () => {
  const { world, secondsUntil, hooks } = withReplica({ current: Infinity })
  const { outcome, codes } = await world.A.run('start')
  expect([outcome, ...codes]).toEqual(['completed', 'COPY_OUTDATED'])
  expect(secondsUntil('current', 'after-change')).toBe(60)
  expect(hooks()).toContain('after-change completed-with-issues')
})

test.each([
  ['rollback', 'start --pause-before finalize', 'rolled-back'],
  ['repair', `start --skip ${REGION}`, 'completed'],
])('a %s waits only once for a stuck replica, and ends', async (command, before, ending) => {
  const { world, secondsUntil } = withReplica({ any: Infinity, current: Infinity })
  await world.A.run(before)
  const { outcome, codes } = await world.A.run(command)
  expect([outcome, ...codes]).toEqual([ending, 'COPY_OUTDATED'])
  expect(secondsUntil('any')).toBeLessThan(70)
})

test.each([
  ['is stuck', null, false, ['REPLICA_BEHIND']],
  ["can't be read", { code: 'INTERRUPTED' } as const, false, []],
  ["can't be read, and has failed", { code: 'INTERRUPTED' } as const, true, ['REPLICA_BEHIND']],
])('a replica in a Region without a cluster is asked too, and %s', async (_, problem, hasFailed, codes) => {
  const world = new World()
  const ref = { secret, region: 'sa-east-1', kmsKeyId: null }
  const answer = { ref, hasPassword: false, hasFailed, problem, mayChange: true }
  world.otherRegions = [ref.region]
  world.readBack = async (_user, _wanted, regions) => (regions.includes(ref.region) ? [answer] : [])
  expect((await world.A.run('start')).codes).toEqual(codes)
})

test('a run that was taken over in its sleep neither waits for a replica, nor blames it', async () => {
  const lagMs = { current: 0 }
  const { world } = withReplica(lagMs)
  world.at('store.promote', 'sleep')
  const start = await world.A.run('start')
  await world.B.run('resume')
  lagMs.current = Infinity
  const wokeAt = world.time.ms
  expect((await start.wake().stopped()).codes).toEqual(['TAKEN_OVER'])
  expect(world.time.ms - wokeAt).toBeLessThan(5_000)
  expect((await world.A.status()).problems).toEqual([])
})
