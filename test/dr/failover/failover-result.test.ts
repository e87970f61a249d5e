// What a failover says if one fault keeps it from succeeding.
import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../../src/core/text/secret.js'
import type { FailoverResult } from '../../../src/dr/failover/failover-result.js'
import { textOf } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import type { CallPattern } from '../../world/calls.js'
import { ADMIN, AP, EU, STATE, USER } from '../../world/layout.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { failOverFromSource, screenOfFailover } from '../outage-steps.js'

const SCHEDULED = { settings: { everyMs: 86_400_000 } }
const STATE_WRITE = { name: 'PutSecretValue', secret: STATE }

describe("the outage's write", () => {
  test.each<[string, (world: World) => CallPattern]>([
    ["CloudHSM's API fails", () => ({ name: 'DescribeClusters' })],
    ["the applications' secret can't be read", (world) => ({ secret: world.secretOf() })],
  ])('counts as done although %s', async (_, failingCalls) => {
    const world = await rotatedWorld(SCHEDULED)
    world.calls.at(failingCalls(world), 'deny', 'always')
    const result = await failOverFromSource(world)
    expect(world.state(EU)?.outages).toHaveLength(1)
    expect(reportOnWrite(result)).toEqual({
      holdsJobs: true,
      note: expect.stringContaining('has recorded'),
    })
  })

  test("counts as done although another Region's write fails", async () => {
    const world = await rotatedWorld(SCHEDULED)
    world.calls.at({ ...STATE_WRITE, region: AP }, 'deny', 'always')
    expect(reportOnWrite(await failOverFromSource(world))).toEqual({ holdsJobs: true })
  })

  test.each([
    ['deny', "aren't on hold"],
    ['drop-before', 'may not be on hold'],
    ['drop-after', 'may not be on hold'],
  ] as const)('with the fault %s, is reported with "%s"', async (fault, words) => {
    const world = await rotatedWorld(SCHEDULED)
    world.calls.at(STATE_WRITE, fault, 'always')
    const report = reportOnWrite(await failOverFromSource(world))
    expect(report).toEqual({ holdsJobs: false, note: expect.stringContaining(words) })
  })

  test("can fail in a second failover, whose jobs the first one's outage still holds", async () => {
    const world = await rotatedWorld(SCHEDULED)
    await failOverFromSource(world)
    world.calls.at(STATE_WRITE, 'deny', 'always')
    const report = reportOnWrite(await failOverFromSource(world))
    expect(report).toEqual({ holdsJobs: true, note: expect.stringContaining('an earlier one') })
  })
})

describe.each([
  'cloudhsm-cli',
  'cmu',
] as const)('a failover that one Region blocks (%s)', (utility) => {
  test.each<[string, (world: World) => unknown]>([
    ['refuses the admin', (world) => world.hsms.setPassword(ADMIN, new Secret('TEST-other'), AP)],
    ['has locked the admin', (world) => world.hsms.lock(ADMIN, AP)],
    [
      'refuses writes',
      (world) => world.calls.at({ name: 'setPassword', region: AP }, 'deny', 'always'),
    ],
  ])('names --skip each time if that Region %s, and the flag helps', async (_, block) => {
    const world = await rotatedWorld({ utility, hooks: true })
    world.hsms.lock(USER)
    block(world)
    for (let run = 0; run < 2; run++)
      expect(textOf(screenOfFailover(await failOverFromSource(world)))).toContain(
        `add --skip ${AP}`,
      )
    await failOverFromSource(world, { skip: skipping(AP) })
    expect(world.applicationsWork(EU)).toBe(true)
  })

  test("doesn't name --skip if no other Region needs a repair", async () => {
    const world = await rotatedWorld({ utility })
    for (const user of [USER, ADMIN]) world.hsms.lock(user, AP)
    expect(textOf(screenOfFailover(await failOverFromSource(world)))).not.toContain('add --skip')
  })
})

function reportOnWrite({ holdsJobs, findings }: FailoverResult) {
  return { holdsJobs, note: findings.find(({ code }) => code === 'FAILED_OVER')?.message.headline }
}
