import { describe, expect, test } from '@jest/globals'
import { checkFamilies } from '../../src/check/check-family.js'
import { changeView } from '../../src/cli/views/change-result.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import type { RegionName } from '../../src/core/ids.js'
import { commandsAsText } from '../../src/core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { failBack } from '../../src/dr/failback/failback.js'
import { failOver } from '../../src/dr/failover/failover.js'
import type { Families } from '../../src/family/context/families.js'
import { syncKeys } from '../../src/key-sync/sync-keys.js'
import { rotateAll } from '../../src/rotation/rotate-all.js'
import { readStatusReport } from '../../src/status/status-report.js'
import { commandsIn } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import type { Call, Fault } from '../world/calls.js'
import { A, AP, B, C, EU, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'

const EVERYWHERE = [0, 1, 2]
const decline = async () => false

test.each<[string, (families: Families) => Promise<unknown>]>([
  ['the status', readStatusReport],
  ['a check', checkFamilies],
  ['a rotation', (families) => rotateAll(families, { confirm: decline })],
])('after %s, families that have lost the same Region get one failover, whatever a family elsewhere does', async (_, command) => {
  const { world, failoversOf } = await rotatedFamilies({ a: EVERYWHERE, b: [0, 1], c: [1, 2] })
  world.setLost(US)
  expect(await failoversOf(command)).toEqual([`--all --lost ${US}`])
})

test.each<[string, (families: Families) => Promise<unknown>]>([
  ['a failback', (families) => failBack(families, { confirm: decline, confirmKeys: decline })],
  [
    'a sync',
    (families) => syncKeys(families, { from: [EU], to: [US], dryRun: false, confirm: decline }),
  ],
])('after %s, families that have lost the same second Region get one failover', async (_, command) => {
  const { world, lose, failoversOf } = await rotatedFamilies({ a: EVERYWHERE, b: EVERYWHERE })
  for (const name of ['a', 'b']) await lose(name, [US])
  world.setLost(AP)
  expect(await failoversOf(command)).toEqual([`--all --lost ${US} --lost ${AP}`])
})

test('an unfinished failover is repeated for all families if they have lost the same', async () => {
  const { world, open } = await rotatedFamilies({ a: EVERYWHERE, b: EVERYWHERE })
  world.hsms.lock('a')
  const [result] = await world.run(async (family) => {
    const families = await open(family, ['a', 'b'], skipping(US), { isWholeFile: true })
    return failOver(families, { lost: [US], all: true, confirm: decline })
  })
  expect(result?.next?.command).toMatchObject({ args: [], flags: { all: true, lost: [US] } })
})

test.each<[string, (families: Families) => Promise<unknown>]>([
  ['the status', readStatusReport],
  ['a check', checkFamilies],
])('%s names each family if one has lost more Regions', async (_, command) => {
  const { world, lose, failoversOf } = await rotatedFamilies({ a: EVERYWHERE, b: EVERYWHERE })
  await lose('b', [US])
  world.setLost(AP)
  expect(await failoversOf(command)).toEqual([`a --lost ${AP}`, `b --lost ${US} --lost ${AP}`])
})

test.each([
  ['has lost more Regions, and works', [US, AP]],
  ['still uses the lost Region', []],
])('a second failover names its family if another %s', async (_, lost) => {
  const { world, lose, failoversOf } = await rotatedFamilies({ a: EVERYWHERE, b: EVERYWHERE })
  await lose('a', [US])
  if (lost.length > 0) await lose('b', lost)
  world.hsms.lock('a')
  // The first family has chosen its step before the second is read.
  world.calls.latencyMs = ({ secret }) => (secret === 'b' ? 2000 : 10)
  expect(await failoversOf(checkFamilies)).toEqual([`a --lost ${US}`])
  expect(
    await failoversOf((families) => failOver(families, { lost: [], all: true, confirm: decline })),
  ).toEqual([`a --lost ${US}`])
})

test("a failover that is narrowed to one family names only that family's Regions", async () => {
  const { world, failoversOf } = await rotatedFamilies({ a: [0, 1], b: [0, 2] })
  world.hsms.lock('a', US)
  const request = { lost: [EU, AP], all: true, confirm: decline }
  expect(await failoversOf((families) => failOver(families, request))).toEqual([`a --lost ${EU}`])
})

describe("if one family's HSMs fall silent during a rotation of all", () => {
  /** Rotates three families, and cuts these clusters off at the `before-change` of the last, `b`. */
  async function failoversAfter(silent: readonly string[], alsoDo?: Fault): Promise<string[]> {
    const layout = { hooks: true, settings: { stages: [[US], [EU]] } }
    const { world, run, open } = manyFamilies({ a: [0, 3, 4], c: [2, 4], b: [1, 4] }, layout)
    await run()
    const isOfSecond = () => world.state(US, 'b')?.changing
    function cutOff(call: Call): void {
      if (!isOfSecond()) return
      for (const clusterId of silent) world.hsms.setReachable(clusterId, false)
      call.fault = alsoDo
    }
    world.calls.at({ name: 'before-change', region: US }, cutOff, 'always')
    const results = await world.run(async (family) =>
      rotateAll(await open(family, ['a', 'c', 'b'], undefined, { isWholeFile: true }), {
        confirm: world.confirm,
      }),
    )
    return commandsIn(renderResults(results, changeView())).filter((line) =>
      line.includes('failover'),
    )
  }

  test("the step names that family, if another's HSMs answer there", async () => {
    expect(await failoversAfter([B])).toEqual([`lockstep dr failover b --lost ${US}`])
  })

  test('it does so too if a hook has failed first', async () => {
    expect(await failoversAfter([B], 'partial')).toEqual([`lockstep dr failover b --lost ${US}`])
  })

  test("the step is for all families, if the others' HSMs are silent too", async () => {
    expect(await failoversAfter([A, B, C])).toEqual([`lockstep dr failover --all --lost ${US}`])
  })

  test('a family that has had its turn gets a step too, if its HSMs are silent', async () => {
    expect(await failoversAfter([A, B])).toEqual(
      ['b', 'a'].map((name) => `lockstep dr failover ${name} --lost ${US}`),
    )
  })
})

/** Creates and rotates families. Their clusters 0, 1 and 2 are in `US`, `EU` and `AP`. */
async function rotatedFamilies(clustersOf: Record<string, number[]>) {
  const names = Object.keys(clustersOf)
  const clusters = [US, EU, AP].map((region) => ({ region, hsms: 1 }))
  const { world, run, open } = manyFamilies(clustersOf, { clusters })
  await run()

  function lose(name: string, lost: RegionName[]) {
    return world.run(async (family) =>
      failOver(await open(family, [name], skipping(...lost)), { lost, confirm: world.confirm }),
    )
  }

  /** Runs a command for all families, and returns the arguments of every failover in its JSON. */
  async function failoversOf(command: (families: Families) => Promise<unknown>) {
    const result = await world.run(async (family) =>
      command(await open(family, names, undefined, { isWholeFile: true })),
    )
    const json = JSON.stringify(result, commandsAsText(NO_GLOBAL_FLAGS))
    return [...new Set(json.match(/(?<=lockstep dr failover )[^"]*/g))]
  }
  return { world, open, lose, failoversOf }
}
