import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView, labelKeyQuestion } from '../../../src/cli/views/failover.js'
import type { FailbackRequest, FailbackResult } from '../../../src/dr/failback/failback.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import { commandsIn, expectScreen, textOf } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { ADMIN_STATE, AP, B, EU, type Layout, US } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { failOverFromSource } from '../outage-steps.js'

const COLD_STANDBY: Layout = {
  secondAdmin: true,
  hooks: true,
  clusters: [
    { region: US, hsms: 2 },
    { region: EU, hsms: 0 },
  ],
}
const ROTATE_ADMIN = 'lockstep rotate admin payments'
const LAST_SYNC = `lockstep keys sync payments --from ${EU}`

function failBack(world: World, request?: Partial<FailbackRequest>): Promise<FailbackResult> {
  world.setLost(US, false)
  return world.run((family) => failBackOne(family, { confirm: world.confirm, ...request }))
}

/** Returns the command of the next step, and then those of the other notes. */
function tasksOf({ next, findings }: FailbackResult): string[] {
  const notes = findings.filter(
    ({ severity, remedy }) => severity === 'note' && !isDeepStrictEqual(remedy, next),
  )
  return [next, ...notes.map(({ remedy }) => remedy)].flatMap((step) => commandsIn(step)[0] ?? [])
}

function rotateAdminsOf(world: World): Promise<unknown> {
  return world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
}

/** Returns a world in which a failover has started the standby, which has missed the admins' rotation. */
async function withStartedStandby(layout?: Layout): Promise<World> {
  const world = await rotatedWorld({ ...COLD_STANDBY, ...layout })
  if (layout?.secondAdmin !== false) await rotateAdminsOf(world)
  await failOverFromSource(world, { start: [EU] })
  return world
}

test('a failback from a started cluster is done, and names rotate admin before a last sync', async () => {
  const result = await failBack(await withStartedStandby())
  expect(result.outcome).toBe('done')
  expect(tasksOf(result)).toEqual([ROTATE_ADMIN, LAST_SYNC])
  expectScreen('failback-admins.txt', renderResults([result], failbackView()))
})

describe('a failback names no rotate admin', () => {
  test('if the admins were never rotated', async () => {
    const world = await rotatedWorld(COLD_STANDBY)
    await failOverFromSource(world, { start: [EU] })
    expect(tasksOf(await failBack(world))).toEqual([LAST_SYNC])
  })

  test('if their last rotation has reached the cold cluster', async () => {
    const world = await withStartedStandby()
    await failBack(world)
    await rotateAdminsOf(world)
    await failOverFromSource(world)
    expect(tasksOf(await failBack(world))).toEqual([LAST_SYNC])
  })

  test("unless it can't read admin-state at its end", async () => {
    const world = await rotatedWorld(COLD_STANDBY)
    await failOverFromSource(world, { start: [EU] })
    world.calls.at(
      { name: 'GetSecretValue', secret: ADMIN_STATE },
      (call) => {
        if (world.state(EU)?.outages.at(-1)?.ended && !world.state(EU)?.lease) call.fault = 'deny'
      },
      'always',
    )
    expect(tasksOf(await failBack(world))).toContain(ROTATE_ADMIN)
  })
})

test('a failback with CMU ends with copying keys by hand', async () => {
  const result = await failBack(await withStartedStandby({ utility: 'cmu', secondAdmin: false }))
  expectScreen('failback-cmu.txt', renderResults([result], failbackView()))
})

test('an unfinished rotation comes before rotate admin and the last sync', async () => {
  const clusters = [...(COLD_STANDBY.clusters ?? []), { region: AP, hsms: 2 }]
  const world = await rotatedWorld({ ...COLD_STANDBY, clusters })
  await rotateAdminsOf(world)
  await world.change('rotate', { pauseBefore: AP })
  await failOverFromSource(world, { start: [EU] })
  expect(tasksOf(await failBack(world))).toEqual([
    'lockstep rotate resume payments',
    ROTATE_ADMIN,
    `${LAST_SYNC} --from ${AP}`,
  ])
})

