import { describe, expect, test } from '@jest/globals'
import { type FamilyKeys, listKeysOfFamilies } from '../../src/check/list-keys.js'
import { drawLines } from '../../src/cli/render/lines.js'
import { renderKeyList } from '../../src/cli/views/key-list.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { Skip } from '../../src/core/model/skip.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { Families } from '../../src/family/context/families.js'
import { openFamily } from '../../src/family/context/family.js'
import { readinessOf } from '../../src/family/results/findings.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen, textOf } from '../assertions/screens.js'
import { COLD, check, checkedWorld, KEYS, runFailover, WARM } from '../family/keys/key-steps.js'
import { skipping } from '../harness/skip.js'
import { ADMIN, ADMIN_SECRET, AP, EU, INACTIVE, KEY_MEMORY, US, USER } from '../world/layout.js'
import { asFamilies } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'
import { drill, drilledWorld, goCold } from './cold-steps.js'

const SHARED_KEYS = KEYS.map((key) => ({ ...key, sharedWith: [INACTIVE] }))

test('keys that are the same everywhere have no finding and no step, even if the admin is locked', async () => {
  const world = await checkedWorld({ clusters: WARM })
  world.hsms.lock(ADMIN)
  const report = await list(world)
  expect(report).toMatchObject({ findings: [], next: null })
  expect(statesOf(report)).toEqual({ leaked: 'present present', signing: 'present present' })
})

test('keys with a gap come last, and the list remembers nothing, and needs no admin', async () => {
  const world = await checkedWorld({ clusters: WARM })
  world.hsms.makeKey(US, 'customer')
  world.hsms.deleteKey('leaked', US)
  world.calls.all.length = 0
  expectScreen('keys-list.txt', screenOf(await list(world)))
  for (const pattern of [
    { name: 'PutSecretValue', label: KEY_MEMORY },
    { secret: ADMIN_SECRET },
    { user: ADMIN },
  ] as const)
    expect(world.calls.matching(pattern)).toEqual([])
})

test.each<[string, string, (world: World) => unknown]>([
  ['has other attributes', 'present differs', ({ hsms }) => hsms.setAttributes({ sign: true }, EU)],
  ['was renamed', 'present differs', ({ hsms }) => hsms.setAttributes({ label: 'other' }, EU)],
  [
    'lacks an HSM',
    'present partial',
    ({ hsms }) => hsms.deleteKey('signing', hsms.in(EU)[0]?.hsmId),
  ],
  ["isn't shared", 'present unshared', ({ hsms }) => hsms.shareKeys([], EU)],
])('a key that %s on the standby is "%s"', async (_, states, change) => {
  const keys = SHARED_KEYS.slice(1)
  const world = await checkedWorld({ clusters: WARM, users: [USER, INACTIVE], keys })
  change(world)
  const report = await list(world)
  expect(statesOf(report)).toEqual({ signing: states })
  expect(commandsIn(report.next)).toEqual(['lockstep check payments'])
})

test('a key that only a standby has is unproven if that was never listed', async () => {
  const world = await rotatedWorld({ clusters: WARM })
  world.hsms.makeKey(EU, 'old')
  expect(statesOf(await list(world))).toEqual({ old: 'missing unproven' })
})

test('a key that the next rotation shares with the inactive user is present', async () => {
  const world = await checkedWorld({ clusters: WARM, alternate: true, keys: SHARED_KEYS })
  await world.change('rotate')
  for (const region of [US, EU]) world.hsms.makeKey(region, 'new')
  const report = await list(world)
  expect([statesOf(report)['new'], report.next]).toEqual(['present present', null])
})

describe('a cold Region', () => {
  test('shows its last listing, which is no reason to fail', async () => {
    const world = await drilledWorld({ backupRegions: [AP] })
    await drill(world)
    world.hsms.deleteKey('leaked', EU)
    await check(world)
    await goCold(world)
    world.hsms.makeKey(US, 'customer')
    const report = await list(world)
    expect([readinessOf(report.findings), report.next]).toEqual(['ready', null])
    expectScreen('keys-list-cold.txt', screenOf(report))
  })

  test('has its own keys left out, which the screen says even without a listing', async () => {
    const world = await checkedWorld({ clusters: COLD, keys: [] })
    expect(textOf(screenOf(await list(world)))).toContain('only a cold cluster has are left out')
  })
})

