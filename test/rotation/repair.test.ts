import { describe, expect, test } from '@jest/globals'
import type { Process } from '../world/process.js'
import { type Setup, World } from '../world/world.js'

const ALL_OLD = { a1: 'old', a2: 'old', b1: 'old' }

const hooksOf = ({ calls }: Process) =>
  calls.map(({ name }) => name).filter((name) => name.endsWith('-change'))

const stoppedIn = (world: World) => world.clusters.filter((c) => c.isStopped).map(({ id }) => id)

const failedLogins = (world: World) =>
  world.processes.flatMap(({ calls }) => calls).filter(({ result }) => result === 'login-refused')

/** The HSM of `cluster-b` has another password. */
const drifted = (setup: Setup = {}): World => {
  const world = new World(setup)
  world.hsm('b1').setByHand('other')
  return world
}

describe.each(['cloudhsm-cli', 'cmu'] as const)('with %s', (utility) => {
  test.each<[string, (world: World) => unknown]>([
    ['another password', (world) => world.hsm('a2').setByHand('other')],
    ['no such user', (world) => world.hsm('a2').accounts.delete('app')],
    ['a locked user', (world) => Object.assign(world.hsm('a2').account(), { failures: 5 })],
  ])('a repair fixes one HSM that has %s, and stops only its cluster', async (_, damage) => {
    const world = new World({ utility })
    damage(world)
    world.hsm('b1').logins.set('application', 'app')
    const { codes, summary } = await world.A.run('repair')
    expect(codes).toEqual([])
    expect(summary.downtime).toEqual(['cluster-a'])
    expect(world.passwords()).toEqual(ALL_OLD)
    expect(world.hsm('a2').account().failures).toBe(0)
    expect(stoppedIn(world)).toEqual([])
  })

  test('a repair of a sound family writes everywhere, runs no hook, and adds three versions', async () => {
    const world = new World({ utility, clusters: [1, 1, 1] })
    const { current } = world.labels()
    const repair = await world.A.run('repair')
    expect(repair.codes).toEqual([])
    expect(repair.callsOf('setPassword')).toHaveLength(3)
    expect(hooksOf(repair)).toEqual([])
    expect([...repair.callsOf('store.put'), ...repair.callsOf('store.state')]).toHaveLength(3)
    expect(world.labels()).toMatchObject({ current, pending: null, previous: null })
  })

  test('a repair leaves a cluster alone while an HSM joins it, even if that one is skipped', async () => {
    const world = drifted({ utility })
    world.hsm('a1').setByHand('other')
    world.cluster('a').add().state = 'CREATE_IN_PROGRESS'
    const { outcome, summary } = await world.A.run('repair --skip hsm-a3')
    expect(outcome).toBe('completed')
    expect(summary.skipped.at(-1)?.because).toEqual({ reason: 'joining', hsmIds: ['hsm-a3'] })
    expect(world.passwords()).toMatchObject({ a1: 'other', b1: 'old' })
  })
})

test('with CMU, a user that the source lacks is replicated, so that it keeps its ID', async () => {
  const world = new World({ utility: 'cmu', users: ['app', 'batch'] })
  const { id } = world.hsm('a1').account()
  world.hsm('a1').accounts.delete('app')
  await world.A.run('repair')
  expect(world.hsm('a1').account()).toMatchObject({ id, password: 'old' })
})

test('a repair has approvers sign a write although a login succeeds', async () => {
  const world = new World({ quorum: 2 })
  expect((await world.A.run('repair')).callsOf('setPassword')).toHaveLength(2)
})

test('if an application blocks the write, a repair says only that the cluster accepted a login', async () => {
  const world = drifted()
  world.hsm('a1').logins.set('application', 'app')
  const { summary } = await world.A.run('repair')
  expect(summary.hsmUsers.map(({ clusterOnly }) => clusterOnly)).toEqual([true, false])
})

test('a cluster that stays blocked keeps no other from its repair, and costs one failed login', async () => {
  const world = drifted()
  world.hsm('a1').setByHand('other')
  world.hsm('a1').logins.set('application', 'app')
  expect((await world.A.run('repair')).codes).toEqual(['USER_LOGGED_IN'])
  expect(world.passwords().b1).toBe('old')

  await world.A.run('resume')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
  expect(stoppedIn(world)).toEqual([])
  await world.A.run('repair --dry-run')
  expect(failedLogins(world).map(({ target }) => target?.id)).toEqual(['cluster-a', 'cluster-b'])
})

