import { describe, expect, test } from '@jest/globals'
import type { FamilyCheck } from '../../src/check/check-family.js'
import { renderCheck, verdictOnChecks } from '../../src/cli/views/check.js'
import { renderPrometheus } from '../../src/cli/views/check-metrics.js'
import { renderCheckPage } from '../../src/cli/views/check-page.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { failoverView, verdictOnRemaining } from '../../src/cli/views/failover.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { expectScreen, pageText, textOf } from '../assertions/screens.js'
import {
  COLD,
  check,
  checkedWorld,
  KEYS,
  runFailback,
  runFailover,
  sync,
  warningsOf,
} from '../family/keys/key-steps.js'
import { A, AP, B, C, EU, KEY_MEMORY, type Layout, US, USER } from '../world/layout.js'
import type { World } from '../world/world.js'
import { coldNotes, drill, drilledWorld, fullCheck, goCold, HOUR_MS } from './cold-steps.js'

const checkedAt = '2027-01-09T12:00:00.000Z'
const WITH_RUNNING = [...COLD, { region: AP, hsms: 1 }]
const TWO_COLD = [...COLD, { region: AP, hsms: 0 }]

describe('a cold cluster', () => {
  test('that has every key gets no note, and raises no warning', async () => {
    const result = await fullCheck(await drilledWorld())
    expect(result.findings).toEqual([])
    expect(result.regions[1]?.coldKeys).toEqual({ present: 2, missing: 0, unknown: 0 })
    expect(verdictOnChecks([result]).tone).toBe('ok')
    expect(keysDiffer(result)).toBe('0')
  })

  test('that lacks one key and has a deleted one leaves the family ready', async () => {
    const result = await fullCheck(await outdatedWorld())
    expect(result).toMatchObject({ state: 'ready', needsAttention: false, next: null })
    expectScreen('check-cold-keys.txt', renderCheck({ checkedAt, families: [result] }))
  })

  test('has no note after a drill has copied the key, even if no check comes before it goes cold', async () => {
    const world = await drilledWorld()
    world.hsms.makeKey(US, 'customer')
    expect(await coldNotes(world)).toEqual([expect.stringContaining('"customer"')])
    await drill(world)
    await goCold(world)
    expect(await coldNotes(world)).toEqual([])
  })

  test('has no note once its deleted key is restored, or retired there too', async () => {
    for (const cure of ['restore', 'retire']) {
      const world = await outdatedWorld()
      await drill(world)
      if (cure === 'restore') await sync(world, { restore: ['leaked'] })
      else world.hsms.deleteKey('leaked', EU)
      expect(await check(world)).toEqual([])
      await goCold(world)
      expect(await coldNotes(world)).toEqual([])
    }
  })

  test('has no note once a renamed key is renamed there too', async () => {
    const world = await drilledWorld({ keys: KEYS.slice(1) })
    world.hsms.setAttributes({ label: 'renamed' }, US)
    expect(await coldNotes(world)).toHaveLength(2)
    await drill(world)
    world.hsms.setAttributes({ label: 'renamed' }, EU)
    expect(await check(world)).toEqual([])
    await goCold(world)
    expect(await coldNotes(world)).toEqual([])
  })

  test("isn't blamed for a key that someone has deleted on a running standby", async () => {
    const world = await drilledWorld({ clusters: WITH_RUNNING })
    world.hsms.makeKey(US, 'customer')
    await sync(world, { from: [US] })
    for (const label of ['customer', 'leaked']) world.hsms.deleteKey(label, AP)
    expect(await coldNotes(world)).toEqual([])
  })

  test('is compared with another running cluster during an outage', async () => {
    const world = await drilledWorld({ clusters: WITH_RUNNING })
    await runFailover(world)
    world.hsms.makeKey(AP, 'customer')
    expect(await coldNotes(world)).toEqual([expect.stringContaining('"customer"')])
  })

  test("isn't said to lack a key without a check value, whose copy has another reference", async () => {
    const world = await drilledWorld()
    function makeHmacKey(region: string, seed: string): void {
      world.hsms.makeKey(region, 'hmac', { seed })
      for (const { hsm } of world.hsms.in(region))
        for (const [reference, key] of hsm.keys) {
          const attributes = { ...key.attributes, 'check-value': '' }
          if (key.attributes['label'] === 'hmac') hsm.keys.set(reference, { ...key, attributes })
        }
    }
    makeHmacKey(US, 'original')
    expect(await coldNotes(world)).toEqual([expect.stringContaining('"hmac"')])
    world.hsms.add(B)
    makeHmacKey(EU, 'copy')
    expect(await check(world)).toEqual([])
    await goCold(world)
    expect(await coldNotes(world)).toEqual([])
  })
})

