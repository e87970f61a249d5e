import { expect, test } from '@jest/globals'
import { exitCodeOfRotation } from '../../src/cli/advice/exit-code.js'
import { adviceOfCheck, readAdvice } from '../property/operator.js'
import { EVERY_MS } from '../world/command.js'
import type { Process } from '../world/process.js'
import { type Setup, World } from '../world/world.js'

const withCold = (setup: Setup = {}) =>
  new World({ clusters: [1, 1, 1], cold: 'empty', replicas: true, ...setup })

/** The cold cluster has missed a rotation. */
const rotated = async (setup: Setup = {}) => {
  const world = withCold(setup)
  await world.A.run('start')
  return world
}

const hookOutcomeOf = (process: Process) => process.callsOf('after-change')[0]?.detail
const statesOf = ({ check }: Process) => check?.regions.map(({ state }) => state)

test('a rotation has no issue with a cold cluster, and keeps its password', async () => {
  const world = await rotated()
  const start = await world.A.run('start')
  expect(exitCodeOfRotation(start.summary)).toBe(0)
  expect(start.summary).toMatchObject({ skipped: [], cold: ['cluster-c'] })
  expect(hookOutcomeOf(start)).toBe('completed')
  expect(world.kept('c')).toEqual(['old'])
  expect((await world.B.statusOfFamily()).problems).toEqual([])
})

test.each(['resume', 'rollback'])('%s has no issue with a cold cluster', async (command) => {
  const world = await rotated()
  await world.A.run('start --pause-before canary')
  expect((await world.B.run(command)).codes).toEqual([])
})

test('repair, check and a job have no issue with a cold cluster that is behind', async () => {
  const world = await rotated()
  expect((await world.A.run('repair')).codes).toEqual([])
  const checking = await world.A.run('check')
  expect(checking.check).toMatchObject({ state: 'ready', findings: [] })
  expect(statesOf(checking)).toEqual(['ready', 'ready', 'cold'])
  expect((await world.A.run('start --due')).notDue?.problem).toBeNull()
  await world.time.pass(EVERY_MS)
  expect((await world.A.run('start --due')).summary).toMatchObject({
    outcome: 'completed',
    problems: [],
  })
})

test("a cold Region's replica is checked, and needs the new password unless it's skipped", async () => {
  const world = withCold()
  world.replicas?.stop('ap-southeast-2', world.secrets, true)
  expect(statesOf(await world.A.run('check'))).toEqual(['ready', 'ready', 'not-ready'])
  expect((await world.A.run('start')).codes).toEqual(['REPLICA_BEHIND'])
  expect((await world.A.run('resume --skip ap-southeast-2')).codes).toEqual(['HSMS_SKIPPED'])
})

test('a cold cluster that is started needs a repair, whatever the last ending says', async () => {
  const world = await rotated()
  world.cluster('c').start()
  const checking = await world.A.run('check')
  expect(checking.check && adviceOfCheck(checking, checking.check)).toMatchObject({
    code: 'CLUSTER_BEHIND',
    commands: ['repair'],
  })
  expect((await world.A.run('start --due')).notDue?.problem?.code).toBe('CLUSTERS_BEHIND')
  expect((await readAdvice(await world.A.run('start')))?.commands[0]).toBe('repair')
  expect((await world.A.run('repair')).codes).toEqual([])
  expect(statesOf(await world.A.run('check'))).toEqual(['ready', 'ready', 'ready'])
})

test('a repair leaves a cold cluster alone while its first HSM is joining', async () => {
  const world = await rotated()
  world.cluster('c').start().state = 'CREATE_IN_PROGRESS'
  const { summary } = await world.A.run('repair')
  expect(summary.skipped).toMatchObject([{ because: { reason: 'joining' } }])
})

test('a cold cluster that is started during a rotation is left to a repair', async () => {
  const world = withCold()
  world.at('setPassword', () => world.cluster('c').start())
  const start = await world.A.run('start')
  expect(world.passwords()).toEqual({ a1: 'new', b1: 'new', c2: 'old' })
  expect(hookOutcomeOf(start)).toBe('completed-with-issues')
  expect(await readAdvice(start)).toMatchObject({ code: 'HSMS_SKIPPED', commands: ['repair'] })
})

test('a run that only finishes a rotation sees that a cold cluster was started', async () => {
  const world = withCold()
  world.at('after-change', 'kill-before')
  await world.A.run('start')
  world.cluster('c').start()
  expect((await world.A.run('start --due')).codes).toEqual(['HSMS_SKIPPED'])
})

test('a cluster that is emptied during a rotation is cold, with both passwords', async () => {
  const world = withCold({ cold: 'running' })
  world.at('setPassword cluster-c', () => world.cluster('c').empty())
  expect((await world.A.run('start')).codes).toEqual([])
  expect(world.kept('c')).toEqual(['old', 'new'])
})

test("a cluster whose Region is silent isn't taken for cold, nor for behind", async () => {
  const world = await rotated()
  world.cluster('c').listed = false
  expect(statesOf(await world.A.run('check'))).toEqual(['ready', 'ready', 'unknown'])
  expect((await world.A.run('start --due')).notDue?.problem?.code).toBe('REGION_NOT_RESPONDING')
  expect((await world.A.run('start --due --skip ap-southeast-2')).callsOf('inventory')).toEqual([])
  await world.time.pass(EVERY_MS)
  expect((await world.A.run('start --due')).codes).toEqual(['REGION_NOT_RESPONDING'])
})

test("a record can't make a cluster cold that the settings don't list so", async () => {
  const world = withCold()
  await world.A.run('start --pause-before canary')
  world.cluster('c').mayBeCold = false
  expect((await world.B.run('resume')).codes).toEqual(['HSMS_SKIPPED'])
})

test("the advice for an empty cluster that isn't listed as cold names the setting", async () => {
  const world = new World()
  world.cluster('b').empty()
  expect((await readAdvice(await world.A.run('start')))?.text).toContain('"cold:"')
})

test('check finds a cluster from an old backup that the store has no row for', async () => {
  const world = await rotated({ cold: 'running' })
  world.cluster('c').empty()
  world.cluster('c').add('backup')
  expect((await world.A.run('check')).check?.findings).toMatchObject([{ code: 'LOGIN_REFUSED' }])
  await world.A.run('repair')
  expect((await world.A.run('check')).check?.state).toBe('ready')
})