test('a repair stops the applications of a cluster that refuses the password only after its checks', async () => {
  const world = new World()
  world.hsm('b1').logins.set('application', 'app')
  world.at('store.put', () => world.hsm('b1').setByHand('other'))
  world.at('before-change', () => world.hsm('b1').logins.delete('application'))
  const { codes, summary } = await world.A.run('repair')
  expect(codes).toEqual([])
  expect(summary.downtime).toEqual(['cluster-b'])
})

test('a repair runs the hooks for a cluster that is behind, without a failed login', async () => {
  const world = new World()
  await world.A.run('start --skip cluster-b')
  const repair = await world.B.run('repair')
  expect(repair.summary.downtime).toEqual(['cluster-b'])
  expect(hooksOf(repair)).toEqual(['before-change', 'after-change'])
  expect(failedLogins(world)).toEqual([])
})

test.each([
  'resume',
  'resume --skip cluster-b',
  'rollback',
])('%s on another host starts the applications that a killed repair has stopped', async (command) => {
  const world = drifted()
  world.at('setPassword cluster-b', 'kill-after')
  await world.A.run('repair')
  expect(stoppedIn(world)).toEqual(['cluster-b'])
  await world.B.run(command)
  expect(stoppedIn(world)).toEqual([])
})

test('a resumed repair leaves a cluster alone that an HSM has begun to join', async () => {
  const world = drifted()
  world.at('setPassword cluster-b', 'kill-before')
  await world.A.run('repair')
  world.cluster('b').add().state = 'CREATE_IN_PROGRESS'
  expect((await world.B.run('resume')).codes).toEqual(['HSMS_SKIPPED'])
  expect(world.passwords().b1).toBe('other')
})

test.each<[string, (world: World) => unknown]>([
  ['unreachable', (world) => world.cluster('a').loseRegion()],
  ['unreachable', (world) => Object.assign(world.hsm('a2'), { network: 'unreachable' })],
  ['not-active', (world) => Object.assign(world.hsm('a2'), { state: 'DEGRADED' })],
  ['shared-address', (world) => Object.assign(world.hsm('a2'), { hasSharedAddress: true })],
  ['no-hsms', (world) => world.cluster('a').all.splice(0)],
])('a repair skips a cluster that is %s, and repairs the others (%#)', async (reason, damage) => {
  const world = drifted()
  damage(world)
  const { codes, summary } = await world.A.run('repair')
  expect(codes).toEqual(['HSMS_SKIPPED'])
  expect(summary.skipped).toMatchObject([{ clusterId: 'cluster-a', because: { reason } }])
  expect(summary.behind).toEqual([])
  expect(world.passwords().b1).toBe('old')
})

test('a repair is refused if no cluster is running', async () => {
  const world = new World({ clusters: [1] })
  world.cluster('a').add().state = 'CREATE_IN_PROGRESS'
  const { outcome, codes } = await world.A.run('repair')
  expect([outcome, codes[0]]).toEqual(['refused', 'HSM_NOT_ACTIVE'])
})

test('an empty store gets a typed password that one cluster accepts, with no age', async () => {
  const world = drifted({ stored: null })
  expect((await world.A.run('repair --current-password env:old')).codes).toEqual([])
  expect(world.passwords()).toEqual(ALL_OLD)
  expect(world.stored().current).toBe('old')
  expect((await world.A.run('start --due')).outcome).toBe('completed')
})

test('a typed password that no cluster accepts is neither stored nor set, nor tried twice', async () => {
  const world = new World({ stored: null })
  await world.A.run('repair --current-password env:typo')
  const { codes } = await world.A.run('repair --current-password env:typo')
  expect(codes).toEqual(['PASSWORD_NOT_ACCEPTED'])
  expect(world.passwords()).toEqual(ALL_OLD)
  expect(world.stored().current).toBeNull()
  expect(failedLogins(world)).toHaveLength(2)
})

test.each([
  ['completes', 'resume --skip cluster-b', ['cluster-b']],
  ['is rolled back', 'rollback --skip cluster-b', []],
])('if a rotation %s without a cluster, its applications start only with the right password', async (_, command, stopped) => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  await world.B.run(command)
  expect(stoppedIn(world)).toEqual(stopped)
  await world.B.run('repair')
  expect(stoppedIn(world)).toEqual([])
})
