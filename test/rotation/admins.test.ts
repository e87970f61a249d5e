import { describe, expect, test } from '@jest/globals'
import { errorOf } from '../../src/cli/advice/advise.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import { requireAdmins } from '../../src/family/inputs/admin-store.js'
import { parseSettings } from '../../src/family/settings.js'
import { passwordAt } from '../../src/rotation/admins/history.js'
import { readStoredAdmin } from '../../src/rotation/admins/stored-admins.js'
import { parseState, revealState } from '../../src/store/state.js'
import type { SecretState, Store } from '../../src/store/store.js'
import { AdminJudge, adviceOf, storedFor } from '../property/admin-judge.js'
import { parseEachValueOnce } from '../property/parse-once.js'
import { nameOf, secretOf } from '../world/passwords.js'
import { type Fault, HSM_WRITES, type Process, STORE_WRITES } from '../world/process.js'
import { type Setup, World } from '../world/world.js'

parseEachValueOnce()

const worldWith = (setup: Setup = {}) => new World({ admins: true, ...setup })

const failedLogins = (process: Process) =>
  process.callsOf('login').filter(({ result }) => result === 'login-refused')

/** The first admin has its new password on cluster-a, and on one HSM of cluster-b. */
const pausedInFirstAdmin = async () => {
  const world = worldWith({ clusters: [1, 2] })
  world.at('setPassword cluster-b admin', 'partial', { times: 3 })
  expect(adviceOf(await world.A.run('admin'))).toBe('admin')
  return world
}

/** cluster-b was cold during two rotations, and runs again. */
const startedCold = async () => {
  const world = worldWith({ clusters: [1, 1], cold: 'empty' })
  for (const machine of [world.A, world.B]) expect((await machine.run('admin')).codes).toEqual([])
  world.cluster('b').start()
  world.cluster('b').add()
  return world
}

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('%s rotates the only admin after one question', async (utility) => {
  const world = worldWith({ utility })
  world.answer = true
  const run = await world.A.run('admin')
  expect(run.codes).toEqual([])
  expect(run.callsOf('confirm')).toHaveLength(1)
  expect(world.passwords('admin2')).toEqual({ a1: 'new', a2: 'new', b1: 'new' })
  expect(world.passwords('admin')).toEqual({ a1: 'new2', a2: 'new2', b1: 'new2' })
  expect((await world.B.run('start')).codes).toEqual([])
  expect((await world.B.run('check --admin-login')).check).toMatchObject({
    state: 'ready',
    adminPassword: { ageMs: expect.any(Number) },
  })
})

test.each<[string, string, (world: World) => unknown]>([
  ['admin --dry-run', '', () => {}],
  ['admin --skip cluster-b', 'BAD_ADMINS', () => {}],
  ['admin', 'DECLINED', (world) => Object.assign(world, { answer: false })],
  ['admin', 'ADMIN_LOGIN_FAILED', (world) => Object.assign(world, { adminPassword: 'typo' })],
  [
    'admin',
    'ADMIN_HAS_KEY',
    (world) => Object.assign(world.hsm('b1').account('admin'), { mfa: true }),
  ],
])('%s stores nothing when it ends with "%s"', async (command, code, prepare) => {
  const world = worldWith()
  prepare(world)
  expect((await world.A.run(command)).codes.join()).toBe(code)
  expect(world.adminStore?.document.entries).toEqual([])
})

test.each([
  ['same-admin', { 'second-admin': 'ADMIN' }],
  ['several-admins', { admin: ['admin', 'cluster-bbbbbbbbbbb=other'] }],
  ['is-user', { user: 'CO:admin2' }],
  ['same-store', { store: 'file:./admins.age' }],
  ['one-secret', { 'admin-store': 'secretsmanager:admins' }],
])('settings are refused for the reason %s', (reason, text) => {
  const usual = { admin: 'admin', 'second-admin': 'admin2', 'admin-store': 'file:admins.age' }
  expect(() => requireAdmins(parseSettings({ ...usual, ...text }))).toThrow(reason)
})

