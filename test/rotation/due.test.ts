import { expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { ClusterId, RotationId } from '../../src/common/ids.js'
import { Secret } from '../../src/common/secret.js'
import { readDue } from '../../src/rotation/due.js'
import type { Version } from '../../src/store/store.js'
import { EVERY_MS } from '../world/command.js'
import type { Machine } from '../world/machine.js'
import { secretOf } from '../world/passwords.js'
import type { Replicas } from '../world/replicas.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { type Setup, World } from '../world/world.js'

const HOUR_MS = 3_600_000
const ROTATED = { pending: null, current: 'new', previous: 'old' }

const dueWorld = async (setup: Setup = {}) => {
  const world = new World(setup)
  await world.time.pass(EVERY_MS)
  return world
}

const isDue = async ({ store, userKeys: users, clusters, time }: World) =>
  (
    await readDue(
      store,
      { users, clusterIds: clusters.map(({ id }) => id), everyMs: EVERY_MS },
      time.now(),
    )
  ).isDue

const repeat = async (times: number, run: () => Promise<{ codes: string[] }>) => {
  const codes: (string | undefined)[] = []
  while (codes.length < times) codes.push((await run()).codes[0])
  return codes
}

test.each<[string, boolean, number, Partial<Version>]>([
  ["a person's version of this morning", false, -3, {}],
  ['a version that is a moment short of "every"', true, -23.99, {}],
  ['a version from a clock that is a little ahead', false, 1, {}],
  ['a version from next year', true, 9000, {}],
  ['a version without a password', true, 0, { password: null }],
  [
    'a version for other clusters',
    true,
    0,
    { rotationId: 'r-1' as RotationId, clusters: ['cluster-z' as ClusterId] },
  ],
])('if one of two users has %s, due is %s', async (_, expected, hours, fields) => {
  const world = new World({ users: ['app', 'batch'] })
  const before = world.labels('batch').current as Version
  const createdAt = new Date(world.time.ms + hours * HOUR_MS).toISOString()
  const version = {
    ...before,
    versionId: world.uuid(),
    password: secretOf('other'),
    createdAt,
    ...fields,
  }
  await world.store.put('CU:batch' as UserKey, 'current', version, before.versionId)
  expect(await isDue(world)).toBe(expected)
})

test("neither a typed old password nor a repair resets a password's age", async () => {
  const first = new World({ stored: null })
  await first.A.run('start --current-password env:old --pause-before canary')
  await first.A.run('rollback')
  const caughtUp = await dueWorld()
  expect((await caughtUp.A.run('repair')).outcome).toBe('completed')
  expect([first.stored().current, await isDue(first), await isDue(caughtUp)]).toEqual([
    'old',
    true,
    true,
  ])
})

test('a --due start that gets the lock after another has rotated logs in nowhere, also after a skip', async () => {
  const world = await dueWorld()
  await world.A.run('start --due --skip cluster-b')
  const late = await world.B.run('start --due --skip cluster-b')
  expect([late.outcome, late.callsOf('login'), world.stored()]).toEqual(['not-due', [], ROTATED])
})

test('--due refuses a new password that is the current one, which would stay due', async () => {
  const { summary } = await (await dueWorld()).A.run('start --due --new-password env:old')
  expect(summary.problems).toMatchObject([{ code: 'SAME_PASSWORD', isDue: true }])
})

test.each([
  ['before', 0],
  ['during', 1],
])('a wrong admin password %s a rotation costs ten --due runs one failed login', async (_, earlierRuns) => {
  const world = await dueWorld({ clusters: [1, 1, 1] })
  world.at('before-change', 'fail')
  await repeat(earlierRuns, () => world.A.run('start --due'))
  world.clearFaults()
  world.adminPassword = 'wrong'
  expect(new Set(await repeat(10, () => world.A.run('start --due')))).toEqual(
    new Set(['ADMIN_LOGIN_FAILED']),
  )
  expect(world.hsms.map((hsm) => hsm.account('admin').failures).sort()).toEqual([0, 0, 1])
})

test.each<[string, string, (world: World) => void, string]>([
  ['--pause-before', ' --pause-before canary', () => {}, 'PAUSE_REQUESTED'],
  ['Ctrl-C', '', (world) => world.at('setPassword cluster-a', 'ctrl-c'), 'INTERRUPTED'],
  [
    'a kill on another host',
    '',
    (world) => world.at('setPassword cluster-a', 'kill-after'),
    'OWNER_MAY_BE_RUNNING',
  ],
])('after %s, --due with --yes touches neither an HSM nor the store', async (_, flags, arrange, code) => {
  const world = await dueWorld()
  arrange(world)
  await world.B.run(`start${flags}`)
  const { storeVersion } = world
  const run = await world.A.run('start --due')
  expect([run.outcome, run.codes, run.callsOf('open'), world.storeVersion]).toEqual([
    'paused',
    [code],
    [],
    storeVersion,
  ])
})

test.each<[string, (world: World) => void]>([
  [
    'SIGTERM',
    (world) => world.at('setPassword', () => world.processes[0]?.interrupt.abort('SIGTERM')),
  ],
  ['a silent HSM', (world) => world.at('setPassword cluster-b', 'lost')],
  ['a failed --after-change', (world) => world.at('after-change', 'fail')],
])('after %s, --due finishes the rotation with its pending password', async (_, arrange) => {
  const world = await dueWorld()
  arrange(world)
  expect((await world.B.run('start --due')).codes).toHaveLength(1)
  const run = await world.A.run('start --due')
  expect([run.codes, run.callsOf('after-change').length, world.stored()]).toEqual([[], 1, ROTATED])
})

test('--due finishes a rollback as a rollback', async () => {
  const world = await dueWorld()
  await world.A.run('start --pause-before finalize')
  world.at('setPassword', 'kill-after')
  await world.A.run('rollback')
  expect((await world.A.run('start --due')).outcome).toBe('rolled-back')
})

test('after a rollback, --due starts nothing on any host until a person has rotated', async () => {
  const world = await dueWorld()
  await world.A.run('start --due --pause-before canary')
  await world.A.run('rollback')
  const held = await world.B.run('start --due')
  expect([held.refusal?.code, held.callsOf('open')]).toEqual(['LAST_ROLLED_BACK', []])

  expect((await world.A.run('repair')).outcome).toBe('completed')
  expect((await world.B.run('start --due')).refusal?.code).toBe('LAST_ROLLED_BACK')

  await world.A.run('start')
  await world.time.pass(EVERY_MS)
  expect((await world.B.run('start --due')).outcome).toBe('completed')
})

test("a rollback is nothing wrong for --due while the password isn't due", async () => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  await world.A.run('rollback')
  expect((await world.B.run('start --due')).notDue).toMatchObject({ problem: null })
})

