// With `alternate`, a cluster can keep a password of the inactive user that was replaced elsewhere.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import type { CommandResult } from '../../src/family/results/command-result.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { commandsIn } from '../assertions/screens.js'
import { COLD, failBackToSource, failOverFromSource, TWO_BY_TWO } from '../dr/outage-steps.js'
import { skipping } from '../harness/skip.js'
import { B, EU, FIRST_PASSWORD, INACTIVE, type Layout, US, USER } from '../world/layout.js'
import { rotatedWorld, type World } from '../world/world.js'

const DAY_MS = 86_400_000

/** After the first rotation, `USER` is the inactive user, and still has `FIRST_PASSWORD`. */
const ALTERNATING: Layout = {
  clusters: TWO_BY_TWO,
  alternate: true,
  keys: [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }],
}

describe('a missed rotation of the inactive user', () => {
  test('is reported by a repair, which leaves that user to a rotation', async () => {
    const world = await rotatedWorld(ALTERNATING)
    await rotateTwice(world, EU)
    const repair = await world.change('repair')
    expect(repair.outcome).toBe('partial')
    await expectCuredByStep(world, repair, EU)
  })

  test('is reported by the failback after two rotations in an outage', async () => {
    const world = await rotatedWorld(ALTERNATING)
    await failOverFromSource(world)
    await rotateTwice(world, US)
    const failback = await failBackToSource(world)
    expect(failback).toMatchObject({ outcome: 'partial', isOver: true })
    await expectCuredByStep(world, failback, US)
  })

  test('is reported if only one HSM was skipped', async () => {
    const world = await rotatedWorld(ALTERNATING)
    const hsmId = world.hsms.in(EU)[1]?.hsmId ?? ''
    world.hsms.setReachable(hsmId, false)
    await rotateTwice(world, hsmId)
    world.hsms.setReachable(hsmId, true)
    await expectCuredByStep(world, await world.change('repair'), EU, hsmId)
  })

  test('is reported by the rollback of a rotation that had skipped the Region', async () => {
    const world = await rotatedWorld(ALTERNATING)
    await world.change('rotate', { skip: skipping(EU) })
    await expectCuredByStep(world, await world.change('rollback'), EU)
  })

  test('is still reported after the curing rotation was rolled back halfway', async () => {
    const world = await worldWithMissedRotation()
    await world.change('rotate', { pauseBefore: EU })
    await expectCuredByStep(world, await world.change('rollback'), EU)
  })

  test('is reported by rotate admin', async () => {
    const world = await worldWithMissedRotation({ secondAdmin: true })
    const result = await world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
    expect(result.outcome).toBe('partial')
    await expectCuredByStep(world, result, EU)
  })

  test('takes two rotations if the Region has missed those of both users', async () => {
    const world = await rotatedWorld(ALTERNATING)
    const leaked = world.published(EU)
    await rotateTwice(world, EU)
    expect((await world.change('rotate')).outcome).toBe('partial')
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(leaked.map(({ password }) => world.hsms.accept(INACTIVE, password, EU))).toEqual([false])
  })

  test("doesn't count in a failover, even if that repairs the Region", async () => {
    const world = await worldWithMissedRotation()
    world.hsms.lock(INACTIVE, EU)
    expect(await failOverFromSource(world)).toMatchObject({ outcome: 'done', changed: true })
  })

  test("doesn't hold up a job, whose rotation cures it", async () => {
    const world = await worldWithMissedRotation({ settings: { everyMs: DAY_MS } })
    await world.time.pass(DAY_MS)
    const job = await world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
    expect(job.outcome).toBe('done')
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(false)
  })
})

describe('no rotation counts as missed', () => {
  test('if a repair has made up for it', async () => {
    const world = await rotatedWorld(ALTERNATING)
    await world.change('rotate', { skip: skipping(EU) })
    expect((await world.change('repair')).outcome).toBe('done')
    expect((await world.change('rollback')).outcome).toBe('done')
  })

  test('if it has failed in its second stage, and was rolled back', async () => {
    const world = await rotatedWorld(ALTERNATING)
    await rotateTwice(world)
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    expect((await world.change('rotate')).outcome).toBe('paused')
    expect((await world.change('rollback')).outcome).toBe('done')
    expect((await world.run(checkFamily)).state).toBe('ready')
  })

  test('by a cluster that was cold meanwhile', async () => {
    const world = await rotatedWorld({ ...ALTERNATING, clusters: COLD.clusters ?? [] })
    await rotateTwice(world)
    expect((await world.run(checkFamily)).state).toBe('ready')
    world.hsms.add(B)
    expect((await world.change('repair')).outcome).toBe('done')
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(false)
  })
})

async function rotateTwice(world: World, ...skipped: string[]): Promise<void> {
  await world.change('rotate', { skip: skipping(...skipped) })
  await world.change('rotate', { skip: skipping(...skipped) })
}

/** Returns a world in which eu-west-1 is up to date, except for the inactive user. */
async function worldWithMissedRotation(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ ...ALTERNATING, ...layout })
  await rotateTwice(world, EU)
  await world.change('repair')
  return world
}

/**
 * Expects that a result and a check name the Region, and that their step ends the first password.
 * @param place where that password still works
 */
async function expectCuredByStep(
  world: World,
  result: CommandResult,
  region: string,
  place = region,
): Promise<void> {
  for (const { findings, next } of [result, await world.run(checkFamily)]) {
    expect(findings.filter(({ code }) => code === 'BEHIND')).toMatchObject([
      { severity: 'error', region },
    ])
    expect(commandsIn(next)).toEqual(['lockstep rotate start payments'])
  }
  expect(world.hsms.accept(USER, FIRST_PASSWORD, place)).toBe(true)
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(world.hsms.accept(USER, FIRST_PASSWORD, place)).toBe(false)
  expect((await world.run(checkFamily)).state).toBe('ready')
}