describe("a cold Region's keys are unknown", () => {
  test.each<[string, () => Promise<World>]>([
    ['if it was never listed', () => checkedWorld({ clusters: COLD })],
    [
      'if it has only backups',
      () => checkedWorld({ clusters: COLD.slice(0, 1), backupRegions: [EU] }),
    ],
    [
      'if another user shares a key',
      async () => {
        const settings = { users: [{ type: 'CU', name: USER }] } as const
        const world = await drilledWorld({ users: [USER, 'keeper'], settings })
        world.hsms.makeKey(US, 'customer', { owner: 'keeper', sharedWith: [USER] })
        return world
      },
    ],
    [
      "if its memory can't be read",
      async () => {
        const world = await drilledWorld()
        world.hsms.makeKey(US, 'customer')
        world.calls.at({ label: KEY_MEMORY }, 'deny', 'always')
        return world
      },
    ],
  ])('%s, which is no note', async (_, createWorld) => {
    const result = await fullCheck(await createWorld())
    const screen = textOf(renderCheck({ checkedAt, families: [result] }))
    expect(screen).toMatch(/^eu-west-1 +cold +- +unknown/m)
    expect(screen).not.toContain('out of date')
    expect(keysDiffer(result)).toBe('0')
  })

  test.each([
    ['with CMU', { utility: 'cmu' } as const, undefined],
    ['with --no-keys', {}, false],
  ])('but not %s, which lists none', async (_, layout, keys) => {
    const world = await drilledWorld({ ...layout, keys: [] })
    expect((await fullCheck(world, { keys })).regions[1]?.coldKeys).toBeNull()
  })
})

describe('the verdict names the cold Region that is out of date', () => {
  test('among several families, even if another one is not ready', async () => {
    const outdated = await fullCheck(await outdatedWorld())
    const unlisted = { ...(await fullCheck(await checkedWorld({ clusters: COLD }))), family: 'new' }
    expectScreen(
      'check-cold-families.txt',
      renderCheck({ checkedAt, families: [outdated, unlisted] }),
    )
    const broken = await checkedWorld()
    broken.hsms.lock(USER, EU)
    expect(verdictOnChecks([outdated, await fullCheck(broken)])).toEqual({
      tone: 'failed',
      text: '1 of 2 families is ready, but the cold eu-west-1 is out of date',
    })
  })

  test("on the auditor's page", async () => {
    const families = [await fullCheck(await outdatedWorld())]
    const text = pageText(renderCheckPage({ checkedAt, families }, NO_GLOBAL_FLAGS))
    expect(text).toContain('payments is ready, but the cold eu-west-1 is out of date')
    expect(text).toMatch(/payments.*ready.*eu-west-1 \(out of date\)/)
  })
})

test.each([
  ['the only standby lacks a key', COLD, [], '1'],
  ['a running standby has that key', WITH_RUNNING, [], '0'],
  ['another cold standby may have it', TWO_COLD, [], '0'],
  ['both cold standbys lack it', TWO_COLD, [C], '1'],
])('if %s, KeysDiffer says whether any standby may be complete', async (_, clusters, alsoListed, value) => {
  const world = await drilledWorld({ clusters })
  for (const clusterId of alsoListed) {
    await drill(world, AP)
    await goCold(world, clusterId)
  }
  for (const region of [US, AP]) world.hsms.makeKey(region, 'customer')
  expect(keysDiffer(await fullCheck(world))).toBe(value)
})

