// `status` and `check` give the same answer about a Region, as far as both can see.

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { findWorstProblem } from '../../../src/cli/views/status.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { Condition } from '../../../src/family/regions/condition.js'
import { readStatus } from '../../../src/status/status-report.js'
import { commandsIn } from '../../assertions/screens.js'
import { EU, US, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'

const OTHER_PASSWORD = new Secret('changed-by-hand')

test.each<[Condition, (world: World) => unknown]>([
  [
    'degraded',
    (world) => world.hsms.setPassword(USER, OTHER_PASSWORD, world.hsms.in(US)[1]?.hsmId),
  ],
  ['refuses', (world) => world.hsms.setPassword(USER, OTHER_PASSWORD, US)],
  ['unreachable', (world) => world.setLost(US)],
  ['cold', (world) => world.hsms.remove(US)],
  ['stopped', failAfterChange],
])('check finds the condition %s, and status says the same afterward', async (condition, injectFault) => {
  const world = await rotatedWorld({ utility: 'cmu', hooks: true })
  await injectFault(world)
  const check = await world.run(checkFamily)
  const status = await world.run(readStatus)
  expect(check.regions.map((region) => region.condition)).toEqual([condition, 'works', 'works'])
  // Only a login shows that a Region works.
  expect(status.regions.map((region) => region.condition)).toEqual([
    condition,
    'untried',
    'untried',
  ])
})

test.each<[string, (world: World) => void]>([
  ['has another password in its PIN', changePin],
  ['has a replica that AWS reports as failed', addFailingReplica],
])("status isn't green for a secret that %s, and names the step of check", async (_, injectFault) => {
  const world = await rotatedWorld()
  injectFault(world)
  await world.time.pass(3_600_000)
  const check = await world.run(checkFamily)
  const status = await world.run(readStatus)
  expect(check.state).toBe('not-ready')
  expect(findWorstProblem(status)?.tone).toBe('warning')
  expect(commandsIn(status.next)).toEqual([commandsIn(check.next)[0]])
})

test("CMU's count of failed logins stops no Region whose HSMs still accept the login", async () => {
  const world = await rotatedWorld({ utility: 'cmu', hooks: true })
  for (const { hsm } of world.hsms.in(US)) {
    const user = hsm.findByName(USER)
    if (user) hsm.put({ ...user, failures: 5 })
  }
  world.hooks.length = 0
  await world.change('repair')
  expect(world.hooks).toEqual([])
})

test("CMU's count of failed logins lets check pass, if the HSMs still accept the login", async () => {
  const world = await rotatedWorld({ utility: 'cmu' })
  Object.assign(world.hsms.in(US)[0]?.hsm.findByName(USER) ?? {}, { failures: 5 })
  expect((await world.run(checkFamily)).state).toBe('ready')
})

test("a plan names the stop of a Region whose user is locked by CMU's count", async () => {
  const world = await rotatedWorld({ utility: 'cmu', hooks: true })
  world.hsms.lock(USER, EU)
  await world.change('repair')
  const planned = world.plans.at(-1)?.stages.flat() ?? []
  expect(planned.filter(({ stops }) => stops).map(({ region }) => region)).toEqual([EU])
})

function failAfterChange(world: World): Promise<unknown> {
  world.calls.failAfterChange(US)
  return world.change('repair', { restart: true })
}

function changePin(world: World): void {
  const secret = JSON.parse(world.cloud.read(EU, world.secretOf()) ?? '')
  world.cloud.write(EU, world.secretOf(), JSON.stringify({ ...secret, pin: `${USER}:outdated` }))
}

/** Replicates the secret to a Region that has one of the same name, so that the replica fails. */
function addFailingReplica(world: World): void {
  world.cloud.send(US, 'ReplicateSecretToRegions', {
    SecretId: world.secretOf(),
    AddReplicaRegions: [{ Region: EU }],
  })
}
