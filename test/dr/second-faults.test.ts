// A recovery that meets another fault still says only what it has seen, and starts what it can.

import { expect, test } from '@jest/globals'
import { skipping } from '../harness/skip.js'
import { AP, EU, STATE, US, USER } from '../world/layout.js'
import { rotatedWorld } from '../world/world.js'
import { COLD, failBackToSource, failOverFromSource, MINUTE, TWO_BY_TWO } from './outage-steps.js'

const keys = [{ label: 'signing', owner: USER }]

test("a cold start isn't done if the outage couldn't be recorded", async () => {
  const world = await rotatedWorld({ ...COLD, backupRegions: [] })
  world.calls.at({ name: 'PutSecretValue', secret: STATE }, 'deny')
  expect((await failOverFromSource(world, { start: [EU] })).outcome).toBe('partial')
  expect((await failOverFromSource(world, { start: [EU] })).outcome).toBe('done')
  expect(world.state(EU)?.outages).toMatchObject([{ lost: [US], ended: null }])
})

test("a paused failback doesn't say that a Region works whose copy of a key got no answer", async () => {
  const world = await rotatedWorld({ hooks: true, keys })
  await failOverFromSource(world)
  await world.change('rotate', { skip: skipping(US) })
  world.hsms.makeKey(EU, 'newer')
  world.calls.at({ name: 'replicateKey', region: AP }, 'drop-before')
  world.calls.failAfterChange(US)
  const { change } = await failBackToSource(world)
  expect(change?.error?.code).toBe('HOOK_FAILED')
  expect(change?.working).not.toContain(AP)
})

test("a failback's undo starts the returning Region last, when all keys can be listed", async () => {
  const world = await rotatedWorld({ clusters: TWO_BY_TWO, secrets: 'none', hooks: true, keys })
  world.calls.at({ name: 'setPassword' }, 'kill-before')
  await world.startChange('rotate').stopped()
  await world.time.pass(30 * MINUTE)
  await failOverFromSource(world)
  world.calls.at({ name: 'setPassword', region: EU }, (call) => {
    call.fault = 'drop-before'
    world.processes.at(-1)?.terminate()
  })
  expect((await failBackToSource(world)).change?.undone).toEqual([EU, US])
  expect(world.applicationsWork(US)).toBe(true)
})
