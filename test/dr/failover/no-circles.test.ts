// The step of a failover that has failed must differ from that failover.

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { Secret } from '../../../src/core/text/secret.js'
import { commandsIn, stepText } from '../../assertions/screens.js'
import { runFailover, WARM } from '../../family/keys/key-steps.js'
import { skipping } from '../../harness/skip.js'
import { B, EU, INACTIVE, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

const OTHER = new Secret('another-password')

/** Returns a world whose standby has a new HSM that refuses, while applications use the others. */
async function withRefusingHsm(): Promise<World> {
  const world = await rotatedWorld({
    clusters: WARM,
    alternate: true,
    hooks: 'only-after',
    keys: [{ label: 'signing', type: 'aes', owner: USER, sharedWith: [INACTIVE] }],
  })
  world.hsms.setPassword(INACTIVE, OTHER, world.hsms.add(B).hsmId)
  await world.run(checkFamily)
  return world
}

test('a write that is blocked after a recorded refusal names --retry, which then works', async () => {
  const world = await withRefusingHsm()
  const { error, next } = await runFailover(world)
  expect(error?.code).toMatch(/USER_LOGGED_IN|WRITE_FAILED/)
  expect(stepText(next)).toContain('--retry')
  expect((await runFailover(world, { retry: true })).outcome).toBe('done')
})

test("a failover with --retry doesn't advise it again", async () => {
  const world = await withRefusingHsm()
  world.hsms.setPassword(INACTIVE, OTHER, EU)
  const { error, next } = await runFailover(world, { retry: true })
  expect(error?.code).toMatch(/USER_LOGGED_IN|WRITE_FAILED/)
  expect(stepText(next)).not.toContain('--retry')
})

test("a blocked write without a refusal doesn't name --retry", async () => {
  const world = new World({ hooks: 'only-after' })
  const { error } = await world.change('rotate')
  expect(error?.code).toBe('USER_LOGGED_IN')
  expect(stepText(error?.remedy ?? null)).not.toContain('--retry')
})

test.each([
  ['is stopped', true],
  ['works', false],
])('no step skips all HSMs of a standby that %s', async (_, isStopped) => {
  const world = await rotatedWorld({ clusters: WARM, hooks: true })
  if (isStopped) {
    world.calls.at({ name: 'setPassword', region: EU }, 'kill-after')
    await world.startChange('rotate').stopped()
  }
  world.setLost(US)
  const skip = skipping(...world.hsms.in(B).map(({ hsmId }) => hsmId))
  const { next } = await runFailover(world, { skip })
  expect(commandsIn(next)).toEqual([expect.not.stringContaining('--skip')])
})
