// Undos that meet more than the failure of their stage. The simple cases are in faults.test.ts.

import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import { TWO_REGIONS } from '../../world/each-call.js'
import { B, EU, FIRST_PASSWORD, type Layout, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const HOOKS: Layout = { ...TWO_REGIONS, hooks: true }
const MANUAL_PASSWORD = new Secret('chosen-by-hand')

describe('in a Region that a killed run has stopped, an undo', () => {
  test('sets the previous password again, without a failed login', async () => {
    const world = await killedAfterWriteIn(US)
    world.calls.at({ name: 'before-change' }, 'deny')
    expect((await world.change('resume', { takeOver: true })).undone).toEqual([US])
    expect(world.applicationsWork(US)).toBe(true)
    expect(world.calls.matching({ outcome: 'login-refused' })).toEqual([])
  })

  test("doesn't replace a password that a person has set there since", async () => {
    const world = await killedAfterWriteIn(EU)
    world.hsms.setPassword(USER, MANUAL_PASSWORD, EU)
    world.overwriteSecret(EU, MANUAL_PASSWORD)
    world.calls.at({ name: 'before-change' }, 'deny')
    expect((await world.change('rotate', { takeOver: true })).stopped).toEqual([EU])
    expect(world.hsms.accept(USER, MANUAL_PASSWORD, EU)).toBe(true)
  })

  test('publishes the password of --current-password, and not the one that may have leaked', async () => {
    const world = await killedAfterWriteIn(US)
    world.hsms.setPassword(USER, MANUAL_PASSWORD)
    world.calls.at({ name: 'before-change' }, 'deny')
    const currentPasswords = [{ user: null, source: world.sourceOf(MANUAL_PASSWORD) }]
    await world.change('rotate', { takeOver: true, currentPasswords })
    expect(world.hsms.accept(USER, MANUAL_PASSWORD, US)).toBe(true)
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('pauses a failover if it fails with the same error as the stage', async () => {
    const world = await killedAfterWriteIn(US)
    world.hsms.lock(USER, US)
    world.calls.at({ name: 'setPassword' }, 'deny', 'always')
    expect(await world.change('failover', { takeOver: true })).toMatchObject({
      error: { code: 'WRITE_FAILED' },
      stopped: [US],
    })
  })
})

test('an undo fills an empty secret before it starts applications, even if no HSM got a write', async () => {
  const world = new World({ ...HOOKS, secrets: 'empty' })
  world.calls.at({ name: 'before-change' }, 'partial')
  const currentPasswords = [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }]
  await world.change('rotate', { currentPasswords })
  expect(world.applications.running.get(US)).toHaveLength(1)
  expect(world.applicationsWork(US)).toBe(true)
})

test("an undo that only restarts applications doesn't record the new password as theirs", async () => {
  const world = await rotatedWorld(HOOKS)
  const before = world.state(EU)
  // The state lacks this password, so the undo has no generation to return to.
  world.hsms.setPassword(USER, MANUAL_PASSWORD, EU)
  world.overwriteSecret(EU, MANUAL_PASSWORD)
  world.calls.at({ name: 'before-change', region: EU }, 'partial')
  expect((await world.change('rotate')).undone).toEqual([EU])
  const after = world.state(EU)
  expect(after?.lastPublished).toBe(before?.lastPublished)
  expect(after?.clusters[B]?.users[`CU:${USER}`]?.generation).toBeNull()
  expect(after?.decisions.at(-1)?.endedAt).toBeUndefined()
})

test.each([
  ['no write', 'setPassword'],
  ["another user's write", 'replicate'],
])("an undo doesn't repeat a refused login on an HSM that has got %s", async (_, name) => {
  const world = await rotatedWorld({ ...HOOKS, utility: 'cmu', users: [USER, 'app_batch'] })
  world.hsms.setPassword('app_batch', MANUAL_PASSWORD, world.hsms.in(US)[1]?.hsmId)
  // CMU sets the passwords on the first HSM, and then copies them to the second.
  world.calls.at({ name }, 'signal')
  expect((await world.change('rotate')).undone).toEqual([US])
  expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(1)
})

async function killedAfterWriteIn(region: string): Promise<World> {
  const world = await rotatedWorld(HOOKS)
  world.calls.at({ name: 'setPassword', region }, 'kill-after')
  await world.startChange('rotate').stopped()
  return world
}
