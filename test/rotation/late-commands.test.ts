import { expect, test } from '@jest/globals'
import { renderRotation } from '../../src/cli/views/rotation.js'
import { lineOf } from '../helpers/command-line.js'
import { EVERY_MS, FAMILY, familyOf } from '../world/command.js'
import type { Process } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { type Setup, World } from '../world/world.js'

// The model shows that these rules are enough. These tests show that no one waits longer.

const ALL_NEW = { a1: 'new', a2: 'new', b1: 'new' }
const ALL_OLD = { a1: 'old', a2: 'old', b1: 'old' }
const A_MOMENT_MS = 5_000

/** Machine A dies in its write to the second cluster, which lands just before the timeout. */
const killedInWrite = async (setup: Setup = {}) => {
  const world = new World(setup)
  world.at('setPassword cluster-b', 'kill-late')
  await world.A.run('start')
  return world
}

/** Starts a command on machine B, and lets a moment pass. */
const aMomentOf = async (world: World, command: string): Promise<Process> => {
  const process = world.B.launch(command)
  await world.time.pass(A_MOMENT_MS)
  return process
}

const interrupt = (process: Process): Promise<Process> => {
  process.interrupt.abort('SIGINT')
  return process.stopped()
}

const hasRunHook = (process: Process): boolean => process.callsOf('after-change').length > 0

test('a resume finishes at once, and only the removal of its record waits', async () => {
  const world = await killedInWrite()
  const resume = await aMomentOf(world, 'resume')
  expect([world.passwords(), hasRunHook(resume)]).toEqual([ALL_NEW, true])
  expect(world.stored()).toEqual({ pending: 'new', current: 'new', previous: 'old' })
  expect((await world.A.status()).outcome).toBe('completed')
  expect((await world.B.run('check')).check?.state).toBe('ready')

  expect((await resume.stopped()).codes).toEqual([])
  expect(world.stored().pending).toBeNull()
})

test.each([
  'resume',
  'repair',
  'start',
])('Ctrl-C after the work ends as done, and %s removes the record when it may', async (command) => {
  const world = await killedInWrite()
  const { outcome, codes } = await interrupt(await aMomentOf(world, 'resume'))
  expect([outcome, codes]).toEqual(['completed', []])

  const later = world.A.launch(command)
  await world.time.pass(A_MOMENT_MS)
  expect([world.stored().pending, later.callsOf('setPassword')]).toEqual(['new', []])
  expect((await later.stopped()).codes).toEqual([])
  expect(world.stored().pending).toBeNull()
  expect(new Set(Object.values(world.passwords()))).toEqual(new Set([world.stored().current]))
})

test('a dry run neither waits for the record of a rotation that has ended, nor removes it', async () => {
  const world = await killedInWrite()
  await interrupt(await aMomentOf(world, 'resume'))
  const dryRun = await aMomentOf(world, 'start --dry-run')
  expect([dryRun.outcome, world.stored().pending]).toEqual(['planned', 'new'])
})

test('a rollback makes the HSMs agree at once, and confirms that before it finishes', async () => {
  const world = await killedInWrite()
  const rollback = await aMomentOf(world, 'rollback')
  expect([world.passwords(), hasRunHook(rollback)]).toEqual([ALL_OLD, false])

  const status = await world.A.status()
  const context = { settings: familyOf(world), line: lineOf('rotate status', [], FAMILY) }
  expect(renderRotation(status, context)).toContain('not confirmed yet')
  expect(Date.parse(status.unconfirmed?.until ?? '')).toBeGreaterThan(world.time.ms)

  expect((await rollback.stopped()).summary).toMatchObject({ unconfirmed: null, problems: [] })
  expect([world.passwords(), hasRunHook(rollback)]).toEqual([ALL_OLD, true])
})