test("--due reports a stored password that no HSM can have, also while it isn't due", async () => {
  const world = new World()
  const before = world.labels().current as Version
  const version = { ...before, versionId: world.uuid(), password: new Secret('short') }
  await world.store.put('CU:app' as UserKey, 'current', version, before.versionId)
  expect((await world.A.run('start --due')).codes).toEqual(['STORED_PASSWORD_INVALID'])
})

test('a stuck replica that still serves the right password keeps --due from starting', async () => {
  const world = await dueWorld({ replicas: true })
  const replicas = world.replicas as Replicas
  const readCopy = replicas.readCopy.bind(replicas)
  replicas.readCopy = (...question) => {
    const copy = readCopy(...question)
    return copy.kind === 'replica' ? { ...copy, replication: 'in-progress' } : copy
  }
  expect((await world.A.run('start --due')).codes).toEqual(['REPLICA_NOT_IN_SYNC'])
})

test("a canceled repair doesn't stop --due", async () => {
  const world = await dueWorld()
  world.at('setPassword cluster-a', 'ctrl-c')
  await world.A.run('repair')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
  expect((await world.B.run('start --due')).outcome).toBe('completed')
})

test("a job that retries every 10 minutes all day stays within a secret's versions, and then finishes", async () => {
  const world = await dueWorld({ clusters: [1] })
  world.hsm('a1').logins.set('application', 'app')
  const retry = () => world.time.pass(600_000).then(() => world.A.run('start --due'))
  expect(new Set(await repeat(144, retry))).toEqual(new Set(['USER_LOGGED_IN']))
  expect(world.storeVersion).toBeLessThan(144)
  world.hsm('a1').logins.clear()
  await repeat(6, retry)
  expect(world.stored()).toEqual(ROTATED)
})

/** Repeats `--due` until the rotation has ended, and ends each run after two seconds. */
const stopEachRun = async (
  world: World,
  signal: string,
  flags: string,
  prepare: (machine: Machine) => void,
) => {
  while (world.record !== null || (await isDue(world))) {
    if (world.processes.length === 300) throw new Error("it doesn't converge")
    prepare(world.A)
    const run = world.A.launch(`start --due${flags}`)
    await world.time.pass(2_000)
    if (signal === 'SIGTERM') run.interrupt.abort(signal)
    else if (run.state === 'running') run.kill()
    await run.stopped()
    // No scheduler is exact.
    await world.time.pass((run.pid % 7) * 100)
  }
}

test.each<[string, string, string, (machine: Machine) => void]>([
  ['SIGKILL', 'on one host', '', () => {}],
  ['SIGTERM', 'on one host', '', () => {}],
  ['SIGKILL', 'without journals', ' --lock table', (machine) => machine.loseJournals()],
])('stopped by %s after two seconds %s, --due converges in a few runs', async (signal, _, flags, prepare) => {
  // At each speed a run is stopped at other calls. None has time for all five clusters, one after
  // the other.
  for (const latency of [125, 140, 155]) {
    const world = await dueWorld({ clusters: [1, 1, 1, 1, 1] })
    world.latency = () => latency
    await stopEachRun(world, signal, flags, prepare)
    expect(world.processes.length).toBeGreaterThan(1)
    expect(world.processes.length).toBeLessThan(5)
    // A later run has only the record to remove.
    await world.time.pass(RESPONSE_TIMEOUT_MS + 5_000)
    await world.A.run(`start --due${flags}`)
    expect([world.stored(), new Set(Object.values(world.passwords()))]).toEqual([
      ROTATED,
      new Set(['new']),
    ])
  }
})

test('a job that is killed again and again while it waits to confirm adds no versions', async () => {
  const world = await dueWorld({ utility: 'cmu' })
  world.at('setPassword', 'kill-late')
  await world.A.run('start --due')
  await stopEachRun(world, 'SIGKILL', '', () => {})
  const writers = world.processes.filter((run) => run.callsOf('store.put').length > 0)
  expect(world.processes.length).toBeGreaterThan(10)
  expect(writers.length).toBeLessThan(5)
  expect(world.stored()).toEqual(ROTATED)
})

test.each([
  1, 2,
])('a --due takeover that is killed at its write %i to the store still keeps the record for a late command', async (nth) => {
  const world = await dueWorld()
  world.at('setPassword cluster-b', 'kill-late')
  const [late] = (await world.A.run('start')).callsOf('setPassword cluster-b')
  world.at('store.put', 'kill-after', { nth })
  await world.B.run('start --due --lock table')
  const [removal] = (await world.B.run('start --due --lock table')).callsOf('store.discard')
  expect(Number(removal?.at) - Number(late?.at)).toBeGreaterThan(RESPONSE_TIMEOUT_MS)
})