test("the inactive user's missed rotation comes before rotate admin and the last sync", async () => {
  const world = await withStartedStandby({ alternate: true })
  await world.change('rotate', { skip: skipping(US) })
  await world.change('rotate', { skip: skipping(US) })
  expect(tasksOf(await failBack(world))).toEqual([
    'lockstep rotate start payments',
    ROTATE_ADMIN,
    LAST_SYNC,
  ])
})

test.each<[string, Layout, Partial<FailbackRequest>, string[]]>([
  ['without admin-state names no rotate admin', { secondAdmin: false }, {}, [LAST_SYNC]],
  ['with CMU names no sync', { utility: 'cmu' }, {}, [ROTATE_ADMIN]],
  ['with --no-keys, which may have no route, names neither', {}, { keys: false }, []],
  ['that is a dry run names only itself', {}, { dryRun: true }, ['lockstep dr failback payments']],
])('a failback %s', async (_, layout, request, tasks) => {
  expect(tasksOf(await failBack(await withStartedStandby(layout), request))).toEqual(tasks)
})

test("the last sync leaves out the family's keys that the failback has left out", async () => {
  const world = await withStartedStandby({ secondAdmin: false })
  world.hsms.makeKey(B, 'destroyed')
  const result = await failBack(world, { all: true, except: ['destroyed', 'of-another-family'] })
  expect(tasksOf(result)).toEqual([`${LAST_SYNC} --except destroyed`])
  expectScreen('failback-except.txt', renderResults([result], failbackView()))
})

test('if a key appears during a failback, both of its syncs leave the retired key out', async () => {
  const world = await withStartedStandby({ secondAdmin: false })
  for (const label of ['retired', 'new']) world.hsms.makeKey(B, label)
  world.calls.at({ name: 'replicateKey' }, () => world.hsms.makeKey(B, 'late'))
  const result = await failBack(world, { except: ['retired'] })
  const sync = expect.stringMatching(/keys sync .* --except retired$/)
  expect(commandsIn(renderResults([result], failbackView()))).toEqual([sync, sync])
  expect(world.hsms.labelsIn(US)).toEqual(['new'])
})

test('a failback names neither rotate admin nor going cold while another Region is still lost', async () => {
  const world = await withStartedStandby({
    clusters: [...(COLD_STANDBY.clusters ?? []), { region: AP, hsms: 2 }],
  })
  const result = await failBack(world, { skip: skipping(AP) })
  expect(tasksOf(result)).not.toContain(ROTATE_ADMIN)
  expect(textOf(renderResults([result], failbackView()))).not.toContain('Go cold again')
})

test.each([
  ['cloudhsm-cli', true, /rotate resume.*And: .*lockstep keys sync/s],
  ['cmu', true, /rotate resume.*And: .*Copy keys with CMU/s],
  ['cloudhsm-cli', false, /rotate resume(?!.*And:)/s],
] as const)('only copying keys follows an unfinished rotation (%s, keys: %s)', async (utility, keys, steps) => {
  const clusters = [...(COLD_STANDBY.clusters ?? []), { region: AP, hsms: 2 }]
  const world = await rotatedWorld({ ...COLD_STANDBY, clusters, utility })
  await world.change('rotate', { pauseBefore: AP })
  await failOverFromSource(world, { start: [EU] })
  const screen = textOf(renderResults([await failBack(world, { keys })], failbackView()))
  expect(screen).toMatch(steps)
  expect(screen).toContain('AWS charges')
  expect(screen).not.toContain('Go cold again')
})

test.each<[string, Layout, Partial<FailbackRequest>, string]>([
  ['with CMU', { utility: 'cmu', secondAdmin: false }, {}, 'Copy keys with CMU'],
  ['with --no-keys', {}, { keys: false }, 'their keys are safe'],
])("a failback's `next` is its screen's first step %s", async (_, layout, request, words) => {
  const result = await failBack(await withStartedStandby(layout), request)
  expect(result.next?.instruction).toContain(words)
  expect(textOf(renderResults([result], failbackView()))).toMatch(new RegExp(`Next: .*${words}`))
})

test('the questions about keys are counted only if there are several families', () => {
  expect(labelKeyQuestion('cards', ['cards'], 1)).toBe('cards')
  expect(labelKeyQuestion('cards', ['ledger', 'cards'], 3)).toBe('cards (2 of 3)')
})
