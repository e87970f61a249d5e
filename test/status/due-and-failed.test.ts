// What `status` and `check` say of a rotation that is due, of a hook that has failed, and of a new HSM.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderCheck } from '../../src/cli/views/check.js'
import { renderStatus } from '../../src/cli/views/status.js'
import type { Skip } from '../../src/core/model/skip.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { readStatusReport } from '../../src/status/status-report.js'
import { commandsIn, expectScreen, textOf } from '../assertions/screens.js'
import { sync } from '../family/keys/key-steps.js'
import { skipping } from '../harness/skip.js'
import { journaledChange, startJournaled } from '../world/journal.js'
import { B, EU, type Layout, US, USER } from '../world/layout.js'
import { asFamilies, failBackOne, failOverOne } from '../world/recovery.js'
import { rotatedWorld, type World } from '../world/world.js'

const DAY_MS = 86_400_000
const FIX_HOOK = /^Next: fix the hook first/m

describe('a rotation that is due', () => {
  test('is left to its job, but the family is no longer up to date', async () => {
    const world = await worldAfterDays(89)
    expect(await statusOf(world)).toContain('up to date')
    await world.time.pass(DAY_MS)
    expect(await statusOf(world)).toContain('The rotation of payments is due')
    expect(await statusOf(world)).not.toMatch(/up to date|Next/)
  })

  test.each([
    [90, 'is due, and you skipped'],
    [99, 'is overdue, and you skipped'],
  ])('is named on day %i, even with --skip', async (days, words) => {
    expect(await statusOf(await worldAfterDays(days), skipping(EU))).toContain(words)
  })

  test('is advised if its last attempt has failed, once the cause is cured', async () => {
    const world = await worldAfterDays(90)
    await failToRotate(world)
    expectScreen('status-failed-attempt.txt', await statusOf(world))
    await journaledChange(world, 'rotate')
    expect(await statusOf(world)).not.toMatch(/failed|Next/)
  })

  test("that a rollback holds back isn't called a failure", async () => {
    const world = await worldAfterDays(90)
    await world.change('rotate')
    await world.change('rollback')
    const job = startJournaled(world, { name: 'rotate start' }, (family) =>
      rotateIfDue(family, { confirm: world.confirm }),
    )
    expect(await job.result()).toMatchObject({ outcome: 'blocked' })
    expect(await statusOf(world)).not.toMatch(/blocked|Next/)
  })

  test("isn't blamed on an attempt from long before", async () => {
    const world = await worldAfterDays(80)
    await failToRotate(world)
    await world.time.pass(10 * DAY_MS)
    expect(await statusOf(world)).not.toMatch(/failed|Next/)
  })
})

describe('the step begins with fixing the hook', () => {
  test('after after-change has failed', async () => {
    const world = await worldAfterDays(1)
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    expect(await statusOf(world)).toMatch(FIX_HOOK)
    expect(await checkOf(world)).toMatch(FIX_HOOK)
  })

  test('after an undo, whose error only the journal has', async () => {
    const world = await worldAfterDays(1)
    world.calls.at({ name: 'before-change', region: EU }, 'deny')
    await journaledChange(world, 'rotate')
    expect(await statusOf(world)).toMatch(FIX_HOOK)
  })

  test.each([
    ['failback', US, /^Next: fix the hook first.*\n.*dr failback/m],
    ['failover', EU, /^Next: fix the hook first.*\n.*dr failover/m],
  ])('after it has failed in a %s', async (command, region, step) => {
    const world = await worldAfterDays(1)
    const { confirm } = world
    world.hsms.lock(USER, region)
    world.calls.failAfterChange(region)
    world.setLost(US, command === 'failover')
    await world.run((family) => failOverOne(family, { lost: [US], confirm }))
    if (command === 'failback') await world.run((family) => failBackOne(family, { confirm }))
    expect(await statusOf(world)).toMatch(step)
    expect(await checkOf(world)).toMatch(step)
  })

  test('neither after a pause that a person has asked for, nor before a first failover', async () => {
    const world = await worldAfterDays(1)
    await journaledChange(world, 'rotate', { pauseBefore: EU })
    expect(await statusOf(world)).not.toMatch(FIX_HOOK)
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'resume')
    world.setLost(US)
    expect(await statusOf(world)).toMatch(/^Next: if you have lost/m)
  })
})

describe('a new HSM', () => {
  test('is named by a check, which advises a repair until that has run', async () => {
    const world = await worldAfterDays(1)
    const { hsmId } = world.hsms.add(B)
    expect(await checkOf(world)).toMatch(
      new RegExp(`is ready.*AWS added ${hsmId}.*lockstep repair`, 's'),
    )
    await world.change('repair')
    expect(await checkOf(world)).not.toMatch(/AWS added|Next/)
  })

  test('hides neither a rollback nor an overdue rotation', async () => {
    const world = await worldAfterDays(99)
    world.hsms.add(B)
    expect(await statusOf(world)).toMatch(/is overdue.*A new HSM may lack/s)
    await world.change('rotate')
    await world.change('rollback')
    world.hsms.add(B)
    expect(await statusOf(world)).toMatch(/was rolled back.*AWS added/s)
  })

  test('gets no step from a sync, or from a check that skips an HSM', async () => {
    const world = await worldAfterDays(1)
    const { hsmId } = world.hsms.add(B)
    world.hsms.makeKey(US, 'new')
    expect(commandsIn((await sync(world)).next)).toEqual([])
    expect(await checkOf(world, skipping(hsmId))).not.toContain('Next')
  })
})

test('a check names the other users that differ', async () => {
  const world = await worldAfterDays(1, { users: [USER, 'reports'] })
  world.settings = { ...world.settings, users: [world.settings.users[0]] }
  world.hsms.deleteUser('reports', EU)
  expect(await checkOf(world)).toContain('missing or locked on some HSMs: reports')
})

async function worldAfterDays(days: number, layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ hooks: true, settings: { everyMs: 90 * DAY_MS }, ...layout })
  await world.time.pass(days * DAY_MS)
  return world
}

async function failToRotate(world: World): Promise<void> {
  world.hsms.setReachable(EU, false)
  await journaledChange(world, 'rotate')
  world.hsms.setReachable(EU, true)
}

async function statusOf(world: World, skip?: Skip): Promise<string> {
  const report = await world.run(async (family) => readStatusReport(await asFamilies(family, skip)))
  return textOf(renderStatus(report.families))
}

async function checkOf(world: World, skip?: Skip): Promise<string> {
  const check = await world.run((family) => checkFamily(family, { skip }))
  return textOf(renderCheck({ checkedAt: '', families: [check] }))
}
