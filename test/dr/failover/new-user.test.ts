// What later runs know of a user that a failover has had to create.

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import {
  BOTH,
  check,
  checkedWorld,
  runFailback,
  runFailover,
  WARM,
  warningsOf,
} from '../../family/keys/key-steps.js'
import { EU, KEY_MEMORY, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'

/** Returns a world whose standby has lost the user and its keys, after the failover that creates it. */
async function withCreatedUser(layout?: Layout): Promise<World> {
  const world = await checkedWorld({ clusters: WARM, ...layout })
  world.hsms.deleteUser(USER, EU)
  for (const label of BOTH) world.hsms.deleteKey(label, EU)
  world.setLost(US)
  expect((await runFailover(world)).findings).toContainEqual(
    expect.objectContaining({ code: 'USER_CREATED' }),
  )
  return world
}

test("a repeated failover doesn't offer the Region until its new user sees a key", async () => {
  const world = await withCreatedUser()
  expect((await world.run(checkFamily)).needsAttention).toBe(true)
  expect(await runFailover(world)).toMatchObject({
    outcome: 'partial',
    regions: [{ works: false }],
  })
  world.hsms.makeKey(EU, 'imported')
  expect(await runFailover(world)).toMatchObject({ outcome: 'done', regions: [{ works: true }] })
})

test('the failback gives a new user its keys, although it has made one since', async () => {
  const world = await withCreatedUser()
  world.hsms.makeKey(EU, 'new')
  world.setLost(US, false)
  expect((await runFailback(world)).outcome).toBe('done')
  expect(world.hsms.labelsIn(EU)).toEqual(['leaked', 'new', 'signing'])
})

test('a user that never had a key blocks no failover, although another was created', async () => {
  const world = await rotatedWorld({ clusters: WARM, users: [USER, 'other'] })
  world.hsms.deleteUser(USER, EU)
  expect((await runFailover(world)).outcome).toBe('partial')
  world.hsms.makeKey(EU, 'imported')
  expect((await runFailover(world)).outcome).toBe('done')
})

test('a created user that was remembered without keys blocks no later failover', async () => {
  const world = await withCreatedUser({ keys: [] })
  expect((await runFailover(world)).outcome).toBe('done')
})

test('the mark ends with the outage', async () => {
  const world = await withCreatedUser()
  world.setLost(US, false)
  await runFailback(world, { keys: false })
  await check(world)
  expect((await runFailover(world)).outcome).toBe('done')
})

test('a failover to a healthy standby reads the memory, and lists no keys', async () => {
  const world = await checkedWorld({ clusters: WARM })
  world.calls.all.length = 0
  expect((await runFailover(world)).outcome).toBe('done')
  expect(world.calls.matching({ label: KEY_MEMORY })).toMatchObject([{ name: 'GetSecretValue' }])
  expect(world.calls.matching({ name: 'listKeys' })).toEqual([])
})

test("that failover doesn't warn if a policy denies the memory", async () => {
  const world = await checkedWorld({ clusters: WARM })
  world.calls.at({ label: KEY_MEMORY }, 'deny', 'always')
  expect((await runFailover(world)).outcome).toBe('done')
  expect(warningsOf(world)).toEqual([])
})
