// A write that got no answer may still arrive, and must not replace a later password. These worlds
// have no applications, whose logins would block such a write.

import { expect, test } from '@jest/globals'
import { TWO_REGIONS } from '../../world/each-call.js'
import { US } from '../../world/layout.js'
import { RESPONSE_TIMEOUT_MS, World } from '../../world/world.js'

test.each([
  ['rotate', 'rollback'],
  ['repair', 'rotate'],
] as const)('after %s has repeated a write with success, %s still waits for the first one', async (first, second) => {
  const world = new World(TWO_REGIONS)
  world.calls.at({ name: 'setPassword' }, 'drop-late')
  expect((await world.change(first)).outcome).toBe('done')
  await world.change(second)
  await expectLastingPassword(world)
})

test('an undo waits for a write that a signal has kept from being repeated', async () => {
  const world = new World(TWO_REGIONS)
  expect((await interruptAtLateWrite(world)).undone).toEqual([US])
  await expectLastingPassword(world)
})

test('if no undo is possible, the next rotation waits for an interrupted write', async () => {
  const world = new World({ ...TWO_REGIONS, secrets: 'empty' })
  expect((await interruptAtLateWrite(world)).undone).toEqual([])
  await world.change('rotate', { takeOver: true })
  await expectLastingPassword(world)
})

test('a resume waits for the write of an undo that was killed', async () => {
  const world = new World(TWO_REGIONS)
  world.calls.at({ name: 'setPassword' }, 'partial')
  world.calls.at({ name: 'setPassword' }, 'kill-late', 2)
  await world.startChange('rotate').stopped()
  expect((await world.change('resume', { takeOver: true })).outcome).toBe('done')
  await expectLastingPassword(world)
})

function interruptAtLateWrite(world: World) {
  const rotation = world.startChange('rotate')
  world.calls.at({ name: 'setPassword' }, (call) => {
    call.fault = 'drop-late'
    rotation.interrupt()
  })
  return rotation.result()
}

async function expectLastingPassword(world: World): Promise<void> {
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  expect(world.acceptsPublished(US)).toBe(true)
}
