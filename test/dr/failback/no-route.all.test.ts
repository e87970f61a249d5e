import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import type { FailbackRequest } from '../../../src/dr/failback/failback.js'
import { errorOf } from '../../assertions/errors.js'
import { commandsIn, expectScreen, stepText } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { B, EU, type Layout, US } from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, World } from '../../world/world.js'
import { COLD, failOverFromSource, killInStage, MINUTE, TWO_BY_TWO } from '../outage-steps.js'

describe.each(['cloudhsm-cli', 'cmu'] as const)('without a route, and with %s', (utility) => {
  test("a failback with --no-keys sets the newest password, and doesn't contact the standby", async () => {
    const world = await startedStandby({ utility, hooks: true })
    await world.change('rotate', { skip: skipping(US) })
    moveToSourceHost(world)
    expect(await failBack(world, { keys: false })).toMatchObject({ outcome: 'done', isOver: true })
    expect(world.calls.matching({ name: 'open', region: EU })).toEqual([])
    expect(world.applicationsWork(US)).toBe(true)
    expect(world.state(US)?.lastPublished).toBe(world.state(EU)?.lastPublished)
  })

  test("a failback's error names --no-keys and its cost", async () => {
    const world = await startedStandby({ utility })
    moveToSourceHost(world)
    const { remedy } = await errorOf(failBack(world))
    expect(commandsIn(remedy)[0]).toBe('lockstep dr failback payments --no-keys')
    expect(stepText(remedy)).toContain('stay behind')
  })
})

describe('a failback with --no-keys', () => {
  test("says that it hasn't checked the standby, and doesn't claim that it works", async () => {
    const world = await startedStandby({ secondAdmin: true })
    moveToSourceHost(world)
    const result = await failBack(world, { keys: false })
    expect(result.regions.find(({ region }) => region === EU)?.works).toBeNull()
    expectScreen('failback-no-route.txt', renderResults([result], failbackView()))
  })

  test.each<Layout>([
    { alternate: true },
    { secrets: 'none' },
  ])('needs no route with %j', async (layout) => {
    const world = await startedStandby(layout)
    moveToSourceHost(world)
    expect(await failBack(world, { keys: false })).toMatchObject({ outcome: 'done', isOver: true })
  })

  test('needs no route to the source of a family that was never rotated', async () => {
    const world = new World({ clusters: TWO_BY_TWO })
    await world.run((family) => failOverOne(family, { lost: [EU], confirm: world.confirm }))
    world.hsms.setReachable(US, false)
    expect((await failBack(world, { keys: false })).isOver).toBe(true)
  })

  test("starts a remaining Region that is stopped, and so isn't suggested for it", async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO, hooks: true })
    await killInStage(world, EU)
    await failOverFromSource(world, { confirm: async () => false })
    await world.time.pass(20 * MINUTE)
    moveToSourceHost(world)
    expect(stepText((await errorOf(failBack(world))).remedy)).not.toContain('--no-keys')
    expect(world.applicationsWork(EU)).toBe(false)

    world.hsms.setReachable(EU, true)
    await failBack(world, { keys: false })
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test("doesn't split the passwords of a family without a secret", async () => {
    const world = await rotatedWorld({ clusters: TWO_BY_TWO, secrets: 'none' })
    await world.change('rotate', { skip: skipping(EU) })
    await failOverFromSource(world)
    moveToSourceHost(world)
    expect((await errorOf(failBack(world, { keys: false }))).code).toBe('HSM_UNREACHABLE')

    // This is the way out that docs/troubleshooting.md describes.
    world.hsms.setReachable(US, false)
    world.hsms.setReachable(EU, true)
    await world.change('rotate', { isInteractive: true })
    moveToSourceHost(world)
    expect((await failBack(world, { keys: false })).isOver).toBe(true)
    expect(world.state(US)?.lastPublished).toBe(world.state(EU)?.lastPublished)
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test("isn't suggested if another HSM of the standby answers", async () => {
    const world = await startedStandby({ utility: 'cloudhsm-cli' })
    world.setLost(US, false)
    for (const hsm of world.hsms.in(B).slice(1)) hsm.isReachable = false
    expect(stepText((await errorOf(failBack(world))).remedy)).not.toContain('--no-keys')
  })
})

test("a failback on the standby's host ends with one instruction, which mentions the record", async () => {
  const world = await startedStandby({ utility: 'cloudhsm-cli' })
  world.setLost(US, false)
  world.hsms.setReachable(US, false)
  const { remedy } = await errorOf(failBack(world))
  expect(commandsIn(remedy)).toEqual(['lockstep dr failback payments'])
  expect(stepText(remedy).match(/fail back|--out/g)).toEqual(['fail back', '--out'])
})

test("after a failback without a route, a check says to delete the standby's HSMs", async () => {
  const world = await startedStandby({})
  moveToSourceHost(world)
  await failBack(world, { keys: false })
  expect(stepText((await world.run(checkFamily)).next)).toContain('delete its HSMs')
  expect(stepText((await errorOf(world.change('rotate'))).remedy)).toContain('delete its HSMs')
})

test("a failback with --no-keys doesn't suggest that a warm Region's HSMs should go", async () => {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO })
  await failOverFromSource(world)
  moveToSourceHost(world)
  const { findings } = await failBack(world, { keys: false })
  expect(findings.map(({ message }) => String(message))).toContain(
    `lockstep didn't check the HSMs in ${EU}`,
  )
})

async function startedStandby(layout: Layout): Promise<World> {
  const clusters = [
    { region: US, hsms: 2 },
    { region: EU, hsms: 0 },
  ]
  const world = await rotatedWorld({ ...COLD, clusters, ...layout })
  await failOverFromSource(world, { start: [EU] })
  return world
}

/** Brings the source's Region back, and lets the next commands reach only its HSMs. */
function moveToSourceHost(world: World): void {
  world.setLost(US, false)
  world.hsms.setReachable(EU, false)
  world.calls.all.length = 0
}

function failBack(world: World, flags: Partial<FailbackRequest> = {}) {
  return world.run((family) => failBackOne(family, { confirm: world.confirm, ...flags }))
}
