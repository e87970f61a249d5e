// A rotation that an unfinished change refuses. That change's password may have leaked.

import { expect, test } from '@jest/globals'
import type { RerunResult } from '../../src/core/io/io.js'
import type { FlagValues } from '../../src/core/steps/command.js'
import type { Step } from '../../src/core/steps/step.js'
import { Secret } from '../../src/core/text/secret.js'
import { errorOf } from '../assertions/errors.js'
import { again, commandsIn, stepText } from '../assertions/screens.js'
import { failOverFromSource } from '../dr/outage-steps.js'
import { skipping } from '../harness/skip.js'
import { type ChangeOptions, change } from '../world/changes.js'
import { AP, EU, type Layout, US } from '../world/layout.js'
import { rotatedWorld, type World } from '../world/world.js'

const REPLACE = 'lockstep again --take-over'
const RESUME = 'lockstep rotate resume payments'

test("its step is the person's own command with --take-over, which sets another password", async () => {
  const world = await pausedWorld()
  const [leaked] = world.published(US)
  expect(commandsIn(await stepOfRefusal(world))).toEqual([REPLACE, RESUME])

  await world.change('rotate', { takeOver: true })
  for (const region of [US, EU, AP]) {
    expect(world.applicationsWork(region)).toBe(true)
    expect(leaked && world.hsms.accept(leaked.user.name, leaked.password, region)).toBe(false)
  }
})

test("during an outage, a new password needn't wait for the failback", async () => {
  const world = await pausedWorld()
  await failOverFromSource(world)
  expect(commandsIn(await stepOfRefusal(world))).toEqual([REPLACE, 'lockstep dr failback payments'])
})

test.each<[string, (world: World) => Partial<ChangeOptions>]>([
  ['--pause-before', () => ({ pauseBefore: EU })],
  ['--new-password', (world) => ({ newPasswords: [newPasswordFlag(world)] })],
  ['--skip', () => ({ skip: skipping(AP) })],
])('with %s, the step is the resume, and says to rotate again', async (_, flags) => {
  const world = await pausedWorld()
  expectResumeThen(await stepOfRefusal(world, flags(world)), 'rotate again afterward')
})

test('so it is with --all, which excludes --take-over', async () => {
  const step = await stepOfRefusal(await pausedWorld(), {}, () => ({ type: 'flag-not-allowed' }))
  expectResumeThen(step, 'rotate again afterward')
})

test('so it is while a Region is stopped', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(US)
  await world.change('rotate')
  expectResumeThen(await stepOfRefusal(world), 'rotate again afterward')
})

test('with alternating users, the second rotation must wait for the applications', async () => {
  const world = await pausedWorld({ alternate: true })
  expectResumeThen(await stepOfRefusal(world), 'wait until all applications have switched')
})

/** Returns a world whose second rotation has changed only the first Region. */
async function pausedWorld(layout?: Layout): Promise<World> {
  const world = await rotatedWorld({ hooks: true, ...layout })
  await world.change('rotate', { pauseBefore: EU })
  return world
}

async function stepOfRefusal(
  world: World,
  flags: Partial<ChangeOptions> = {},
  rerun: (added?: FlagValues) => RerunResult = again,
): Promise<Step | null> {
  const error = await errorOf(
    world.run((family) => {
      family.io.rerun = rerun
      return change(family, 'rotate', { confirm: world.confirm, ...flags })
    }),
  )
  expect(error.code).toBe('UNFINISHED_CHANGE')
  return error.remedy
}

function newPasswordFlag(world: World) {
  return { user: null, source: world.sourceOf(new Secret('chosen-password')) }
}

function expectResumeThen(step: Step | null, words: string): void {
  expect(commandsIn(step)[0]).toBe(RESUME)
  expect(stepText(step)).toContain(words)
}
