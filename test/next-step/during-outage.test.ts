// Promise 9: while a Region may be down, no step leads to stopping another one.
import { expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderPlan } from '../../src/cli/views/plan.js'
import { readStatus } from '../../src/status/status-report.js'
import { errorOf } from '../assertions/errors.js'
import { again, commandsIn, expectScreen, stepText, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { type ChangeName, change } from '../world/changes.js'
import { A, AP, EU, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const FAILOVER = `lockstep dr failover payments --lost ${US}`

test.each<[string, (world: World) => unknown]>([
  ["doesn't answer", (world) => world.setLost(US)],
  ["has HSMs that don't answer", (world) => world.hsms.setReachable(US, false)],
  ['has no HSMs left', (world) => world.hsms.remove(US)],
])('for a Region that %s, the step is the failover, and never --skip', async (_, harm) => {
  const world = await rotatedWorld({ hooks: true })
  harm(world)
  expect(await commandsAfterBlocker(world, 'rotate')).toEqual([FAILOVER])
  expect(await commandsAfterBlocker(world, 'repair')).toEqual([FAILOVER])
})

test('for one HSM that is down, the step skips only that, and the repair is left for later', async () => {
  const world = await rotatedWorld({ hooks: true })
  const hsmId = world.hsms.in(US)[1]?.hsmId ?? ''
  world.hsms.setReachable(hsmId, false)
  expect((await commandsAfterBlocker(world, 'rotate'))[0]).toBe(`lockstep again --skip ${hsmId}`)
  const { next } = await world.change('rotate', { skip: skipping(hsmId) })
  expect(commandsIn(next)).toEqual(['lockstep repair payments'])
})

test("a command that can't skip an HSM that is down says to wait, and doesn't name the failover", async () => {
  const world = await rotatedWorld({ hooks: true })
  world.hsms.setReachable(world.hsms.in(US)[1]?.hsmId ?? '', false)
  const run = world.run((family) => {
    family.io.rerun = () => ({ type: 'flag-not-allowed' })
    return change(family, 'rotate', { confirm: world.confirm })
  })
  expect(commandsIn((await errorOf(run)).remedy)).toEqual([])
})

test("if no Region's HSMs answer, the step is a command that tries them again", async () => {
  const world = await rotatedWorld()
  for (const region of [US, EU, AP]) world.hsms.setReachable(region, false)
  expect(commandsIn((await world.run(checkFamily)).next)).toEqual(['lockstep check payments'])
})

test('no failover is suggested for a Region that only has an HSM that is starting', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.hsms.add(A, 'CREATE_IN_PROGRESS')
  expect(await commandsAfterBlocker(world, 'rotate')).toEqual([])
})

test('no step skips the Region of a DEGRADED cluster', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.hsms.clusterStates.set(A, 'DEGRADED')
  expect(await commandsAfterBlocker(world, 'rotate')).toEqual([])
  expect(await commandsAfterBlocker(world, 'repair')).toEqual([])
})

test('for a locked user, a check names no command that would stop a pending Region now', async () => {
  const world = await rotatedWorld({ hooks: true })
  await world.change('rotate', { pauseBefore: EU })
  world.hsms.lock(USER, EU)
  const { next } = await world.run((family) => checkFamily(family, { skip: skipping(US) }))
  expect(commandsIn(next)).toEqual([FAILOVER, 'lockstep rotate resume payments'])
})

test("the status and a check don't offer to finish a rotation without a Region that may be down", async () => {
  const world = await rotatedWorld({ hooks: true })
  await world.change('rotate', { pauseBefore: EU })
  world.setLost(US)
  for (const skip of [skipping(), skipping(US)]) {
    const { next } = await world.run((family) => readStatus(family, skip))
    const { findings } = await world.run((family) => checkFamily(family, { skip }))
    const commands = [next, ...findings.map(({ remedy }) => remedy)].flatMap(commandsIn)
    const first = skip.regions.length > 0 ? 'lockstep rotate resume payments' : FAILOVER
    expect(commands[0]).toBe(first)
    expect(commands.filter((command) => command.includes('--skip'))).toEqual([])
  }
})

test("a check names the failover for a Region whose HSMs don't answer", async () => {
  const world = await rotatedWorld()
  world.hsms.setReachable(US, false)
  expect(commandsIn((await world.run(checkFamily)).next)).toEqual([FAILOVER])
})

test('if a Region is stopped while another is skipped, the status names the failover', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(EU)
  await world.change('rotate')
  const { next } = await world.run((family) => readStatus(family, skipping(US)))
  expect(commandsIn(next)).toEqual([FAILOVER, 'lockstep rotate resume payments'])
})

test('a plan that stops a Region while another is skipped says so first, and no step repeats that', async () => {
  const world = new World({ hooks: true })
  const { next } = await world.change('rotate', { skip: skipping(US), pauseBefore: AP })
  expectScreen('plan-skip.txt', world.plans.map((plan) => textOf(renderPlan(plan))).join())
  expect(commandsIn(next)[0]).toBe('lockstep rotate resume payments')
})

test.each([
  ['before-change', ['lockstep repair payments --restart']],
  ['after-change', [FAILOVER, 'lockstep repair payments --restart']],
])('a rehearsal that pauses in %s is repeated only with the skipped Region', async (name, commands) => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.at({ name }, 'deny', 'always')
  const { next } = await world.change('repair', { restart: true, skip: skipping(US) })
  expect(commandsIn(next)).toEqual(commands)
})

test("the step after a pause keeps an HSM's --skip", async () => {
  const world = new World({ hooks: true })
  const hsmId = world.hsms.in(US)[1]?.hsmId ?? ''
  const { next } = await world.change('rotate', { skip: skipping(hsmId), pauseBefore: EU })
  expect(commandsIn(next)[0]).toBe(`lockstep rotate resume payments --skip ${hsmId}`)
})

async function commandsAfterBlocker(world: World, action: ChangeName): Promise<string[]> {
  const run = world.run((family) => {
    family.io.rerun = again
    return change(family, action, { confirm: world.confirm })
  })
  const { remedy } = await errorOf(run)
  expect(stepText(remedy)).not.toContain(`--skip ${US}`)
  return commandsIn(remedy)
}
