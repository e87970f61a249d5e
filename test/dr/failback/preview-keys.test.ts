import { describe, expect, test } from '@jest/globals'
import { renderKeyPreview } from '../../../src/cli/views/failover.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { FailbackRequest, FailbackResult } from '../../../src/dr/failback/failback.js'
import { errorOf } from '../../assertions/errors.js'
import { textOf } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { EU, type Layout, US, USER } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { COLD, failOverFromSource, killInStage, TWO_BY_TWO } from '../outage-steps.js'

describe("a failback's dry run", () => {
  test("lists a deleted key that a cold cluster's backup has, and changes nothing", async () => {
    const world = await rotatedWorld({ ...COLD, hooks: true })
    for (const { hsm } of world.hsms.in(US)) hsm.keys.clear()
    await failOverFromSource(world, { start: [EU] })
    const revisions = () => [US, EU].map((region) => world.state(region)?.revision)
    const before = revisions()
    world.hooks.length = 0
    expect(await screenOfDryRun(world, { yes: true })).toContain('signing')
    expect(world.hsms.labelsIn(US)).toEqual([])
    expect(revisions()).toEqual(before)
    expect(world.hooks).toEqual([])
  })

  test('lists the keys of a Region that has missed a rotation', async () => {
    const world = await failedOverWorld()
    await world.change('rotate', { skip: skipping(US) })
    expect((await failBack(world, { dryRun: true })).keys).toMatchObject([
      { label: 'newer', region: US, result: 'planned' },
    ])
  })

  test('holds back the key of --except, and refuses a typo there', async () => {
    const world = await failedOverWorld()
    expect(await screenOfDryRun(world, { except: ['newer'] })).toContain("Won't copy 1 key")
    expect((await errorOf(screenOfDryRun(world, { except: ['never'] }))).code).toBe('USAGE')
  })

  test('says that a login was refused, and never repeats that login', async () => {
    const world = await failedOverWorld()
    const byHand = new Secret('changed-by-hand')
    world.hsms.setPassword(USER, byHand, US)
    for (let run = 0; run < 7; run++)
      expect(await screenOfDryRun(world)).toContain("can't list the keys")
    expect(world.hsms.accept(USER, byHand, US)).toBe(true)
  })

  test('says that an unfinished change keeps it from listing', async () => {
    const world = await rotatedWorld()
    await killInStage(world, US)
    await failOverFromSource(world)
    expect(await screenOfDryRun(world, { takeOver: true })).toContain("can't list the keys")
  })

  test('says why it lists nothing with CMU or --no-keys', async () => {
    expect(await screenOfDryRun(await failedOverWorld({ utility: 'cmu' }))).toContain('CMU')
    expect(await screenOfDryRun(await failedOverWorld(), { keys: false })).toContain('--no-keys')
  })
})

test('a failback with --yes copies a key that only a started cold cluster has', async () => {
  const world = await rotatedWorld(COLD)
  await failOverFromSource(world, { start: [EU] })
  world.hsms.makeKey(EU, 'newer')
  expect((await failBack(world, { yes: true })).outcome).toBe('done')
  expect(world.hsms.labelsIn(US)).toContain('newer')
})

/** Returns a world whose standby has made the key `newer` during an outage. */
async function failedOverWorld(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO, ...layout })
  await failOverFromSource(world)
  world.hsms.makeKey(EU, 'newer')
  return world
}

function failBack(world: World, request: Partial<FailbackRequest>): Promise<FailbackResult> {
  world.setLost(US, false)
  return world.run((family) => failBackOne(family, { confirm: world.confirm, ...request }))
}

async function screenOfDryRun(world: World, request?: Partial<FailbackRequest>): Promise<string> {
  return textOf(renderKeyPreview([await failBack(world, { ...request, dryRun: true })]))
}