test.each<[string, () => Promise<World> | World]>([
  ['admin', () => worldWith({ clusters: [2] })],
  ['repair', startedCold],
])('another host finishes %s after a fault at any write', async (command, prepare) => {
  const { calls } = await (await prepare()).A.run(command)
  for (const [index, { name, user }] of calls.entries()) {
    if (user === 'app' || ![...HSM_WRITES, ...STORE_WRITES].includes(name)) continue
    for (const fault of ['kill-after', 'kill-late', 'partial'] satisfies Fault[]) {
      const world = await prepare()
      const judge = new AdminJudge(world)
      world.at('', fault, { nth: index + 1 })
      await world.A.run(command)
      const { codes } = await world.B.run(command)
      await judge.recover()
      expect([index, fault, ...codes, ...judge.violations]).toEqual([index, fault])
    }
  }
})

test('while the first admin is in doubt, a rotation uses the second, and a check says so', async () => {
  const world = await pausedInFirstAdmin()
  const run = await world.A.run('start')
  expect(run.codes).toEqual([])
  expect(run.callsOf('login admin')).toEqual([])
  expect((await world.B.run('check')).check?.findings).toMatchObject([
    { problem: { code: 'ADMINS_UNFINISHED' } },
  ])
})

test('a job that gets its lock after the admins were rotated uses the new password', async () => {
  const world = worldWith()
  await world.A.run('admin')
  world.at('lock.acquire', 'sleep')
  const job = await world.B.run('start')
  await world.A.run('admin')
  expect((await job.wake().stopped()).codes).toEqual([])
})

test('a Region that was lost during the rotation is repaired through the second admin', async () => {
  const world = await pausedInFirstAdmin()
  world.cluster('b').loseRegion()
  expect((await world.B.run('end-admin --skip eu-west-1')).outcome).toBe('completed')
  world.cluster('b').recover()
  expect(failedLogins(await world.B.run('repair'))).toEqual([])
  expect(world.passwords('admin')).toEqual({ a1: 'new2', b1: 'new2', b2: 'new2' })
  // This host remembers a refused login from before the other one's repair.
  expect((await world.A.run('start')).codes).toEqual([])
})

test('a cold cluster gets the second admin, the first and the users after one question', async () => {
  const world = await startedCold()
  expect((await world.A.run('check')).check?.findings).toMatchObject([
    { problem: { code: 'ADMINS_BEHIND' } },
  ])
  world.answer = true
  const run = await world.A.run('repair')
  expect(run.callsOf('confirm')).toHaveLength(1)
  expect(run.callsOf('setPassword cluster-b').map(({ user }) => user)).toEqual([
    'admin2',
    'admin',
    'app',
  ])
  expect(failedLogins(run)).toEqual([])
})

test('a restored cluster costs one failed login, and is repaired with the password of its day', async () => {
  const world = worldWith()
  world.cluster('b').isInFamily = false
  await world.A.run('admin')
  world.cluster('b').isInFamily = true
  expect((await world.A.run('start')).codes).toEqual(['ADMINS_BEHIND'])
  for (const _ of [1, 2])
    expect((await world.A.run('repair')).codes).toEqual(['ADMIN_PASSWORD_NEEDED'])
  world.at('setPassword admin', 'kill-before')
  await world.A.run('repair --admin-password cluster-b=env:admin --retry')
  expect((await world.B.run('repair')).codes).toEqual([])
  expect(world.passwords('admin')).toMatchObject({ b1: 'new2' })
  expect(world.processes.flatMap(failedLogins)).toHaveLength(1)
})

test("a record that doesn't fit the family is replaced as its advice says", async () => {
  const world = await pausedInFirstAdmin()
  world.cluster('b').isInFamily = false
  const advised = adviceOf(await world.B.run('admin')) ?? ''
  expect((await world.B.run(advised)).outcome).toBe('completed')
  expect(storedFor(world, 'admin', 'cluster-b')).toEqual(['new3', 'admin', 'new2'])
})

test('the store gives the password that the admin had at any time', async () => {
  const world = worldWith({ clusters: [1] })
  const times: Date[] = []
  for (const _ of [1, 2, 3]) {
    times.push(world.time.now())
    await world.A.run('admin')
  }
  const admin = await readStoredAdmin(world.adminStore as Store, 'CO:admin' as UserKey)
  const written = admin.state as SecretState
  const state = parseState(written.versionId, JSON.parse(JSON.stringify(revealState(written))))
  const found = [...times, undefined].map((at) =>
    nameOf(passwordAt({ ...admin, state }, at).password),
  )
  expect(found).toEqual(['admin', 'new2', 'new4', 'new6'])
})

