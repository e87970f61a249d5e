// With alternating users, every switch, repair and rollback shares the keys, or says that it couldn't.

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { Secret } from '../../../src/core/text/secret.js'
import { commandsIn } from '../../assertions/screens.js'
import { keysSeenBy } from '../../scenarios/key-checker.js'
import { change } from '../../world/changes.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { B, EU, FIRST_PASSWORD, INACTIVE, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const ALTERNATING: Layout = {
  ...TWO_REGIONS,
  alternate: true,
  hooks: 'only-after',
  keys: [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }],
}

test('a key that an old pod makes during after-change is shared too', async () => {
  const world = new World(ALTERNATING)
  world.calls.at({ name: 'after-change' }, () => world.hsms.makeKey(US, 'late'))
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test.each([
  'resume',
  'failover',
] as const)('after a kill during after-change, a %s shares that key', async (name) => {
  const world = new World(ALTERNATING)
  world.calls.at({ name: 'after-change' }, (call) => {
    world.hsms.makeKey(US, 'late')
    call.fault = 'kill-after'
  })
  await world.startChange('rotate').stopped()
  await world.change(name, { takeOver: true })
  expect(world.published(US)[0]?.user.name).toBe(INACTIVE)
  expect(hiddenKeys(world)).toEqual([])
})

test('a rollback shares the newer keys before applications get the previous user', async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(US, 'newer', { owner: INACTIVE })
  let hiddenAtRestart: unknown
  world.calls.at({ name: 'after-change' }, () => {
    hiddenAtRestart = hiddenKeys(world)
  })
  expect((await world.change('rollback')).outcome).toBe('done')
  expect(hiddenAtRestart).toEqual([])
})

test("a key that can't be shared doesn't hold up a rollback, but is named", async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(US, 'newer', { owner: INACTIVE })
  world.calls.at({ name: 'shareKey' }, 'deny', 'always')
  const { outcome, findings } = await world.change('rollback')
  expect(outcome).toBe('partial')
  expect(String(findings[0]?.message)).toEqual(expect.stringContaining('newer'))
  expect(world.applications.running.get(EU)?.[0]?.user.name).toBe(USER)
})

test.each([
  'repair',
  'rollback',
] as const)('a %s that switches no user shares the keys too, and its plan says so', async (name) => {
  const world = await rotatedWorld(ALTERNATING)
  await world.change('rollback')
  world.hsms.makeKey(EU, 'late', { owner: INACTIVE })
  world.hooks.length = 0
  const { outcome, plan } = await world.change(name)
  expect(outcome).toBe('done')
  expect(plan?.notes).toContainEqual({ type: 'shares-keys', user: USER })
  expect(hiddenKeys(world)).toEqual([])
  expect(world.hooks).toEqual([])
})

test("while a key's owner is locked, no rollback or repair is done, and their step cures that", async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(US, 'newer', { owner: INACTIVE })
  world.hsms.lock(INACTIVE, US)
  for (const name of ['rollback', 'rollback', 'repair'] as const) {
    const { outcome, next } = await world.change(name)
    expect(outcome).toBe('partial')
    expect(commandsIn(next)).toEqual(['lockstep rotate start payments'])
  }
  expect(world.calls.matching({ name: 'login', user: INACTIVE, region: US }).length).toBe(1)
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test("a repair isn't done while the HSM refuses to share a key", async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(EU, 'late')
  world.calls.at({ name: 'shareKey' }, 'deny', 'always')
  expect(await world.change('repair')).toMatchObject({ outcome: 'partial', working: [US] })
})

test("a repair isn't done if the former user was locked before lockstep could store its password", async () => {
  const world = new World(ALTERNATING)
  world.hsms.lock(USER)
  await world.run((family) => {
    // No HSM accepts the secret's password, so a person must agree to overwrite it.
    family.io.askYesNo = async () => true
    return change(family, 'rotate', { confirm: world.confirm })
  })
  expect((await world.change('repair')).outcome).toBe('partial')
})

