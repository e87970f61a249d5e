// The key memory of a family that has had neither a rotation nor a repair.

import { describe, expect, test } from '@jest/globals'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { EU, STATE, US } from '../../world/layout.js'
import { World } from '../../world/world.js'
import { check, checkedWorld, KEYS, sync, WARM, warningsOf } from './key-steps.js'

function newWorld(): World {
  return new World({ keys: KEYS, clusters: WARM, settings: { everyMs: 86_400_000 } })
}

describe('before the first rotation,', () => {
  test('a key that a sync has seen stays deleted', async () => {
    const world = newWorld()
    await sync(world)
    expect(warningsOf(world)).toEqual([])
    world.hsms.deleteKey('leaked', US)
    await sync(world)
    expect(world.hsms.labelsIn(US)).toEqual(['signing'])
  })

  test('a key that a check has missed on the source needs a person', async () => {
    const world = newWorld()
    world.hsms.deleteKey('leaked', US)
    await check(world)
    await sync(world)
    expect(world.hsms.labelsIn(US)).toEqual(['signing'])
  })

  test('a check without doubts and a dry run write nothing', async () => {
    const world = newWorld()
    await check(world)
    await sync(world, { dryRun: true })
    expect(world.cloud.versionsOf(US, STATE)).toEqual([])
  })

  test("a sync's empty state leaves the first job due", async () => {
    const world = newWorld()
    await sync(world)
    expect(world.state(US)).toMatchObject({ revision: 1, generations: [] })
    const job = await world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
    expect(job.outcome).toBe('done')
  })

  test("a sync warns if it can't write that state", async () => {
    const world = newWorld()
    // The first write only tests the permission.
    world.calls.at({ name: 'PutSecretValue', region: EU }, 'deny', 2)
    expect((await sync(world)).outcome).toBe('done')
    expect(warningsOf(world)).toEqual([expect.stringContaining(`can't remember the keys of ${EU}`)])
  })
})

test.each([
  ['emptied', '{}'],
  ['damaged', 'oops'],
])('neither a sync nor a check replaces a state that is %s', async (_, text) => {
  const world = await checkedWorld({ clusters: WARM })
  world.cloud.write(EU, STATE, text)
  world.hsms.deleteKey('leaked', US)
  await check(world)
  await sync(world)
  expect(world.cloud.read(EU, STATE)).toBe(text)
})
