import { expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { readPasswords } from '../../src/rotation/passwords/passwords.js'
import { findLastRotation } from '../../src/rotation/record/record-store.js'
import { unsharedKeys } from '../../src/rotation/steps/compare-keys.js'
import { nameOf } from '../world/passwords.js'
import { HSM_WRITES, MOVES_LABEL, type Process } from '../world/process.js'
import { type Setup, World } from '../world/world.js'

const START = 'start --alternate'
const ROLLBACK = 'rollback --alternate'

const alternating = (setup: Setup = {}): World => {
  const world = new World({ users: ['app', 'other'], clusters: [1, 1], ...setup })
  for (const cluster of world.clusters) cluster.keys.set('signing', ['app', 'other'])
  return world
}

/** What an application reads, for example `other new`. */
const current = (world: World): string => {
  const { user = 'CU:app', password } = world.labels().current ?? {}
  return `${user.slice(3)} ${password && nameOf(password)}`
}

const isAcceptedEverywhere = (world: World): boolean =>
  world.hsms.every(({ accounts }) =>
    [...accounts].some(([user, { password }]) => `${user} ${password}` === current(world)),
  )

const writesOf = (process: Process) => HSM_WRITES.flatMap((name) => process.callsOf(name))

const logIn = (world: World, user: string): void => {
  for (const hsm of world.hsms) hsm.logins.set('application', user)
}

test('each start changes the user that is not in use, while an application stays logged in', async () => {
  const world = alternating()
  for (const [inUse, expected] of [
    ['app', 'other new'],
    ['other', 'app new2'],
    ['app', 'other new3'],
  ] as const) {
    logIn(world, inUse)
    const start = await world.A.run(START)
    expect([start.outcome, current(world), isAcceptedEverywhere(world)]).toEqual([
      'completed',
      expected,
      true,
    ])
    expect(writesOf(start).filter(({ user }) => user === inUse)).toEqual([])
  }
})

test('in an empty secret the first user is in use, and its password is needed even with --no-rollback', async () => {
  const world = alternating({ stored: null })
  expect((await world.A.run(`${START} --no-rollback`)).codes).toEqual(['OLD_PASSWORD_UNKNOWN'])
  const wrong = await world.A.run(`${START} --no-rollback --current-password env:wrong`)
  expect(wrong.codes).toEqual(['OLD_PASSWORD_REFUSED'])

  await world.A.run(`${START} --current-password env:old --new-password env:new --retry`)
  expect(current(world)).toBe('other new')
  await world.A.run(ROLLBACK)
  expect(current(world)).toBe('app old')
})

test('a missing standby is created everywhere, and one pause names the unshared keys of every cluster', async () => {
  const world = alternating()
  for (const hsm of world.hsms) hsm.accounts.delete('other')
  for (const cluster of world.clusters) cluster.keys.set('signing', ['app'])
  const { summary } = await world.A.run(START)
  const keys = [{ label: 'signing', owner: 'app', shareWith: 'other' }]
  expect(summary.problems).toMatchObject(Array(2).fill({ code: 'KEYS_NOT_SHARED', keys }))
  expect([current(world), world.passwords('other')]).toEqual(['app old', { a1: 'new', b1: 'new' }])

  for (const cluster of world.clusters) cluster.keys.set('signing', ['app', 'other'])
  expect([(await world.B.run('resume')).outcome, current(world)]).toEqual([
    'completed',
    'other new',
  ])
})

test('the pending record keeps the number of unshared keys, and none of them', async () => {
  const world = alternating()
  for (let key = 0; key < 100; key++) world.cluster('a').keys.set(`key-${key}`, ['other'])
  await world.A.run(START)
  expect(world.record?.held?.problems).toMatchObject([{ count: 100, keys: [] }])
})

test('a password of the user in use that is refused after preflight costs one failed login in all', async () => {
  const world = alternating()
  await world.A.run(`${START} --pause-before canary`)
  world.hsm('b1').setByHand('changed')
  for (let runs = 0; runs < 3; runs++)
    expect((await world.A.run('resume')).codes).toEqual(['USER_IN_USE_REFUSED'])
  expect(world.hsm('b1').account().failures).toBe(1)
})

test('a rollback before the switch needs no HSM', async () => {
  const world = alternating()
  await world.A.run(`${START} --pause-before finalize`)
  for (const cluster of world.clusters) cluster.loseRegion()
  const rollback = await world.B.run(ROLLBACK)
  expect([rollback.outcome, rollback.callsOf('open'), world.stored().pending]).toEqual([
    'rolled-back',
    [],
    null,
  ])
})

test('a rollback after the end moves the label back without a write, and only once', async () => {
  const world = alternating()
  const before = world.labels().current
  await world.A.run(START)
  const rollback = await world.B.run(ROLLBACK)
  expect([rollback.outcome, writesOf(rollback), world.labels().current]).toEqual([
    'rolled-back',
    [],
    before,
  ])
  expect(rollback.callsOf('after-change rolled-back')).toHaveLength(1)

  expect([(await world.A.run(ROLLBACK)).outcome, current(world)]).toEqual([
    'rolled-back',
    'app old',
  ])
  expect(await world.A.status()).toMatchObject({
    outcome: 'rolled-back',
    alternate: { inUse: 'CU:app' },
  })
})

test('every host finds the rotation that was canceled last, so a repeated rollback switches nothing', async () => {
  const world = alternating()
  await world.A.run(START)
  for (let cancels = 0; cancels < 2; cancels++) {
    const { rotationId } = (await world.A.run(`${START} --pause-before canary`)).summary
    await world.A.run(ROLLBACK)
    expect(await findLastRotation(world.store, 'CU:app' as UserKey)).toBe(rotationId)
  }
})

test("a switch back sets the former user's password again if a canceled rotation has changed it", async () => {
  const world = alternating()
  const { rotationId } = (await world.A.run(START)).summary
  await world.A.run(`${START} --pause-before canary`)
  await world.A.run(ROLLBACK)
  const rollback = await world.A.run(`${ROLLBACK} --rotation ${rotationId}`)
  expect(writesOf(rollback).map(({ target }) => target?.id)).toEqual(['cluster-a'])
  expect([current(world), isAcceptedEverywhere(world)]).toEqual(['app old', true])
})

test('a switch back logs in on a cluster that the switch skipped', async () => {
  const world = alternating()
  await world.A.run(`${START} --skip cluster-b`)
  const rollback = await world.A.run(ROLLBACK)
  expect([rollback.outcome, rollback.codes, rollback.callsOf('login cluster-b').length]).toEqual([
    'rolled-back',
    [],
    1,
  ])
})

test('a switch that a later one has replaced is not rolled back', async () => {
  const world = alternating()
  const { rotationId } = (await world.A.run(START)).summary
  const lastSwitch = (await world.A.run(START)).summary.rotationId
  const { summary } = await world.A.run(`${ROLLBACK} --rotation ${rotationId}`)
  expect(summary).toMatchObject({
    problems: [{ lastSwitch }],
    rollback: { possible: false },
    alternate: { inUse: null },
  })
  expect(current(world)).toBe('app new2')
})

test('a repair sets the user in use on a skipped cluster, and switches nothing', async () => {
  const world = alternating()
  world.hsm('b1').accounts.delete('other')
  await world.A.run(`${START} --skip cluster-b`)
  world.hsm('a1').logins.set('application', 'other')
  expect((await world.A.run(`repair --alternate`)).outcome).toBe('completed')
  expect([current(world), isAcceptedEverywhere(world), world.stored().previous]).toEqual([
    'other new',
    true,
    'old',
  ])
})

test("resume --new-password replaces the standby's pending password", async () => {
  const world = alternating()
  await world.A.run(`${START} --pause-before canary`)
  await world.B.run('resume --new-password CU:other=env:second')
  expect([current(world), isAcceptedEverywhere(world)]).toEqual(['other second', true])
})

test("a start without --alternate refuses a secret that has the other user's password", async () => {
  const world = alternating()
  await world.A.run(START)
  expect((await world.A.run('start')).codes).toEqual(['OTHER_USER_IN_USE'])
})

test("a repair doesn't need the standby", async () => {
  const world = alternating()
  world.hsm('b1').accounts.delete('other')
  world.hsm('b1').setByHand('other')
  const { outcome } = await world.A.run(`repair --alternate`)
  expect([outcome, current(world), isAcceptedEverywhere(world)]).toEqual([
    'completed',
    'app old',
    true,
  ])
})

test.each([
  ['the second user alone', ['CU:other'], false],
  ['the two users in the other order', ['CU:other', 'CU:app'], true],
])('a start for %s refuses, and names their secret', async (_, users, alternate) => {
  const world = alternating()
  await world.A.run(START)
  const scope = { users: users as UserKey[], alternate, clusters: [] }
  const given = {
    repair: false,
    newPasswords: new Map(),
    typedPasswords: new Map(),
    noRollback: 'ask',
    discardPending: false,
    dryRun: false,
  } as const
  const reading = readPasswords(world.store, scope, given)
  await expect(reading).rejects.toMatchObject({
    problem: { code: 'OTHER_USER_IN_USE', user: 'CU:app' },
  })
})

test("a start that is overtaken by a switch back doesn't change the user that is now in use", async () => {
  const world = alternating()
  await world.A.run(START)
  const { calls } = await world.A.run(START)
  const lastRead = calls.findIndex(({ name }) => name === 'store.put') - 1
  world.at('', 'sleep', {
    nth: calls.findLastIndex(({ name }, at) => name === 'store.read' && at <= lastRead) + 1,
  })
  const start = await world.A.run(START)
  await world.B.run(ROLLBACK)
  await start.wake().stopped()
  expect(writesOf(start).map(({ user }) => user)).toEqual(['app', 'app'])
  expect([current(world), isAcceptedEverywhere(world)]).toEqual(['app new3', true])
})

const BOUNDARIES: readonly string[] = [
  ...MOVES_LABEL,
  ...HSM_WRITES,
  'store.state',
  'listKeys',
  'after-change',
]

test.each([
  [START, 'kill-after'],
  [START, 'fail'],
  [START, 'sleep'],
  [ROLLBACK, 'kill-after'],
  [ROLLBACK, 'fail'],
  [ROLLBACK, 'sleep'],
] as const)('the current version always works if %s meets a %s at any boundary', async (command, fault) => {
  const prepare = async () => {
    const world = alternating({ clusters: [1] })
    if (command === ROLLBACK) await world.A.run(START)
    return world
  }
  const { calls } = await (await prepare()).A.run(command)
  for (const [nth, { name }] of calls.entries()) {
    if (!BOUNDARIES.includes(name)) continue
    for (const recovery of ['resume', ROLLBACK]) {
      const world = await prepare()
      const broken: string[] = []
      const tookEffect = () => isAcceptedEverywhere(world) || broken.push(current(world))
      world.observer = { sent: () => {}, waits: () => {}, tookEffect }
      world.at('', fault, { nth: nth + 1 })
      const first = await world.A.run(command)
      world.clearFaults()
      if (world.rotationId === null) continue

      const { summary } = await world.B.run(recovery)
      const wentBack = recovery === ROLLBACK || summary.outcome === 'rolled-back'
      expect([nth, current(world)]).toEqual([nth, wentBack ? 'app old' : 'other new'])

      await first.wake().stopped()
      const inUse = `CU:${current(world).split(' ')[0]}`
      expect([nth, broken, world.record, (await world.A.status()).alternate?.inUse]).toEqual([
        nth,
        [],
        null,
        inUse,
      ])
    }
  }
})

const keyOf = (reference: string, owner: string | null, ...users: string[]) => ({
  reference,
  label: '',
  owner,
  users: users.map((user) => ({ name: user.replace('?', ''), isEverywhere: !user.endsWith('?') })),
})

test.each([
  ["one lists it and doesn't see its owner", [keyOf('1', null)], [], ['OWNER b']],
  [
    'both list it, and only the owner sees its users',
    [keyOf('1', 'a', 'a', 'b')],
    [keyOf('1', null)],
    [],
  ],
  ['it was created and shared between the listings', [], [keyOf('1', 'a', 'a', 'b')], []],
  ['only the standby has it', [], [keyOf('1', 'b', 'b')], ['b a']],
  ['a third user shared it with one of them', [keyOf('1', 'c', 'c', 'a')], [], ['c b']],
  ['it is shared on only some HSMs', [keyOf('1', 'a', 'a', 'b?')], [keyOf('1', null)], ['a b']],
])('the comparison of keys names owner and lacking user if %s', (_, ofA, ofB, expected) => {
  const listings = [
    { user: 'CU:a' as UserKey, keys: ofA },
    { user: 'CU:b' as UserKey, keys: ofB },
  ]
  expect(unsharedKeys(listings).map(({ owner, shareWith }) => `${owner} ${shareWith}`)).toEqual(
    expected,
  )
})
