import { expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationId } from '../../src/common/ids.js'
import type { Secret } from '../../src/common/secret.js'
import { readStatus } from '../../src/rotation/history/status.js'
import { findClusterPassword } from '../../src/rotation/passwords/cluster-passwords.js'
import { readBehind } from '../../src/rotation/record/behind.js'
import { messageFrom } from '../helpers/errors.js'
import { EVERY_MS, scopeOf } from '../world/command.js'
import { nameOf } from '../world/passwords.js'
import { World } from '../world/world.js'

const APP = 'CU:app' as UserKey
const WITHOUT_B = 'start --skip cluster-b'

const behindIn = async (world: World, clusterIds = world.clusters.map(({ id }) => id)) =>
  (await readBehind(world.store, { ...scopeOf(world), clusterIds })).map(
    ({ clusterId }) => clusterId,
  )

/**
 * What `store get --cluster` gives, for example `app old`, from the first candidate to the last.
 */
const candidatesFor = async (world: World, cluster: string): Promise<string[]> => {
  const find = (candidate: number) =>
    findClusterPassword(world.store, {
      secret: APP,
      clusterId: world.cluster(cluster).id,
      candidate,
    })
  const { candidates } = await find(1)
  const all = await Promise.all(Array.from({ length: candidates }, (_, index) => find(index + 1)))
  return all.map(({ user, password }) => `${user.slice(3)} ${nameOf(password)}`)
}

test('a cluster that ten rotations skip keeps its one password, until it is repaired', async () => {
  const world = new World()
  for (let rotations = 0; rotations < 10; rotations++)
    await world[rotations % 2 ? 'A' : 'B'].run(WITHOUT_B)
  expect(await behindIn(world)).toEqual(['cluster-b'])
  expect([await candidatesFor(world, 'a'), await candidatesFor(world, 'b')]).toEqual([
    ['app new10'],
    ['app old'],
  ])

  expect((await world.B.run('repair')).codes).toEqual([])
  expect([await behindIn(world), world.kept('b')]).toEqual([[], []])
})

test('a rollback without a changed cluster keeps the new password, and gives it first', async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  expect(await candidatesFor(world, 'a')).toEqual(['app new', 'app old'])
  await world.B.run('rollback --skip cluster-a')
  expect([await behindIn(world), await candidatesFor(world, 'a')]).toEqual([
    ['cluster-a'],
    ['app new', 'app old'],
  ])
})

test('a cluster that went silent during its write most likely has the old password', async () => {
  const world = new World()
  world.at('setPassword cluster-b', 'lost')
  await world.A.run('start')
  await world.A.run('resume --skip cluster-b')
  expect(await candidatesFor(world, 'b')).toEqual(['app old', 'app new'])
})

test('a password that resume --new-password replaces is kept for the cluster that has it', async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  await world.A.run('resume --new-password generate --skip cluster-a')
  expect((await candidatesFor(world, 'a'))[0]).toBe('app new')
})

test("the store's password that --current-password replaces is kept for a skipped cluster", async () => {
  const world = new World()
  for (const hsm of world.cluster('a').hsms) hsm.setByHand('typed')
  await world.A.run(`${WITHOUT_B} --current-password env:typed`)
  expect(await candidatesFor(world, 'b')).toEqual(['app typed', 'app old'])
})

test.each([
  ['a rollback that never changed it', [`${WITHOUT_B} --pause-before finalize`, 'rollback']],
  ['a repair', ['repair --skip cluster-b']],
])("a cluster isn't behind because %s skips it", async (_, commands) => {
  const world = new World()
  for (const command of commands) await world.A.run(command)
  expect(await behindIn(world)).toEqual([])
})

test("a cluster whose old password was never stored is behind, and store get says that it isn't known", async () => {
  const world = new World({ stored: null })
  await world.A.run(`${WITHOUT_B} --no-rollback`)
  expect(await behindIn(world)).toEqual(['cluster-b'])
  expect(await messageFrom(candidatesFor(world, 'b'))).toContain(
    "the store doesn't know the password",
  )
})

test("a cluster that has left the family isn't behind", async () => {
  const world = new World()
  await world.A.run(WITHOUT_B)
  expect(await behindIn(world, [world.cluster('a').id])).toEqual([])
})