test.each([
  ['interrupted', interrupt],
  ['killed', (process: Process) => process.kill()],
])("if a rollback is %s while it waits, the wait doesn't start over", async (_, stop) => {
  const world = await killedInWrite()
  await stop(await aMomentOf(world, 'rollback'))
  await world.time.pass(RESPONSE_TIMEOUT_MS + A_MOMENT_MS)
  expect(world.passwords().b1).toBe('new')

  const resume = world.A.launch('resume')
  await world.time.pass(A_MOMENT_MS)
  expect([resume.outcome, world.passwords()]).toEqual(['rolled-back', ALL_OLD])
})

test.each([
  ['by CMU', { utility: 'cmu' }, 'resume', 'new'],
  ['with another password', {}, 'resume --new-password env:other', 'other'],
] as const)('a resume %s sets at once, and confirms', async (_, setup, command, password) => {
  const world = new World(setup)
  world.at('setPassword hsm-a1', 'kill-late')
  await world.A.run('start')
  const resume = await aMomentOf(world, command)
  const everywhere = { a1: password, a2: password, b1: password }
  expect([world.passwords(), world.stored().current]).toEqual([everywhere, 'old'])
  expect((await resume.stopped()).codes).toEqual([])
  expect([world.passwords(), world.stored().current]).toEqual([everywhere, password])
})

test("a rollback that skips the only cluster that hasn't answered doesn't wait", async () => {
  const world = new World()
  world.at('setPassword cluster-b', 'given-up')
  await world.A.run('start')
  expect(hasRunHook(await aMomentOf(world, 'rollback --skip cluster-b'))).toBe(true)
  expect(world.stored().pending).toBe('new')
})

test('a rollback is too late as soon as a promotion may be on its way', async () => {
  const world = new World()
  world.at('store.promote', 'kill-late')
  await world.A.run('start')
  expect((await world.B.run('rollback')).codes).toEqual(['ROLLBACK_TOO_LATE'])
  expect([world.passwords(), world.stored().current]).toEqual([ALL_NEW, 'new'])
})

test('the downtime has one write of the record, and a pause says what was really written', async () => {
  const world = new World({ clusters: [1, 1, 1] })
  await world.A.run('start --pause-before canary')
  expect(world.record?.written).toEqual(['cluster-a'])

  const resume = await world.A.run('resume')
  const [stop] = resume.callsOf('before-change')
  const writes = resume.callsOf('store.put').filter(({ index }) => index > Number(stop?.index))
  expect(writes).toHaveLength(1)
})

test('a record that awaits its removal is no open rotation for a check of a claim', async () => {
  const world = await killedInWrite()
  await interrupt(await aMomentOf(world, 'resume'))
  world.overwrite('claimed')
  const findings = (await world.A.run('check')).check?.findings
  expect(findings).toMatchObject([{ code: 'SECRET_CHANGED', isRotating: false }])
})

test("a journal doesn't hide a switch's promotion that is on its way", async () => {
  const world = new World({ users: ['app', 'app2'], alternate: true })
  world.at('store.promote', 'kill-late')
  await world.A.run('start')
  expect((await world.A.run('rollback')).outcome).toBe('rolled-back')
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.inUse).toEqual(['app'])
})

test("a journal doesn't hide a second user's password that is on its way", async () => {
  const world = new World({ users: ['app', 'app2'] })
  world.at('store.put app2', 'kill-late')
  await world.A.run('start')
  expect((await world.A.run('resume')).outcome).toBe('completed')
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.stored('app2').pending).toBeNull()
})

test.each([
  ['resume', 'lock.acquire', ['TAKEN_OVER']],
  ['resume', 'journal.open', ['TAKEN_OVER']],
  ['start --due', 'lock.acquire', []],
])("%s doesn't take over a rotation that ends during its %s", async (command, call, codes) => {
  const world = await killedInWrite()
  world.at('after-change', 'sleep')
  const owner = await world.A.run('resume')
  world.at(call, 'sleep')
  const late = await world.B.run(`${command} --lock x`)
  owner.wake()
  await world.time.pass(A_MOMENT_MS)
  await late.wake().stopped()
  expect([hasRunHook(late), late.codes]).toEqual([false, codes])
})