test('a repair with --retry shares the keys of a former user who has been unlocked by hand', async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(EU, 'late')
  world.hsms.lock(USER, EU)
  await world.change('repair')
  world.hsms.setPassword(USER, FIRST_PASSWORD, EU)
  expect((await world.change('repair', { retry: true })).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test('a repair or rollback needs no password of a user that applications never had', async () => {
  const world = new World(ALTERNATING)
  expect((await world.change('repair')).outcome).toBe('done')
  await world.change('rotate', { pauseBefore: EU })
  expect((await world.change('rollback')).outcome).toBe('done')
})

test("a repair is done although a check isn't ready, if only the clusters' keys differ", async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(US, 'not-synced', { sharedWith: [INACTIVE] })
  expect((await world.change('repair')).outcome).toBe('done')
  expect((await world.run(checkFamily)).state).toBe('not-ready')
})

test('a rotation away from a locked user goes on, and its step brings the keys back', async () => {
  const world = new World(ALTERNATING)
  world.hsms.makeKey(EU, 'customers')
  world.hsms.lock(USER, EU)
  const { outcome, working, next } = await world.change('rotate')
  expect(outcome).toBe('partial')
  expect(working).toEqual([US])
  expect(world.applicationsWork(EU)).toBe(true)
  expect(commandsIn(next)).toEqual(['lockstep rotate start payments'])
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test("a resume doesn't forget that an earlier stage couldn't share", async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.lock(INACTIVE, US)
  await world.change('rotate', { pauseBefore: EU })
  expect((await world.change('resume')).outcome).toBe('partial')
})

test('if a tool has overwritten the secret, the verified password shares the keys', async () => {
  const world = await rotatedWorld(ALTERNATING)
  world.hsms.makeKey(EU, 'newer', { owner: INACTIVE })
  world.overwriteSecret(EU, new Secret('from-a-template'), INACTIVE)
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test("a repair keeps the inactive user's password that a person has set, also on replaced HSMs", async () => {
  const world = await rotatedWorld({ ...ALTERNATING, switches: { addedHsmUsers: 'sibling' } })
  const byHand = new Secret('chosen-by-hand')
  world.hsms.setPassword(USER, byHand)
  const [old] = world.hsms.in(EU)
  world.hsms.add(B)
  world.hsms.remove(old?.hsmId ?? '')
  expect((await world.change('repair')).outcome).toBe('partial')
  expect(world.hsms.accept(USER, byHand)).toBe(true)
})

test('a key that the former user makes during the bake time is shared too, although an HSM is gone', async () => {
  const world = new World({ ...ALTERNATING, settings: { bakeTimeMs: 60_000 } })
  world.time.after(20_000, () => world.hsms.remove(world.hsms.in(US)[1]?.hsmId ?? ''))
  world.time.after(30_000, () => world.hsms.makeKey(US, 'late'))
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(hiddenKeys(world)).toEqual([])
})

test("a started cluster doesn't get a password that may have leaked, and isn't ready before a rotation", async () => {
  const world = await rotatedWorld({
    ...ALTERNATING,
    clusters: [
      { region: US, hsms: 1 },
      { region: EU, hsms: 0 },
    ],
  })
  world.hsms.add(B)
  world.hsms.setPassword(USER, new Secret('chosen-by-hand'))
  await world.run(checkFamily)
  expect((await world.change('repair')).outcome).toBe('partial')
  expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(false)
  const { regions, next } = await world.run(checkFamily)
  expect(regions[1]?.state).toBe('not-ready')
  expect(commandsIn(next)).toEqual(['lockstep rotate start payments'])
})

test("applications don't get a user that is locked while the keys are shared with it", async () => {
  const world = new World(ALTERNATING)
  world.hsms.makeKey(US, 'unshared')
  world.calls.at({ name: 'shareKey' }, () => world.hsms.lock(INACTIVE, US))
  expect((await world.change('rotate')).error?.code).toBe('LOGIN_REFUSED')
  expect(world.applicationsWork(US)).toBe(true)
})

test('a cluster that stops answering while its keys are shared again pauses the rotation', async () => {
  const world = new World(ALTERNATING)
  world.calls.at({ name: 'after-change', region: EU }, () =>
    world.calls.at({ name: 'listKeys', region: EU }, 'drop-before'),
  )
  expect(await world.change('rotate')).toMatchObject({ outcome: 'paused', working: [US] })
})

/** Returns the labels of the keys that an HSM has, and that its Region's applications can't see. */
function hiddenKeys(world: World): unknown[] {
  return world.hsms.all.flatMap((placed) => {
    const visibleKeys = keysSeenBy(
      world.published(placed.region).map(({ user }) => user.name),
      placed,
    )
    const hidden = [...placed.hsm.keys.values()].filter((key) => !visibleKeys.includes(key))
    return hidden.map(({ attributes }) => attributes['label'])
  })
}