test('a rotation that is rolled back still says what an earlier one left behind, on every host', async () => {
  const world = new World()
  await world.A.run(WITHOUT_B)
  await world.A.run('start --no-rollback --pause-before source')
  expect((await world.A.run('rollback')).codes).toEqual(['CLUSTERS_BEHIND'])
  expect((await world.B.status()).behind).toMatchObject([{ clusterId: 'cluster-b', user: APP }])
})

test('--due changes nothing while a cluster is behind, unless it is told to skip that cluster', async () => {
  const world = new World()
  await world.A.run(WITHOUT_B)
  await world.time.pass(EVERY_MS)
  const refused = await world.B.run('start --due')
  expect([refused.codes, refused.callsOf('login')]).toEqual([['CLUSTERS_BEHIND'], []])
  expect((await world.B.run('start --due --skip cluster-b')).outcome).toBe('completed')
})

test("if the state can't be read, every cluster is behind until it is repaired", async () => {
  const world = new World()
  await world.store.putState(APP, { versionId: 'damaged', kept: null, ending: null }, null)
  expect(await behindIn(world)).toEqual(['cluster-a', 'cluster-b'])
  await world.A.run('repair --skip cluster-b')
  expect(await behindIn(world)).toEqual(['cluster-b'])
})

test('with two users, the store keeps both passwords of a cluster that three switches skip', async () => {
  const world = new World({ users: ['app', 'other'] })
  await world.A.run('start --alternate')
  for (let switches = 0; switches < 3; switches++) await world.A.run(`${WITHOUT_B} --alternate`)
  expect([await behindIn(world), await candidatesFor(world, 'b')]).toEqual([
    ['cluster-b'],
    ['app old', 'other new'],
  ])
})

test("a switch that is canceled keeps the standby's password, and leaves no cluster behind", async () => {
  const world = new World({ users: ['app', 'other'] })
  await world.A.run('start --alternate --pause-before canary')
  await world.A.run('rollback')
  expect([await behindIn(world), world.kept('a', 'other')[0]]).toEqual([[], 'new'])
})

test('--discard-pending keeps the password of the rotation that it discards', async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  await world.B.run('repair --discard-pending --skip cluster-a')
  expect([await behindIn(world), await candidatesFor(world, 'a')]).toEqual([
    ['cluster-a'],
    ['app new', 'app old'],
  ])
})

test("--discard-pending outlasts a killed run's last command", async () => {
  const world = new World()
  world.at('setPassword cluster-b', 'kill-late')
  await world.A.run('start')
  await world.B.run('repair --discard-pending')
  await world.time.pass(EVERY_MS)
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
})

test('a password that preflight has tested is kept for a cluster that was behind with another', async () => {
  const world = new World()
  await world.A.run(WITHOUT_B)
  for (const hsm of world.cluster('b').hsms) hsm.setByHand('new')
  await world.A.run('start --pause-before canary')
  await world.A.run('resume --skip cluster-b')
  expect(await candidatesFor(world, 'b')).toEqual(['app new', 'app old'])
})

test.each([
  ['the family', '', ['CLUSTERS_BEHIND']],
  ['only the current password', ' --no-family', []],
])('a cluster that flags leave out is behind if %s names it', async (_, flag, codes) => {
  const world = new World()
  await world.A.run('start')
  expect((await world.A.run(`start --without cluster-b${flag}`)).codes).toEqual(codes)
  await world.A.run(`start --without cluster-b${flag}`)
  expect([await behindIn(world), await candidatesFor(world, 'b')]).toEqual([
    ['cluster-b'],
    ['app new'],
  ])
})

test.each([
  ['--current-password', 'start', '--current-password env:typed', ['app typed', 'app new']],
  [
    '--discard-pending',
    'start --pause-before finalize',
    '--discard-pending --no-rollback',
    ['app new', 'app old'],
  ],
])('%s keeps the password of a cluster that flags leave out', async (_, first, flags, candidates) => {
  const world = new World()
  await world.A.run(first)
  for (const hsm of world.cluster('a').hsms) hsm.setByHand('typed')
  await world.A.run(`start --without cluster-b --no-family ${flags}`)
  expect(await candidatesFor(world, 'b')).toEqual(candidates)
})