test.each([
  'repair',
  'repair --skip cluster-b',
])("%s cancels an admin's repair whose cluster is cold again", async (command) => {
  const world = await startedCold()
  world.at('setPassword admin', 'kill-after')
  await world.A.run('repair')
  world.cluster('b').empty()
  expect((await world.B.run(command)).outcome).toBe('completed')
  expect((await world.B.run('admin')).codes).toEqual([])
})

describe('with a lost Region', () => {
  const FAILOVER = 'failover --lost us-east-1'
  const recordOf = ({ adminStore }: World) =>
    adminStore?.labels('CO:admin' as UserKey).pending?.record ?? {}

  test("a failover repairs the users before it waits for an admin's late command", async () => {
    const world = worldWith({ utility: 'cmu' })
    world.at('setPassword admin', 'kill-late')
    await world.A.run('admin')
    world.hsm('b1').setByHand('other')
    world.cluster('a').loseRegion()

    const run = world.B.launch(FAILOVER)
    await world.time.pass(10_000)

    expect(run.earlyCheck?.regions.map(({ state }) => state)).toEqual(['lost', 'ready'])
    expect((await run.stopped()).outcome).toBe('completed')
  })

  test("a record that has missed its last writes doesn't cost a failed login", async () => {
    const world = await pausedInFirstAdmin()
    Object.assign(recordOf(world), { written: [] })

    for (const command of [FAILOVER, 'failback']) {
      const run = await world.B.run(command)
      expect([run.outcome, failedLogins(run).length]).toEqual(['completed', 0])
    }
  })

  test('a damaged record stops no recovery, and the check advises the failback first', async () => {
    const world = await pausedInFirstAdmin()
    Object.assign(recordOf(world), { direction: 'up' })

    const finding = (await world.B.run(FAILOVER)).recovery?.check?.findings.find(
      (one) => one.code === 'PROBLEM',
    )

    const line = { command: 'check', family: 'payments', flags: [], flagsOf: () => ({}) }
    expect(
      finding && errorOf(finding.problem, line).next.flatMap(({ command }) => command ?? []),
    ).toEqual(['lockstep dr failback payments', 'lockstep rotate admin payments --discard-pending'])
    for (const command of ['failback', 'admin --discard-pending'])
      expect((await world.B.run(command)).outcome).toBe('completed')
  })
})

describe('after others have interfered', () => {
  const change = (world: World, admin: string, changes: object) =>
    Object.assign(world.hsm('b1').account(admin), changes)
  const claim = (world: World, admin: string) =>
    world.adminStore?.claim(`CO:${admin}` as UserKey, {
      versionId: world.uuid(),
      password: secretOf('other'),
      rotationId: null,
      clusters: [],
      createdAt: world.time.now().toISOString(),
    })

  test.each<[string, string, (world: World) => unknown]>([
    ['is locked', '', (world) => change(world, 'admin', { failures: 99 })],
    ['is deleted', '', (world) => world.hsm('b1').accounts.delete('admin')],
    [
      'has an unknown password',
      ' --retry',
      (world) => change(world, 'admin', { password: 'other' }),
    ],
    [
      'has a claim that one cluster accepts',
      '',
      (world) => [claim(world, 'admin'), change(world, 'admin', { password: 'other' })],
    ],
    [
      'has a claim, like the second',
      ' --admin-password cluster-a=env:new2 --admin-password cluster-b=env:new2',
      (world) => [claim(world, 'admin'), claim(world, 'admin2')],
    ],
  ])('a repair helps a first admin that %s', async (_, flags, interfere) => {
    const world = worldWith()
    await world.A.run('admin')
    interfere(world)

    expect((await world.B.run(`repair${flags}`)).codes).toEqual([])

    expect(world.passwords('admin')).toEqual({ a1: 'new2', a2: 'new2', b1: 'new2' })
    expect((await world.B.run('check --admin-login')).check?.findings).toEqual([])
  })

  test('a rotation whose first admin is locked advises that repair', async () => {
    const world = worldWith()
    await world.A.run('admin')
    change(world, 'admin', { failures: 99 })

    expect(adviceOf(await world.B.run('admin'))).toBe('repair --retry')
  })

  test('a rotation that stopped between the admins begins with the second again', async () => {
    const world = worldWith()
    await world.A.run('admin')
    world.at('store.put admin', 'kill-before')
    await world.A.run('admin')
    change(world, 'admin2', { failures: 99 })

    expect((await world.B.run('admin')).codes).toEqual([])
  })
})
