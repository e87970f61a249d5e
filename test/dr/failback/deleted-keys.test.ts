import { describe, expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import type { LockstepCommand } from '../../../src/core/steps/command.js'
import { commandsIn, expectScreen } from '../../assertions/screens.js'
import {
  BOTH,
  COLD,
  check,
  checkedWorld,
  KEYS,
  replaceHsms,
  runFailback,
  runFailover,
  sync,
  WARM,
  warningsOf,
} from '../../family/keys/key-steps.js'
import { slowTest } from '../../harness/slow-test.js'
import { A, AP, B, EU, KEY_MEMORY, US, USER } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const STANDBYS = [
  ['running', WARM, []],
  ['cold', COLD, [EU]],
] as const

test.each(
  STANDBYS,
)("a failback from a %s standby brings the outage's key home, and no deleted one", async (_, clusters, start) => {
  const world = await checkedWorld({ clusters })
  world.hsms.deleteKey('leaked', US)
  await runFailover(world, { start })
  world.hsms.makeKey(EU, 'new')
  const result = await runFailback(world)
  expect(result).toMatchObject({ outcome: 'partial', isOver: true })
  expect(world.hsms.labelsIn(US)).toEqual(['new', 'signing'])
  if (clusters === WARM)
    expectScreen('failback-deleted.txt', renderResults([result], failbackView()))
})

test("a failback starts the returning Region's applications without a deleted key", async () => {
  const world = await checkedWorld({ clusters: WARM, hooks: true })
  world.hsms.deleteKey('leaked', US)
  await runFailover(world)
  world.hsms.lock(USER, US)
  await runFailback(world)
  expect(world.applicationsWork(US)).toBe(true)
})

test("a failback doesn't give a standby its only key back, if that was deleted during the outage", async () => {
  const world = await checkedWorld({ keys: KEYS.slice(0, 1) })
  await runFailover(world)
  world.hsms.deleteKey('leaked', EU)
  expect(await runFailback(world)).toMatchObject({ outcome: 'partial', isOver: true })
  expect(world.hsms.labelsIn(EU)).toEqual([])
})

test('--restore recovers a deleted key from the backup of a cold cluster', async () => {
  const world = await checkedWorld({ clusters: COLD })
  world.hsms.deleteKey('signing', US)
  await check(world)
  await runFailover(world, { start: [EU] })
  expect((await runFailback(world, { restore: ['signing'] })).outcome).toBe('done')
  expect(world.hsms.labelsIn(US)).toEqual(BOTH)
})

test('a failback warns once if --restore names no key', async () => {
  const world = await checkedWorld({ hooks: true })
  await runFailover(world)
  world.hsms.lock(USER, US)
  await runFailback(world, { restore: ['signing', 'singing'] })
  expect(warningsOf(world).filter((text) => text.includes('--restore'))).toEqual([
    expect.stringContaining('"singing" names no key'),
  ])
})

describe('a failback to a user who has lost every key', () => {
  async function wipedWorld(): Promise<World> {
    const world = await checkedWorld({ clusters: WARM })
    for (const label of BOTH) world.hsms.deleteKey(label, US)
    await runFailover(world)
    world.hsms.makeKey(EU, 'new')
    return world
  }

  /** Fails back, and then again with the step's `--restore`. */
  async function followAlternative(world: World): Promise<void> {
    const { flags } = (await runFailback(world)).next?.alternative?.command as LockstepCommand
    expect((await runFailback(world, { restore: flags['restore'] as string[] })).isOver).toBe(true)
  }

  test("offers back every user's keys, even one that a standby has yet to get", async () => {
    const world = await checkedWorld({ users: [USER, 'other'] })
    world.hsms.makeKey(US, 'recent')
    world.hsms.makeKey(US, 'of other', { owner: 'other' })
    await sync(world, { to: [EU] })
    const labels = world.hsms.labelsIn(US)
    for (const label of labels) world.hsms.deleteKey(label, US)
    await runFailover(world)
    await followAlternative(world)
    expect(world.hsms.labelsIn(US)).toEqual(labels)
  })

  slowTest('offers back no key that another returning Region has retired', async () => {
    const clusters = [...WARM, { region: AP, hsms: 0 }]
    const world = await checkedWorld({ users: [USER, 'keyless'], clusters })
    world.hsms.deleteKey('leaked')
    world.hsms.deleteKey('signing', US)
    await runFailover(world, { lost: [US, EU], start: [AP] })
    await followAlternative(world)
    expect(world.hsms.labelsIn(US)).toEqual(['signing'])
  })

  slowTest('offers back no private key that was retired without its public key', async () => {
    const world = await checkedWorld({ clusters: [...WARM, { region: AP, hsms: 1 }] })
    world.hsms.makeKey(US, 'pair', { isPair: true })
    await sync(world)
    const holders = [US, EU].flatMap((region) => world.hsms.in(region))
    const findPrivateKeys = (): string[] =>
      holders
        .flatMap(({ hsm }) => [...hsm.keys.values()])
        .filter(({ attributes }) => attributes['class'] === 'private-key')
        .map(({ reference }) => reference)
    for (const reference of findPrivateKeys())
      for (const { hsm } of holders) hsm.keys.delete(reference)
    await check(world)
    for (const label of [...BOTH, 'pair']) world.hsms.deleteKey(label, US)
    await runFailover(world)
    await followAlternative(world)
    expect(world.hsms.labelsIn(US)).toEqual(expect.arrayContaining([...BOTH]))
    expect(findPrivateKeys()).toEqual([])
  })

  slowTest('drops "all" of --restore from the step that drops a mistyped --except', async () => {
    const world = await wipedWorld()
    const stepFor = async (restore: string[]): Promise<string[]> =>
      commandsIn((await runFailback(world, { restore, except: ['laeked'] })).next)
    expect(await stepFor(['all'])).toEqual(['lockstep dr failback payments'])
    expect(await stepFor(['all', 'signing'])).toEqual([
      'lockstep dr failback payments --restore signing',
    ])
  })

  test('pauses before any copy, however often it is run', async () => {
    const world = await wipedWorld()
    await runFailback(world)
    const result = await runFailback(world)
    expect(result).toMatchObject({ outcome: 'paused', isOver: false })
    expect(world.hsms.labelsIn(US)).toEqual([])
    expectScreen('failback-wiped.txt', renderResults([result], failbackView()))
  })

  test.each([
    [{ restore: ['all'] }, ['leaked', 'new', 'signing']],
    [{ restore: ['signing'] }, ['new', 'signing']],
    [{ except: BOTH }, ['new']],
  ])('ends with %j', async (request, labels) => {
    const world = await wipedWorld()
    expect((await runFailback(world, request)).isOver).toBe(true)
    expect(world.hsms.labelsIn(US)).toEqual(labels)
  })

  slowTest(
    'offers back both halves of a lost pair, and no key that the running standby has retired',
    async () => {
      const world = await checkedWorld({ clusters: [...WARM, { region: AP, hsms: 0 }] })
      world.hsms.makeKey(US, 'pair', { isPair: true })
      await sync(world, { from: [US] })
      world.hsms.deleteKey('leaked')
      await runFailover(world, { start: [AP] })
      for (const label of ['signing', 'pair']) world.hsms.deleteKey(label, US)
      await followAlternative(world)
      for (const region of [US, EU])
        expect(world.hsms.labelsIn(region)).toEqual(['pair', 'pair', 'signing'])
    },
  )

  slowTest('keeps --restore in the step after a pause, for this family alone', async () => {
    const world = await wipedWorld()
    const request = { restore: ['all'], confirm: world.confirm, confirmKeys: async () => false }
    const { next } = await world.run((family) => failBackOne(family, request), {
      isWholeFile: true,
    })
    expect(commandsIn(next)).toEqual(['lockstep dr failback payments --restore all'])
  })
})

describe('a failback with --yes', () => {
  test("pauses for a key of a cold cluster's backup that the source was never seen with", async () => {
    const world = await rotatedWorld({ keys: KEYS, clusters: COLD })
    world.hsms.deleteKey('leaked', US)
    await check(world)
    await runFailover(world, { start: [EU] })
    world.hsms.makeKey(EU, 'new')
    expect((await runFailback(world)).outcome).toBe('paused')
    expect(world.hsms.labelsIn(US)).toEqual(['new', 'signing'])
    expect((await runFailback(world, { except: ['leaked'] })).isOver).toBe(true)
  })

  slowTest(
    "gives a source that has started from an older backup the cold cluster's key",
    async () => {
      const world = await checkedWorld({ clusters: COLD })
      await runFailover(world, { start: [EU] })
      replaceHsms(world, A, 'all')
      world.hsms.deleteKey('signing', US)
      expect((await runFailback(world)).outcome).toBe('done')
      expect(world.hsms.labelsIn(US)).toEqual(BOTH)
    },
  )

  test('brings a key home that a first check has seen during the outage', async () => {
    const world = await rotatedWorld({ keys: KEYS, clusters: WARM })
    await runFailover(world)
    world.hsms.makeKey(EU, 'new')
    await check(world)
    expect((await runFailback(world)).outcome).toBe('done')
    expect(world.hsms.labelsIn(US)).toContain('new')
  })

  slowTest("brings a key home although the cold start couldn't store its listing", async () => {
    const world = await checkedWorld({ clusters: COLD })
    const allow = world.calls.at({ name: 'PutSecretValue', label: KEY_MEMORY }, 'deny', 'always')
    expect((await runFailover(world, { start: [EU] })).outcome).toBe('done')
    allow()
    world.hsms.makeKey(B, 'new')
    expect((await runFailback(world)).outcome).toBe('done')
    expect(world.hsms.labelsIn(US)).toContain('new')
  })
})
