import { describe, expect, test } from '@jest/globals'
import { commandsIn, textOf } from '../../assertions/screens.js'
import {
  COLD,
  failOverFromSource,
  killInStage,
  screenOfFailover,
  TWO_BY_TWO,
} from '../../dr/outage-steps.js'
import { skipping } from '../../harness/skip.js'
import { AP, C, EU, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const START = `start any stopped applications of payments in ${EU}`

test("a cold start says to start the applications although no hook has run, but a dry run doesn't", async () => {
  const world = new World({ ...COLD, hooks: true })
  await world.change('repair')
  world.hooks.length = 0
  expect(await screenOf(world, { start: [EU] })).toContain(START)
  expect(world.hooks).toEqual([])
  expect(await screenOf(world, { dryRun: true })).not.toContain(START)
})

test('a started Region without keys gets no applications', async () => {
  const world = await rotatedWorld({ ...COLD, keys: [] })
  expect(await screenOf(world, { start: [EU] })).not.toContain(START)
})

test('a warm Region needs a start only if a person has had to stop it', async () => {
  expect(await screenOf(await rotatedWorld())).not.toContain(START)
  for (const hooks of [true, false]) {
    const world = await rotatedWorld({ hooks })
    await killInStage(world, EU)
    expect((await screenOf(world)).includes(START)).toBe(!hooks)
  }
})

describe('a Region that is started beside a warm standby', () => {
  const LAYOUT = { keys: COLD.keys, clusters: [...TWO_BY_TWO, { region: AP, hsms: 0 }] }
  const SYNC = `lockstep keys sync payments --from ${EU} --to ${AP}`
  const START_AP = `start any stopped applications of payments in ${AP}`

  test('gets its keys before its applications, by a step that keeps --skip', async () => {
    const world = await rotatedWorld(LAYOUT)
    const hsmId = `${world.hsms.in(EU)[0]?.hsmId}`
    const screen = await screenOf(world, { start: [AP], skip: skipping(hsmId) })
    expect(screen).toMatch(
      new RegExp(`Next: .*\\n  ${SYNC} --skip ${hsmId}\\nAnd: ${START_AP}.*\\nAnd: .*fail back`),
    )
  })

  test('gets its second HSM before its keys', async () => {
    const world = await rotatedWorld(LAYOUT)
    world.hsms.add(C)
    const screen = await screenOf(world)
    expect(screen).toMatch(new RegExp(`--start ${AP}\\nAnd: .*\\n  ${SYNC}\\nAnd: ${START_AP}`))
  })

  test("with CMU, gets a step to copy the warm standby's keys by hand", async () => {
    const world = await rotatedWorld({ ...LAYOUT, utility: 'cmu' })
    const screen = await screenOf(world, { start: [AP] })
    expect(screen).toMatch(
      new RegExp(`Next: .*copy any newer keys from ${EU}.*\\nAnd: ${START_AP}`),
    )
    expect(screen).not.toContain('keys sync')
  })
})

test('the step after a failed failover keeps its --skip', async () => {
  const world = await rotatedWorld()
  world.hsms.lock(USER, EU)
  world.calls.at({ name: 'setPassword' }, 'deny', 'always')
  const { next } = await failOverFromSource(world, { skip: skipping(AP) })
  expect(commandsIn(next)).toEqual([expect.stringMatching(`dr failover .* --skip ${AP}$`)])
})

async function screenOf(...args: Parameters<typeof failOverFromSource>): Promise<string> {
  return textOf(screenOfFailover(await failOverFromSource(...args)))
}
