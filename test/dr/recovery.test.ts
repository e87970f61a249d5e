import { describe, expect, test } from '@jest/globals'
import { exitCodeOfRecovery, recoveryDocument } from '../../src/cli/dr/document.js'
import { LockstepError } from '../../src/common/errors.js'
import type { RegionName } from '../../src/common/ids.js'
import { noteLost } from '../../src/dr/make-primary.js'
import { failover } from '../../src/family/recovery/failover.js'
import { lineOf } from '../helpers/command-line.js'
import { isWrite } from '../property/calls.js'
import { adviceOfRecovery, runnable } from '../property/operator.js'
import { FAMILY, familyOf } from '../world/command.js'
import { secretOf } from '../world/passwords.js'
import { portsOf } from '../world/ports.js'
import { Process, STORE_WRITES } from '../world/process.js'
import { contextOf } from '../world/services.js'
import { type Setup, World } from '../world/world.js'

const FAILOVER = 'failover --lost us-east-1'
const PAUSED = 'start --pause-before finalize'

/** A world that loses the source's Region after these commands. */
const lostAfter = async (commands: readonly string[], setup: Setup = {}) => {
  const world = new World({ clusters: [1, 1], ...setup })
  for (const command of commands) await world.A.run(command)
  world.cluster('a').loseRegion()
  return world
}

/** No failover writes this note. */
const withAllLost = async (world = new World()) => {
  const regions = world.clusters.map(({ region }) => region)
  await noteLost(
    world.store,
    world.secretOf('app'),
    regions,
    portsOf(new Process(world, world.A, '')),
  )
  return world
}

const statesOf = ({ recovery }: Process) => recovery?.check?.regions.map(({ state }) => state)

const changesOf = ({ calls }: Process) =>
  calls
    .filter((call) => isWrite(call) || STORE_WRITES.includes(call.name) || call.regions)
    .map(({ name }) => name)

const damageRecord = (world: World) => Object.assign(world.storedRecord ?? {}, { direction: 'up' })

