// A state that a person has emptied may have owed `after-change`.

import { expect, test } from '@jest/globals'
import { Secret } from '../../src/core/text/secret.js'
import { errorOf } from '../assertions/errors.js'
import { skipping } from '../harness/skip.js'
import type { CallPattern } from '../world/calls.js'
import { ADMIN, AP, EU, STATE, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

test('a repair starts a stopped Region whose state was emptied, and its plan says so', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(AP)
  await world.change('rotate')
  world.cloud.write(AP, STATE, '{}')
  world.hooks.length = 0
  const { plan } = await world.change('repair')
  expect(world.hooks).toEqual([`after-change ${AP}`])
  expect(world.applicationsWork(AP)).toBe(true)
  expect(plan?.stages.flat().filter(({ awaitsHook }) => awaitsHook)).toMatchObject([{ region: AP }])
})

test.each<[string, CallPattern]>([
  ['fails at the login of its admin', { name: 'login', user: ADMIN }],
  ['pauses in another Region', { name: 'setPassword', region: US }],
])('the next repair starts that Region if the first %s', async (_, call) => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(AP)
  await world.change('rotate')
  world.cloud.write(AP, STATE, '{}')
  world.hsms.lock(USER, US)
  const mend = world.calls.at(call, 'drop-before', 'always')
  await world.startChange('repair').stopped()
  mend()
  await world.time.pass(3_600_000)
  expect(world.state(AP)).not.toBeNull()
  await world.change('repair')
  expect(world.applicationsWork(AP)).toBe(true)
})

test("a repair starts a family's only Region after its state was emptied", async () => {
  const world = await rotatedWorld({ hooks: true, clusters: [{ region: US, hsms: 2 }] })
  world.calls.failAfterChange(US)
  await world.change('rotate')
  world.cloud.write(US, STATE, '{}')
  await world.change('repair')
  expect(world.applicationsWork(US)).toBe(true)
})

test('a cold Region whose state was emptied gets no hook', async () => {
  const clusters = [
    { region: US, hsms: 2 },
    { region: EU, hsms: 0 },
  ]
  const world = await rotatedWorld({ hooks: true, clusters })
  world.cloud.write(EU, STATE, '{}')
  await world.change('repair')
  expect(world.hooks).toEqual([])
})

test.each([
  ['has no value', []],
  ["has the {} of AWS's console", ['{}']],
  ["has {} instead of a template's random value", ['Xk3placeholder', '{}']],
])('a joining Region whose secret %s gets no hook', async (_, texts) => {
  const world = new World({ hooks: true })
  for (const text of texts) world.cloud.write(EU, STATE, text)
  await world.change('repair', { skip: skipping(EU) })
  await world.change('repair')
  expect(world.hooks).toEqual([])
})

test('a joining Region gets no hook after a failed repair has written its state', async () => {
  const world = new World({ hooks: true })
  await world.change('repair', { skip: skipping(EU) })
  const currentPasswords = [{ user: null, source: world.sourceOf(new Secret('wrong-password')) }]
  await errorOf(world.change('repair', { currentPasswords }))
  expect(world.state(EU)).toMatchObject({ decisions: [] })
  await world.change('repair')
  expect(world.hooks).toEqual([])
})