test('a pending password whose record was discarded with another user is kept, and its clusters are behind', async () => {
  const world = new World({ users: ['first', 'app'] })
  await world.A.run('start --pause-before finalize')
  const first = 'CU:first' as UserKey
  await world.store.discard(first, (await world.store.read(first)).pending?.versionId ?? '')
  const hsmHas = `app ${nameOf(world.labels('app').pending?.password as Secret)}`
  expect(await behindIn(world)).toEqual(['cluster-a', 'cluster-b'])
  expect(await candidatesFor(world, 'b')).toEqual(['app old', hsmHas])
  await world.B.run(`${WITHOUT_B} --no-rollback`)
  expect(await candidatesFor(world, 'b')).toEqual(['app old', hsmHas])
})

test('a rotation of one user keeps the password of the standby that it used to alternate with', async () => {
  const world = new World({ users: ['app', 'other'] })
  for (let switches = 0; switches < 2; switches++) await world.A.run('start --alternate')
  expect((await world.B.run('start --only CU:app')).codes).toEqual([])
  const request = {
    secret: APP,
    wanted: 'CU:other' as UserKey,
    clusterId: world.cluster('b').id,
    candidate: 1,
  }
  expect(nameOf((await findClusterPassword(world.store, request)).password)).toBe('new')
})

test('status says what is behind for another user than those of the last rotation', async () => {
  const world = new World({ users: ['app', 'other'] })
  await world.A.run(WITHOUT_B)
  await world.A.run('repair --only CU:app')
  const ref = {
    rotationId: world.rotationId as RotationId,
    users: world.userKeys,
    scope: scopeOf(world),
  }
  const ports = { journals: world.A.journals, store: world.store, isRunning: async () => false }
  expect((await readStatus(ref, ports)).summary.problems).toEqual([
    { code: 'CLUSTERS_BEHIND', clusters: ['cluster-b'], user: 'CU:other' },
  ])
})

test("a discarded switch doesn't put the user in use behind", async () => {
  const world = new World({ users: ['app', 'other'] })
  await world.A.run('start --alternate --pause-before canary')
  await world.A.run('start --alternate --discard-pending --pause-before canary')
  expect([(await world.A.run('rollback')).codes, await behindIn(world)]).toEqual([[], []])
})

test('a replaced password that lands on the source of a syncUser is kept where that spreads it', async () => {
  const world = new World({ clusters: [1, 1], utility: 'cmu' })
  world.at('setPassword hsm-a1', 'given-up')
  await world.A.run('start')
  world.at('setPassword', 'kill-before')
  await world.A.run('resume --new-password generate --skip cluster-b')
  expect(world.kept('cluster-b', 'app')).toEqual([])
  world.at('replicate hsm-b1', 'kill-after')
  await world.A.run('start --discard-pending --bake-time 5m')
  await world.time.pass(1_000)
  expect(world.passwords()).toMatchObject({ b1: 'new' })
  expect(world.kept('cluster-b', 'app')).toContain('new')
})

test("a discarded rotation's late syncUser may spread the next password, so that is kept", async () => {
  const world = new World({ clusters: [1, 1], utility: 'cmu' })
  world.at('replicate hsm-b1', 'given-up')
  await world.A.run('start')
  await world.A.run('start --discard-pending --no-rollback --pause-before canary')
  await world.time.pass(world.lateness())
  await world.A.run('resume --new-password generate --skip cluster-b')
  expect(world.passwords()).toMatchObject({ b1: 'new2' })
  expect(world.kept('cluster-b', 'app')).toContain('new2')
})

test('a rollback leaves no cluster behind for a syncUser that was never sent', async () => {
  const world = new World({ clusters: [1, 1], utility: 'cmu' })
  world.at('setPassword hsm-a1', 'given-up')
  await world.A.run('start')
  world.at('setPassword hsm-a1', () => world.at('store.state', 'no-answer'))
  expect((await world.A.run('resume --new-password generate')).callsOf('replicate')).toEqual([])
  expect((await world.A.run('rollback')).codes).toEqual([])
})