describe('a check of a started cold cluster', () => {
  /** Gives both clusters a key, and returns the warnings of the check that follows. */
  async function checkNewKey(world: World, label: string): Promise<string[]> {
    for (const clusterId of [A, B]) world.hsms.makeKey(clusterId, label)
    await check(world)
    return warningsOf(world)
  }

  async function startedWorld(layout?: Layout): Promise<World> {
    const world = await drilledWorld(layout)
    await drill(world)
    await world.time.pass(24 * HOUR_MS)
    world.calls.all.length = 0
    return world
  }

  function countWrites({ calls }: World): number {
    return calls.matching({ name: 'PutSecretValue', label: KEY_MEMORY, region: EU }).length
  }

  test('may use five of the six writes, and then says to check again before going cold', async () => {
    const world = await startedWorld()
    for (const label of 'abcde') expect(await checkNewKey(world, label)).toEqual([])
    expect(await checkNewKey(world, 'f')).toEqual([expect.stringContaining('before you go cold')])
    await world.time.pass(HOUR_MS)
    await check(world)
    expect(warningsOf(world)).toEqual([])
    await goCold(world)
    expect(await coldNotes(world)).toEqual([])
  })

  test("doesn't warn if the write that it lacks has nothing new about that cluster's keys", async () => {
    const world = await startedWorld()
    for (const label of 'abcde') await checkNewKey(world, label)
    world.hsms.deleteKey('a', US)
    await check(world)
    expect(warningsOf(world)).toEqual([])
  })

  test("uses only the routine writes for keys that the source never had, and doesn't warn of those", async () => {
    const world = await startedWorld()
    for (const label of 'abcdef') {
      world.hsms.makeKey(EU, label)
      await check(world)
      expect(warningsOf(world)).toEqual([])
    }
    expect(countWrites(world)).toBe(3)
  })

  test('leaves a sync the write with which a deleted key stays deleted', async () => {
    const world = await startedWorld()
    for (const label of 'abcdef') await checkNewKey(world, label)
    world.hsms.makeKey(EU, 'late')
    await sync(world)
    world.hsms.deleteKey('late', EU)
    await sync(world)
    expect(world.hsms.labelsIn(EU)).not.toContain('late')
  })

  test('may use more than the routine writes for a key that the source has deleted earlier', async () => {
    const world = await startedWorld()
    world.hsms.deleteKey('leaked', US)
    await check(world)
    for (const label of 'abc') await checkNewKey(world, label)
    world.hsms.deleteKey('leaked', EU)
    await check(world)
    await goCold(world)
    expect(await coldNotes(world)).toEqual([])
  })

  test('uses only the routine writes during an outage, even for keys that the source has had', async () => {
    const labels = [...'abcdef']
    const world = await startedWorld({
      keys: [...labels, 'signing'].map((label) => ({ label, owner: USER })),
      clusters: WITH_RUNNING,
    })
    await runFailover(world, { lost: [AP] })
    await world.time.pass(24 * HOUR_MS)
    world.calls.all.length = 0
    for (const label of labels) {
      world.hsms.deleteKey(label, EU)
      await check(world)
      expect(warningsOf(world)).toEqual([])
    }
    expect(countWrites(world)).toBe(3)
  })
})

describe('a failover that starts a cold cluster', () => {
  test('names its deleted keys, and still succeeds', async () => {
    const world = await outdatedWorld()
    world.setLost(US)
    const result = await runFailover(world, { start: [EU] })
    expect(result.outcome).toBe('done')
    expect(result.regions.map(verdictOnRemaining)).toEqual([{ tone: 'ok', text: `${EU} works` }])
    expectScreen('failover-deleted-keys.txt', renderResults([result], failoverView()))
  })

  test('names those of four checks in a row, which leave it and its failback a write each', async () => {
    const labels = [...'abcdef']
    const keys = [...labels, 'signing'].map((label) => ({ label, owner: USER }))
    const world = await drilledWorld({ keys })
    for (const label of labels) {
      world.hsms.deleteKey(label, US)
      await check(world)
    }
    const { findings } = await runFailover(world, { start: [EU] })
    expect(findings.map(({ message }) => message.headline).join()).toContain('still has 4 keys')
    world.hsms.makeKey(EU, 'late')
    await runFailback(world)
    world.hsms.deleteKey('late', EU)
    await sync(world)
    expect(world.hsms.labelsIn(US)).toContain('late')
    expect(world.hsms.labelsIn(EU)).not.toContain('late')
  })

  test('learns of them from a running standby, if the cluster was never listed', async () => {
    const world = await checkedWorld({ clusters: WITH_RUNNING })
    world.hsms.deleteKey('leaked')
    await check(world)
    const { findings } = await runFailover(world, { start: [EU] })
    const notes = findings.filter(({ code }) => code === 'COLD_BEHIND')
    expect(notes.map(({ message }) => String(message))).toEqual([
      expect.stringContaining('"leaked"'),
    ])
  })

  test('says nothing of keys that nobody has deleted, and makes the same calls either way', async () => {
    const calls = []
    for (const [world, count] of [
      [await drilledWorld(), 0],
      [await outdatedWorld(), 1],
    ] as const) {
      await world.time.pass(24 * HOUR_MS)
      world.calls.all.length = 0
      const { findings } = await runFailover(world, { start: [EU] })
      expect(findings.filter(({ code }) => code === 'COLD_BEHIND')).toHaveLength(count)
      calls.push(world.calls.all.map(({ name }) => name).sort())
      await runFailback(world)
    }
    expect(calls[1]).toEqual(calls[0])
  })
})

/** Returns a checked world whose source has made "customer", and has deleted "leaked", since the last drill. */
async function outdatedWorld(): Promise<World> {
  const world = await drilledWorld()
  world.hsms.makeKey(US, 'customer')
  world.hsms.deleteKey('leaked', US)
  await check(world)
  return world
}

function keysDiffer(result: FamilyCheck): string | undefined {
  const metrics = renderPrometheus({ checkedAt, families: [result] })
  return /^lockstep_keys_differ\S* (\d)$/m.exec(metrics)?.[1]
}