describe('failover', () => {
  test('it asks once for its takeover, rollback and repair', async () => {
    const world = new World()
    world.at('setPassword cluster-b', 'kill-after')
    await world.A.run('start')
    world.answer = true
    const run = await world.B.run(FAILOVER)
    expect(run.recovery?.runs.map(({ outcome }) => outcome)).toEqual(['rolled-back', 'completed'])
    expect(run.callsOf('confirm').map(({ detail }) => detail)).toEqual(['recovery'])
  })

  test.each([
    [`${FAILOVER} --dry-run`, true, 'planned'],
    [FAILOVER, false, 'refused'],
    [FAILOVER, null, 'refused'],
  ])('"%s" with the answer %s changes nothing', async (command, answer, outcome) => {
    const world = await lostAfter([PAUSED])
    world.answer = answer
    const run = await world.B.run(command)
    expect(run.outcome).toBe(outcome)
    expect(changesOf(run)).toEqual([])
    expect(run.callsOf('login')).toHaveLength(0)
  })

  test('it stops if another host has failed over during its question', async () => {
    const world = new World({ clusters: [1, 1, 1] })
    world.answer = true
    world.at('confirm', 'sleep')
    const waiting = await world.A.run(FAILOVER)
    await world.B.run('failover --lost eu-west-1')
    expect((await waiting.wake().stopped()).codes).toEqual(['RECOVERY_OUTDATED'])
    expect(world.lost).toEqual(['eu-west-1'])
  })

  test('it names all obstacles at once', async () => {
    const world = await lostAfter([PAUSED])
    damageRecord(world)
    const run = new Process(world, world.B, FAILOVER)
    const context = contextOf(run, familyOf(world))
    const noPassword = { code: 'STORE_UNREADABLE', reason: 'command', detail: 'no answer' } as const
    context.services.secrets.resolve = () => Promise.reject(new LockstepError(noPassword))
    run.run(failover(context, { lost: ['us-east-1' as RegionName] }))
    expect((await run.stopped()).refusal?.problem).toMatchObject({
      code: 'RECOVERY_BLOCKED',
      problems: [noPassword, { code: 'RECORD_DAMAGED' }],
    })
  })

  test.each([
    ['an open rotation is rolled back', 'login cluster-b new', 'old', 'old'],
    ['a rotation that is finishing is finished', 'store.promote', 'old', 'new'],
    ["a rotation that can't be rolled back is finished", 'login cluster-b new', null, 'new'],
  ])('%s', async (_, killedAt, stored, password) => {
    const world = new World({ clusters: [1, 1], stored })
    world.at(killedAt, 'kill-before')
    await world.A.run('start --no-rollback')
    world.cluster('a').loseRegion()
    expect(statesOf(await world.B.run(FAILOVER))).toEqual(['lost', 'ready'])
    expect(world.stored().current).toBe(password)
    expect(world.passwords()).toEqual({ a1: 'new', b1: password })
    expect(world.clusters.map(({ isStopped }) => isStopped)).toEqual([true, false])
  })

  test('it says which Regions are ready before it waits for late commands', async () => {
    const world = new World()
    world.at('setPassword cluster-b', 'kill-late')
    await world.A.run('start')
    const run = world.B.launch(FAILOVER)
    await world.time.pass(10_000)
    expect(run.earlyCheck?.regions.map(({ state }) => state)).toEqual(['lost', 'ready'])
    expect(run.state).toBe('running')
    expect(statesOf(await run.stopped())).toEqual(['lost', 'ready'])
  })

  test("a locked admin doesn't keep it from rolling back", async () => {
    const world = await lostAfter(['admin', PAUSED], { admins: true })
    world.hsm('b1').account('admin').failures = 99
    expect(statesOf(await world.B.run(FAILOVER))).toEqual(['lost', 'ready'])
    expect(world.hsm('b1').account('admin').failures).toBe(0)
  })

  test('trouble in a third Region is no stop', async () => {
    const world = await lostAfter([PAUSED], { clusters: [1, 1, 1] })
    world.hsm('c1').network = 'unreachable'
    expect(statesOf(await world.B.run(FAILOVER))?.[1]).toBe('ready')
    expect(world.passwords()).toEqual({ a1: 'new', b1: 'old', c1: 'new' })
    expect(world.lost).toEqual(['us-east-1'])
  })

  test('if only a cold cluster is left, it exits with 6, and repairs that once it runs', async () => {
    const world = await lostAfter(['start', PAUSED], { cold: 'empty' })
    const { recovery } = await world.B.run(FAILOVER)
    expect(recovery && exitCodeOfRecovery(recovery)).toBe(6)
    world.cluster('b').start()
    expect(statesOf(await world.A.run(FAILOVER))).toEqual(['lost', 'ready'])
  })

  test.each([
    ['', { code: 'FLAG_MISSING' }],
    [' --lost sa-east-1', { code: 'BAD_LOST_REGION', reason: 'unknown' }],
    [' --lost eu-west-1', { code: 'BAD_LOST_REGION', reason: 'all' }],
  ])('"failover%s" is refused after the loss of the other Region', async (flags, problem) => {
    const world = await lostAfter([FAILOVER])
    expect((await world.B.run(`failover${flags}`)).refusal?.problem).toMatchObject(problem)
  })

  test('it cancels a repair that has only lost clusters', async () => {
    const world = new World()
    world.at('setPassword', 'kill-after')
    await world.A.run('repair --skip eu-west-1')
    expect(statesOf(await world.B.run(FAILOVER))).toEqual(['lost', 'ready'])
  })

  test.each([true, false])('it says what became of a claim (accepted: %s)', async (isKept) => {
    const world = await lostAfter([])
    world.overwrite('other')
    if (isKept) world.hsm('b1').setByHand('other')
    expect((await world.B.run(FAILOVER)).notices).toContainEqual({ code: 'CLAIM_TESTED', isKept })
  })

  test('it advises a rotation for a claim that only some clusters accept', async () => {
    const world = await lostAfter([], { clusters: [1, 1, 1] })
    world.overwrite('other')
    world.hsm('b1').setByHand('other')
    expect(adviceOfRecovery(await world.B.run(FAILOVER))?.commands).toEqual([
      expect.stringMatching(/^start .*--no-rollback/),
      FAILOVER,
    ])
  })
})

test.each([
  FAILOVER,
  'failback',
])('"%s" gets past a damaged record without another command', async (command) => {
  const world = new World()
  for (const earlier of [FAILOVER, PAUSED]) await world.A.run(earlier)
  damageRecord(world)
  const wayOut = `${command} --discard-pending`
  expect(adviceOfRecovery(await world.B.run(command))?.commands).toContain(wayOut)
  expect(statesOf(await world.B.run(wayOut))?.[1]).toBe('ready')
})

test.each([
  'start',
  'repair',
])("%s doesn't blame --skip if a note calls every Region lost", async (command) => {
  const world = await withAllLost()
  expect((await world.A.run(command)).codes).toEqual(['REGION_LOST'])
})

test('--discard-pending also gets past damage that only a run finds', async () => {
  const world = new World({ users: ['app', 'batch'] })
  for (const earlier of [FAILOVER, PAUSED]) await world.A.run(earlier)
  Object.assign(world.storedRecord ?? {}, { finishing: true })
  await world.store.discard(world.secretOf('batch'), world.labels('batch').pending?.versionId ?? '')
  expect((await world.B.run('failback')).codes).toEqual(['RECORD_DAMAGED'])
  expect(statesOf(await world.B.run('failback --discard-pending'))).toEqual(['ready', 'ready'])
})