describe('an incomplete list', () => {
  test("names the inactive user that can't log in", async () => {
    const world = await checkedWorld({ clusters: WARM, alternate: true, keys: SHARED_KEYS })
    await world.change('rotate')
    world.hsms.lock(INACTIVE)
    const report = await list(world)
    expect(readinessOf(report.findings)).toBe('not-ready')
    expect(textOf(screenOf(report))).toMatch(new RegExp(`may be incomplete.*${INACTIVE}`, 's'))
  })

  test('names the inactive user whose password lockstep has yet to set, which is no failure', async () => {
    const report = await list(new World({ clusters: WARM, alternate: true, keys: SHARED_KEYS }))
    expect(report.next).toBeNull()
    expect(textOf(screenOf(report))).toMatch(
      new RegExp(`may be incomplete.*keys of ${INACTIVE}`, 's'),
    )
  })

  test("says why a cluster wasn't listed", async () => {
    const world = await checkedWorld({ clusters: WARM })
    world.hsms.setReachable(EU, false)
    const report = await list(world)
    expect(report.findings.map(({ code }) => code)).toEqual(['HSM_UNREACHABLE'])
    expect(statesOf(report)['signing']).toBe('present unknown')
  })

  test.each([
    'skipped',
    'lost',
  ])('has no tick, but is no failure, if a Region is %s', async (how) => {
    const world = await checkedWorld({ clusters: WARM })
    if (how === 'lost') await runFailover(world)
    const report = await list(world, how === 'skipped' ? skipping(US) : undefined)
    expect(report.next).toBeNull()
    expect(textOf(screenOf(report))).toMatch(/^\? .*may be incomplete.*\n! .*us-east-1/s)
  })
})

describe('a family whose keys lockstep can never list', () => {
  test('is a mistake of usage on its own', async () => {
    const world = await rotatedWorld({ utility: 'cmu' })
    expect((await errorOf(list(world))).code).toBe('USAGE')
  })

  test('is only a note among others, unlike a name that the file lacks', async () => {
    const world = await checkedWorld({ clusters: WARM })
    const reports = await world.run(async (family) => {
      const ops = {
        ...family.settings,
        name: 'ops',
        users: [{ type: 'CO', name: 'alice' }],
      } as const
      const families = await Families.open(['ops', 'payments', 'typo'], async (name) => {
        if (name === 'typo') throw new LockstepError('USAGE', 'there is no such family')
        return name === 'ops' ? openFamily(ops, family.io) : family
      })
      return listKeysOfFamilies(families)
    })
    expect(reports.map(({ findings }) => readinessOf(findings))).toEqual([
      'ready',
      'ready',
      'unknown',
    ])
  })
})

describe('a label', () => {
  const LONG = ['a', 'b'].map((middle) => `${'x'.repeat(60)}${middle}${'y'.repeat(60)}`)

  async function linesAt(width: number, labels: readonly string[]): Promise<string[]> {
    const world = await rotatedWorld()
    for (const [index, label] of labels.entries())
      for (const region of [US, EU, AP]) world.hsms.makeKey(region, label, { seed: `${index}` })
    const blocks = renderKeyList([await list(world)], width)
    const stream = { isTTY: Number.isFinite(width), columns: width }
    return drawLines(blocks, NO_GLOBAL_FLAGS, stream).filter((line) => line.includes('secret'))
  }

  test('is shortened only to fit a terminal, and gets its reference if it then looks like another', async () => {
    const labels = [...LONG, '鍵'.repeat(40), `start-${'z'.repeat(90)}-end`]
    const rows = await linesAt(100, labels)
    expect(rows.map((row) => row.match(/present/g)?.length)).toEqual([3, 3, 3, 3])
    expect(rows.filter((row) => /^x+\.\.\.y+ 0x/.test(row))).toHaveLength(2)
    expect(rows.filter((row) => /^start-z+\.\.\.z+-end {2}/.test(row))).toHaveLength(1)
    const piped = await linesAt(Number.POSITIVE_INFINITY, labels)
    expect(piped.map((row) => row.split('  ')[0]).sort()).toEqual(labels.toSorted())
  })

  test('gets its reference if it is empty or repeated, and controls no terminal', async () => {
    const rows = await linesAt(Number.POSITIVE_INFINITY, ['', 'twin', 'twin', 'z\u001b[2J\nNext:'])
    expect(rows.map((row) => row.split('  ')[0]?.replace(/0x\w+/, 'REF'))).toEqual([
      'REF',
      'twin REF',
      'twin REF',
      String.raw`z\x1b[2J\nNext:`,
    ])
  })
})

async function list(world: World, skip?: Skip): Promise<FamilyKeys> {
  const [report] = await world.run(async (family) =>
    listKeysOfFamilies(await asFamilies(family, skip)),
  )
  return report as FamilyKeys
}

function screenOf(report: FamilyKeys): ReturnType<typeof renderKeyList> {
  return renderKeyList([report], Number.POSITIVE_INFINITY)
}

/** Returns each key's states by its label, such as `present missing`. */
function statesOf({ keys }: FamilyKeys): Record<string, string> {
  return Object.fromEntries(keys.map(({ label, states }) => [label, states.join(' ')]))
}
