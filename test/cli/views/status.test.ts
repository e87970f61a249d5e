// What `status` says about a run that is at work, was killed on another host, or has paused.

import { describe, expect, test } from '@jest/globals'
import { renderStatus } from '../../../src/cli/views/status.js'
import { formatMinute } from '../../../src/core/text/format.js'
import { readStatus } from '../../../src/status/status-report.js'
import { expectScreen, textOf } from '../../assertions/screens.js'
import { isHook } from '../../world/calls.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { EU, US } from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const LAYOUT = { ...TWO_REGIONS, hooks: true }

describe("another host's run", () => {
  test('counts as killed or cut off once it has missed a renewal, which leaves the step as it is', async () => {
    const world = await rotatedWorld(LAYOUT)
    await world.time.pass(DAY)
    world.calls.at({ name: 'setPassword' }, 'kill-before')
    await world.startChange('rotate').stopped()
    await world.time.pass(8 * MINUTE)
    const { next } = await world.run(readStatus)
    expectScreen('status-in-use.txt', await screenOf(world))
    await world.time.pass(2 * MINUTE)
    expectScreen('status-missed-renewal.txt', await screenOf(world))
    expect((await world.run(readStatus)).next).toEqual(next)
    await world.time.pass(DAY)
    expect(await screenOf(world)).toContain('was killed or cut off from AWS')
    expect(await screenOf(world)).not.toMatch(/In use|run's log/)
  })

  test('never looks killed while it hangs in a hook, even for hours', async () => {
    const world = await worldWithHangingRun()
    for (let minute = 0; minute < 180; minute++) {
      expect(await screenOf(world)).toContain('is running or was killed')
      await world.time.pass(MINUTE - 1000)
    }
  })

  test("doesn't look killed because it can't renew one of its leases", async () => {
    const world = await worldWithHangingRun()
    world.calls.at({ name: 'PutSecretValue', region: EU }, 'deny', 'always')
    await world.time.pass(12 * MINUTE)
    const { regions } = await world.run(readStatus)
    expect(Date.parse(regions[1]?.inUse?.until ?? '') - world.time.now()).toBeLessThan(7 * MINUTE)
    expect(await screenOf(world)).not.toContain('probably')
    expect(await screenOf(world)).toContain(`ends ${formatMinute(regions[0]?.inUse?.until ?? '')}`)
  })

  test("isn't dated by the last rotation if it's a repair", async () => {
    const world = await rotatedWorld(LAYOUT)
    world.calls.at({ name: 'after-change' }, 'suspend')
    await world.startChange('repair', { restart: true }).stopped()
    const screen = await screenOf(world)
    expect(screen).toContain('lease ends')
    expect(screen).not.toMatch(/began|log/)
  })
})

describe("the pointer to a run's log", () => {
  test('stands under a stage that was undone, of which the state keeps no error', async () => {
    expect(await screenOf(await worldAfterFailedHook())).toMatch(/^The run's log .* hook/m)
  })

  test("stays if the run that paused couldn't release one of its leases", async () => {
    const world = await rotatedWorld(LAYOUT)
    world.calls.at({ name: 'before-change' }, (call) => {
      call.fault = 'deny'
      world.setLost(EU)
    })
    await world.change('rotate')
    world.setLost(EU, false)
    await world.time.pass(DAY)
    expect(world.state(EU)?.lease).not.toBeNull()
    expect(await screenOf(world)).toMatch(/is unfinished.*The run's log/s)
  })

  test("isn't shown once the change has ended", async () => {
    const world = await worldAfterFailedHook()
    await world.change('resume')
    expect(await screenOf(world)).not.toContain("run's log")
  })

  test("isn't shown while a Region seems lost, or the family is failed over", async () => {
    const world = await worldAfterFailedHook()
    world.setLost(US)
    expect(await screenOf(world)).not.toContain("run's log")
    await world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
    world.setLost(US, false)
    expect((await world.run(readStatus)).unfinished).toBe('rotate')
    expect(await screenOf(world)).not.toContain("run's log")
  })
})

async function worldWithHangingRun(): Promise<World> {
  const world = await rotatedWorld(LAYOUT)
  world.calls.latencyMs = (call) => (isHook(call) ? DAY : 50)
  world.startChange('rotate')
  await world.time.pass(MINUTE)
  return world
}

async function worldAfterFailedHook(): Promise<World> {
  const world = await rotatedWorld(LAYOUT)
  world.calls.at({ name: 'before-change' }, 'deny')
  expect((await world.change('rotate')).undone).toEqual([US])
  return world
}

async function screenOf(world: World): Promise<string> {
  const screen = textOf(renderStatus([await world.run(readStatus)]))
  return screen.replace(/\S+, process \d+, run \w+/, 'HOLDER')
}