describe('while a Region is lost', () => {
  test.each(['start --due', 'admin'])('"%s" is refused', async (command) => {
    const world = await lostAfter([FAILOVER], { admins: true })
    expect((await world.B.run(command)).codes).toEqual(['REGION_LOST'])
  })

  test("a check that can't read the note doesn't log in as the admin", async () => {
    const world = new World()
    await world.A.run(FAILOVER)
    world.at('store.read', 'fail')
    const run = await world.B.run('check --admin-login')
    expect(run.callsOf('login').length).toBe(0)
    expect(run.check?.state).toBe('unknown')
  })

  test('a check has a result even if the note calls every Region lost', async () => {
    const world = await withAllLost()
    expect((await world.B.run('check')).check?.regions.map(({ state }) => state)).toEqual([
      'lost',
      'lost',
    ])
  })
})

describe('failback', () => {
  test('it refuses a silent Region, and repairs and starts one that answers', async () => {
    const world = await lostAfter([PAUSED, FAILOVER, 'start'])
    const refused = await world.B.run('failback')
    expect(refused.codes).toEqual(['REGION_NOT_BACK'])
    expect(changesOf(refused)).toEqual([])

    world.cluster('a').recover()
    expect(statesOf(await world.B.run('failback'))).toEqual(['ready', 'ready'])
    expect(world.cluster('a').isStopped).toBe(false)
  })

  test('it starts no application where its repair has left the cluster alone', async () => {
    const world = new World()
    for (const command of [FAILOVER, 'start']) await world.A.run(command)
    world.at('setPassword cluster-a', 'kill-before')
    await world.A.run('failback')
    // Like any other command, this one skips the lost Region.
    world.at('after-change', 'kill-before')
    await world.A.run('resume')
    const run = await world.A.run('failback')
    expect(run.callsOf('after-change').map(({ regions }) => regions)).toEqual([[], ['us-east-1']])
  })

  test("it doesn't advise a new rotation as a way to skip a cluster", async () => {
    const world = await lostAfter([], { clusters: [1, 1, 1] })
    await world.B.run(FAILOVER)
    world.cluster('a').recover()
    world.at('listUsers cluster-b', 'busy', { times: 99 })
    expect(adviceOfRecovery(await world.B.run('failback'))?.commands).toEqual(['failback'])
  })

  test('if the note calls every Region lost, the rotation that it advises can run', async () => {
    const world = await withAllLost()
    world.overwrite('other')
    world.hsm('b1').setByHand('other')
    const [rotation = ''] = adviceOfRecovery(await world.B.run('failback'))?.commands ?? []
    await world.B.run(rotation)
    expect(world.passwords()).toEqual({ a1: 'new', a2: 'new', b1: 'new' })
  })

  test.each([
    [[1, 1]],
    [[1, 1, 1]],
  ])('after a second loss in %j, the advice takes the first Region back', async (clusters) => {
    const world = await lostAfter([FAILOVER, 'start'], { clusters })
    world.cluster('a').recover()
    world.cluster('b').loseRegion()
    const run = await world.B.run('failover --lost eu-west-1')
    const called = {
      line: lineOf('dr failover', ['--lost', 'eu-west-1'], FAMILY),
      settings: familyOf(world),
    }
    const next = run.recovery ? recoveryDocument(run.recovery, called).next : []
    const [command = ''] = (adviceOfRecovery(run) ?? runnable({ code: 'REGION_LOST', next }))
      .commands
    expect(statesOf(await world.B.run(command))?.slice(0, 2)).toEqual(['ready', 'lost'])
    expect(world.passwords()).toMatchObject({ a1: 'new' })
  })

  test('if the note calls every Region lost, a repair without a usable password can be replaced', async () => {
    const world = new World()
    world.at('setPassword', 'kill-before')
    await world.A.run('repair')
    Object.assign(world.labels().current ?? {}, { password: secretOf('old\r') })
    await withAllLost(world)
    const [rotation = ''] = adviceOfRecovery(await world.B.run('failback'))?.commands ?? []
    expect((await world.B.run(rotation)).outcome).toBe('completed')
  })

  test('it undoes a claim although no other cluster runs', async () => {
    const world = new World({ cold: 'empty' })
    await world.A.run(FAILOVER)
    world.overwrite('other')
    expect(statesOf(await world.B.run('failback'))).toEqual(['ready', 'cold'])
  })
})