test('a job that finds a rotation ended once it has the lock has nothing to do', async () => {
  const world = new World()
  await world.time.pass(EVERY_MS)
  world.at('lock.acquire', 'sleep')
  const late = await world.B.run('start --due')
  world.at('store.discard', 'kill-before')
  await world.A.run('start --due')
  expect((await late.wake().stopped()).outcome).toBe('not-due')
})

test("a command for one user removes the others' pending passwords with the record", async () => {
  const world = await killedInWrite({ users: ['app', 'app2'] })
  await interrupt(await aMomentOf(world, 'resume'))
  await world.A.run('repair --only CU:app')
  expect(world.stored('app2').pending).toBeNull()
})

test("a rollback that is too late doesn't wait for the record's removal", async () => {
  const world = await killedInWrite()
  await interrupt(await aMomentOf(world, 'resume'))
  expect((await aMomentOf(world, 'rollback')).codes).toEqual(['ROLLBACK_TOO_LATE'])
})

test('an ending counts for the new owner too, if the former one writes it in the same instant', async () => {
  const world = new World()
  world.at('store.find', 'sleep', { times: 2 })
  const [former, resume] = [await world.A.run('start'), await world.B.run('resume')]
  await former.wake().stopped()
  await resume.wake().stopped()
  expect([world.storedRecord, (await world.B.status()).outcome]).toEqual([null, 'completed'])
})

test("takeovers with a shorter timeout that are killed don't shorten the wait", async () => {
  const world = new World()
  world.at('setPassword cluster-b', 'given-up')
  await world.A.run('start')
  world.responseTimeoutMs = A_MOMENT_MS
  for (const machine of [world.A, world.B]) {
    world.at('setPassword', 'kill-before')
    await machine.run('rollback')
  }
  await world.B.run('rollback')
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.passwords()).toEqual(ALL_OLD)
})

test("a discard that is killed halfway leaves no record that lacks a user's password", async () => {
  const world = new World({ users: ['app', 'app2'] })
  world.at('store.promote', 'fail')
  await world.A.run('start')
  world.at('store.discard', 'kill-after')
  await world.A.run('repair --discard-pending --only CU:app2 --only CU:app')
  await world.A.run('resume')
  expect(world.kept('cluster-a', 'app2')).toContain(world.passwords('app2').a1)
})

test('the record of --discard-pending inherits a late command', async () => {
  const world = await killedInWrite()
  world.at('store.put pending', 'kill-after')
  await world.B.run('repair --discard-pending')
  expect((await world.B.run('repair --discard-pending')).codes).toEqual([])
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.passwords()).toEqual(ALL_OLD)
})

test("--discard-pending doesn't wait for a rotation that ended long ago", async () => {
  const world = await killedInWrite()
  await interrupt(await aMomentOf(world, 'resume'))
  await world.time.pass(EVERY_MS)
  expect((await aMomentOf(world, 'start --discard-pending')).codes).toEqual([])
})

test("a second user's password that got no answer keeps the record, but no one waiting", async () => {
  const world = new World({ users: ['app', 'app2'] })
  world.at('store.put app2', 'late')
  await world.A.run('start')
  expect(hasRunHook(await aMomentOf(world, 'rollback'))).toBe(true)
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.stored('app2').pending).toBeNull()
})

test.each([
  'resume',
  'start --due',
])('%s bakes before the clusters that a killed run had only noted', async (command) => {
  const world = new World({ clusters: [1, 1, 1] })
  world.at('setPassword cluster-a', 'kill-after')
  await world.A.run('start')
  await aMomentOf(world, `${command} --bake-time 600 --lock table`)
  expect(world.passwords()).toEqual({ a1: 'new', b1: 'old', c1: 'old' })
  await world.time.pass(600_000)
  expect(world.record?.reached).toEqual(['cluster-a', 'cluster-b'])
})
