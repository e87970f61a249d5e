import { expect, test } from '@jest/globals'
import { clusterPasswords } from '../../src/cli/views/rotation.js'
import type { Process } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { World } from '../world/world.js'

/** How long a command took, in response timeouts. */
const timeouts = async (world: World, run: () => Promise<Process>) => {
  const began = world.time.ms
  const { codes } = await run()
  return { codes, waited: Math.floor((world.time.ms - began) / RESPONSE_TIMEOUT_MS) }
}

test("a rollback doesn't wait for a lost Region that the rotation never changed", async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  world.cluster('b').loseRegion()
  expect(await timeouts(world, () => world.B.run('rollback'))).toEqual({ codes: [], waited: 0 })
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
})

test('a resume changes the clusters that answer first, and waits once for the silent ones', async () => {
  const world = new World({ clusters: [1, 1, 1, 1] })
  await world.A.run('start --pause-before canary')
  for (const id of ['b1', 'c1']) world.hsm(id).network = 'silent'
  const codes = ['HSM_NOT_RESPONDING', 'HSM_NOT_RESPONDING']
  expect(await timeouts(world, () => world.A.run('resume'))).toEqual({ codes, waited: 1 })
  expect(world.passwords()).toEqual({ a1: 'new', b1: 'old', c1: 'old', d1: 'new' })
})

test.each([
  ['A', 'login cluster-b new', 0],
  ['A', 'setPassword cluster-b', 1],
  ['B', 'login cluster-b new', 1],
] as const)('machine %s, after a kill at %s, keeps the record for %i response timeouts', async (machine, call, waited) => {
  const world = new World()
  world.at(call, 'kill-after')
  await world.A.run('start')
  expect(await timeouts(world, () => world[machine].run('resume'))).toEqual({ codes: [], waited })
})

test("a takeover that is killed at once doesn't make the next one wait", async () => {
  const world = new World()
  world.at('login cluster-b new', 'kill-after')
  await world.A.run('start')
  world.at('store.put', 'kill-after')
  await world.A.run('resume')
  expect(await timeouts(world, () => world.A.run('resume'))).toEqual({ codes: [], waited: 0 })
})

test('another machine asks before it takes over, unless the owner has paused', async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  world.answer = null
  world.at('setPassword cluster-b', 'sleep')
  expect((await world.B.run('resume')).outcome).toBe('asleep')
  expect((await world.A.run('resume')).codes).toEqual(['OWNER_MAY_BE_RUNNING'])
})

test('resume --new-password replaces the pending password, also where it was already set', async () => {
  const world = new World({ users: ['app', 'batch'] })
  await world.A.run('start --pause-before canary')
  await world.B.run('resume --new-password env:other')
  expect(world.passwords('batch')).toEqual({ a1: 'other', a2: 'other', b1: 'other' })
  expect(world.stored()).toEqual({ pending: null, current: 'other', previous: 'old' })
})

test('restoring a version twice is harmless', async () => {
  const world = new World()
  await world.A.run('start')
  const restore = `start --new-password store:${world.labels().previous?.versionId}`
  for (let runs = 0; runs < 2; runs++) expect((await world.A.run(restore)).codes).toEqual([])
  expect(world.stored()).toEqual({ pending: null, current: 'old', previous: 'new' })
})

test('a resume that would skip every HSM is refused', async () => {
  const world = new World({ clusters: [1] })
  await world.A.run('start --pause-before source')
  expect((await world.A.run('resume --skip cluster-a')).codes).toEqual(['EVERYTHING_SKIPPED'])
  expect(world.stored().current).toBe('old')
})

test('a write that one HSM refuses counts as written, so that the rollback restores the others', async () => {
  const world = new World({ clusters: [2, 1] })
  world.hsm('a2').logins.set('application', 'app')
  const start = await world.A.run('start')
  expect([start.codes, world.passwords()]).toEqual([
    ['USER_LOGGED_IN'],
    { a1: 'new', a2: 'old', b1: 'old' },
  ])
  expect(start.summary.hsmUsers[0]?.state).toBe('unknown')

  const rollback = await world.B.run('rollback')
  expect([rollback.outcome, rollback.codes]).toEqual(['rolled-back', []])
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
  expect(clusterPasswords(rollback.summary, { verbose: false, isPast: false }, 100)[0]).toContain(
    'the cluster accepted the old password',
  )
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('with %s and nonsense for errors, a rollback leaves an application logged in', async (utility) => {
  const world = new World({ utility })
  world.wording = () => ({ kind: 'failed', text: 'nonsense' })
  for (const hsm of world.hsms) hsm.logins.set('application', 'app')
  expect((await world.A.run('start')).codes).toEqual(['CHANGE_FAILED'])
  expect((await world.A.run('rollback --wait-for-drain 600s')).outcome).toBe('rolled-back')
  expect(world.hsms.map((hsm) => hsm.account().failures)).toEqual([0, 0, 0])
})

test('Ctrl-C at a silent write pauses at once, and a rollback outlasts that write', async () => {
  const world = new World()
  world.at('setPassword cluster-b', 'given-up')
  const interrupted = await timeouts(world, () => world.A.run('start'))
  expect(interrupted).toEqual({ codes: ['INTERRUPTED'], waited: 0 })
  expect(await timeouts(world, () => world.B.run('rollback'))).toMatchObject({ codes: [] })
  expect(world.processes[0]?.callsOf('setPassword cluster-b')).toMatchObject([{ result: 'done' }])
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
})
