import { expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { scheduleOf } from '../../src/family/members.js'
import { readDue } from '../../src/rotation/due.js'
import type { Version } from '../../src/store/store.js'
import { familyOf } from '../world/command.js'
import { secretOf } from '../world/passwords.js'
import { HSM_WRITES, type Process } from '../world/process.js'
import { type Setup, World } from '../world/world.js'

const APP = 'CU:app' as UserKey

/** After a rotation to `new`, another tool writes `theirs`, which these clusters have too. */
const claimed = async (clusters: string, setup: Setup = {}, start = 'start', user = 'app') => {
  const world = new World({ clusters: [1, 1], ...setup })
  await world.A.run(start)
  world.store.claim(APP, {
    versionId: world.uuid(),
    password: secretOf('theirs'),
    user: `CU:${user}` as UserKey,
    rotationId: null,
    clusters: [],
    createdAt: world.time.now().toISOString(),
  })
  for (const cluster of clusters) change(world, `${cluster}1`, user, { password: 'theirs' })
  return world
}

const change = (world: World, hsm: string, user: string, fields: object) =>
  Object.assign(world.hsm(hsm).accounts.get(user) ?? {}, fields)

const hasClaim = async (world: World) => (await world.store.read(APP)).claim !== undefined

const writesOf = (process: Process) => HSM_WRITES.flatMap((name) => process.callsOf(name))

const dueOf = (world: World) => readDue(world.store, scheduleOf(familyOf(world)), world.time.now())

test('a repair keeps a claim that all clusters accept, with the age of the last rotation', async () => {
  const world = await claimed('ab')
  const { changedAt } = await dueOf(world)
  expect((await world.A.run('repair')).codes).toEqual([])
  expect(world.stored()).toEqual({ pending: null, current: 'theirs', previous: 'new' })
  expect(world.passwords()).toEqual({ a1: 'theirs', b1: 'theirs' })
  expect(await dueOf(world)).toMatchObject({ changedAt, behind: [] })
})

test('a repair undoes a claim that no cluster accepts, after one login on each', async () => {
  const world = await claimed('')
  const repair = await world.A.run('repair')
  expect(repair.codes).toEqual([])
  expect(repair.callsOf('login theirs')).toHaveLength(2)
  expect(world.passwords()).toEqual({ a1: 'new', b1: 'new' })
  expect(await hasClaim(world)).toBe(false)
  expect((await dueOf(world)).behind).toEqual([])
})

test('a repair undoes a claim with which applications have locked the user', async () => {
  const world = await claimed('')
  for (const hsm of ['a1', 'b1']) change(world, hsm, 'app', { failures: 20 })
  expect((await world.A.run('repair')).codes).toEqual([])
  expect(await hasClaim(world)).toBe(false)
})

test.each([
  ['ab', 'theirs'],
  ['', 'new'],
])('if the clusters "%s" accept a claim, a rotation rolls back to %s', async (clusters, old) => {
  const world = await claimed(clusters)
  await world.A.run('start --pause-before canary')
  expect((await world.B.run('rollback')).codes).toEqual([])
  expect(world.passwords()).toEqual({ a1: old, b1: old })
  expect([world.stored().current, await hasClaim(world)]).toEqual([old, false])
})

test('a claim that only some clusters accept is set nowhere, and a rotation ends it', async () => {
  const world = await claimed('a')
  for (const command of ['repair', 'start', 'repair']) {
    const refused = await world.A.run(command)
    expect([refused.codes, writesOf(refused)]).toEqual([['CLAIM_PARTLY_ACCEPTED'], []])
  }
  expect(world.hsm('b1').accounts.get('app')?.failures).toBe(1)
  expect((await world.A.run('start --no-rollback')).codes).toEqual([])
  expect(world.passwords()).toEqual({ a1: 'new3', b1: 'new3' })
  expect((await dueOf(world)).behind).toEqual([])
})

test("a job tries neither a claim nor lockstep's password again where both were refused", async () => {
  const world = await claimed('')
  change(world, 'a1', 'app', { password: 'third' })
  for (let nights = 0; nights < 5; nights++)
    expect((await world.A.run('start')).codes).toEqual(['OLD_PASSWORD_REFUSED'])
  expect(world.hsm('a1').accounts.get('app')?.failures).toBe(2)
  expect(world.hsm('b1').accounts.get('app')?.failures).toBeLessThanOrEqual(1)
})

test.each([
  ['a', ['theirs', 'new']],
  ['', ['new', 'theirs']],
])('a skipped cluster keeps both passwords if the clusters "%s" accept a claim', async (clusters, kept) => {
  const world = await claimed(clusters)
  await world.A.run('repair --skip cluster-b')
  expect(world.kept('b')).toEqual(kept)
})

const alternating = (clusters: string, user: string) =>
  claimed(clusters, { users: ['app', 'other'] }, 'start --alternate', user)

test('a switch ends a claim for the user in use that only some clusters accept', async () => {
  const world = await alternating('a', 'other')
  expect((await world.A.run('start --alternate')).codes).toEqual([])
  expect(world.labels().current?.user).toBe(APP)
  expect((await dueOf(world)).behind).toEqual([])
})

test('a claim that has moved applications to the standby stops a switch until a repair keeps it', async () => {
  const world = await alternating('ab', 'app')
  expect((await world.A.run('start --alternate')).codes).toEqual(['CLAIM_NAMES_STANDBY'])
  expect((await world.A.run('repair --alternate')).codes).toEqual([])
  expect(world.labels().current?.user).toBe(APP)
  expect(world.stored()).toMatchObject({ current: 'theirs', previous: 'new' })
})

test.each([
  ['start --pause-before source', 'rollback', 'ab'],
  ['start --pause-before canary', 'rollback', 'b'],
  ['start --pause-before canary', 'resume', ''],
])('after "%s", a %s keeps an untested claim for the clusters "%s"', async (start, end, clusters) => {
  const world = new World({ clusters: [1, 1] })
  await world.A.run(start)
  for (const hsm of ['a1', 'b1']) change(world, hsm, 'app', { password: 'theirs' })
  world.overwrite('theirs')
  const { codes } = await world.A.run(end)
  expect(codes).toEqual(clusters === '' ? [] : ['CLUSTERS_BEHIND'])
  expect(['a', 'b'].filter((name) => world.kept(name).includes('theirs')).join('')).toBe(clusters)
  await world.A.run('repair')
  const { current } = world.stored()
  expect(world.passwords()).toEqual({ a1: current, b1: current })
})

const ALTERNATING = { users: ['app', 'batch'], alternate: true }

test.each([
  [{}, ['start --skip cluster-b', 'start --skip cluster-b --pause-before finalize'], 'resume'],
  [ALTERNATING, ['start --pause-before finalize'], 'resume --skip cluster-b'],
  [ALTERNATING, ['start'], 'rollback'],
])('with %j, a claim after %j is kept when "%s" moves the label', async (setup, commands, end) => {
  const world = new World({ clusters: [1, 1], ...setup })
  for (const command of commands) await world.A.run(command)
  const [user = ''] = world.inUse
  world.hsm('b1').setByHand('theirs', user)
  world.overwrite('theirs')
  await world.A.run(end)
  expect(world.record).toBeNull()
  expect(world.kept('b', user)).toContain('theirs')
})

test('a claim that comes while a rollback runs is kept for a cluster that it leaves alone', async () => {
  const world = new World({ clusters: [1, 1] })
  await world.A.run('start --pause-before canary')
  world.at('setPassword', () => world.overwrite('theirs'))
  await world.A.run('rollback')
  expect(world.kept('b')).toContain('theirs')
})

test('a claim that comes between two promotions is kept beside the new password', async () => {
  const world = new World({ clusters: [1, 1], users: ['app', 'batch'] })
  world.at('store.promote batch', 'kill-before')
  await world.A.run('start')
  world.overwrite('theirs', 'batch')
  await world.B.run('resume')
  expect(world.kept('b', 'batch')).toEqual(['new', 'theirs'])
})

test('a claim is late even if its version is older than the rotation', async () => {
  const world = new World({ clusters: [1, 1] })
  await world.A.run('start')
  await world.A.run('start --pause-before canary')
  world.hsm('b1').setByHand('old')
  world.store.claim(APP, world.labels().previous as Version)
  expect((await world.A.run('rollback')).codes).toEqual(['CLUSTERS_BEHIND'])
  expect(world.kept('b')).toEqual(['new', 'old'])
})

test('a claim that preflight has ruled out leaves no cluster behind after a rollback', async () => {
  const world = await claimed('')
  await world.A.run('start --pause-before canary')
  expect((await world.B.run('rollback')).codes).toEqual([])
})
