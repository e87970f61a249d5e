import { describe, expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import { changesTable } from '../../../src/cli/views/history.js'
import { renderIncidentPage } from '../../../src/cli/views/incident-page.js'
import { renderPlans } from '../../../src/cli/views/plan.js'
import type { RegionName } from '../../../src/core/ids.js'
import { isoTime } from '../../../src/core/io/clock.js'
import { Skip } from '../../../src/core/model/skip.js'
import { NO_GLOBAL_FLAGS } from '../../../src/core/steps/global-flags.js'
import type { FailbackRequest } from '../../../src/dr/failback/failback.js'
import { recordRun } from '../../../src/dr/record/record.js'
import { readFamily } from '../../../src/family/regions/read-family.js'
import { nextStep } from '../../../src/next-step/next-step.js'
import { commandsIn, expectScreen, stepText } from '../../assertions/screens.js'
import { skipping } from '../../harness/skip.js'
import { AP, EU, US } from '../../world/layout.js'
import { failBackOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'
import { failOverFromSource } from '../outage-steps.js'

describe('a lost Region that lockstep.yaml no longer names', () => {
  test.each([
    ['failback-give-up.txt', [US]],
    ['failback-give-up-one.txt', [US, AP]],
  ])('is given up by a failback, whose plan, result and history say so (%s)', async (file, lost) => {
    const world = await worldWithoutSource(lost)
    const result = await failBack(world)
    expect(result).toMatchObject({ outcome: 'done', isOver: true, givenUp: [US] })
    expect(world.calls.matching({ region: US })).toEqual([])
    expectScreen(file, [
      ...renderPlans(world.plans.slice(-1)),
      '',
      ...renderResults([result], failbackView()),
      '',
      changesTable(result.change?.status.history ?? []),
    ])
  })

  test('makes the next step say that a failback gives it up', async () => {
    const world = await worldWithoutSource([US])
    const next = await world.run(async (family) => {
      const { allRegions, skip } = await readFamily(family, Skip.NOTHING)
      return nextStep(family, allRegions, skip)
    })
    expect(stepText(next)).toContain(`give up ${US}`)
    expect(commandsIn(next)).toEqual(['lockstep dr failback payments'])
  })

  test('is given up while another Region stays lost, and only once', async () => {
    const world = await worldWithoutSource([US, AP])
    const first = await failBack(world, { skip: skipping(AP) })
    expect(first).toMatchObject({ outcome: 'partial', isOver: false, givenUp: [US] })
    expect(await failBack(world)).toMatchObject({ isOver: true, returned: [AP], givenUp: [] })
  })

  test('is given up although a later failover has named only the other lost Region', async () => {
    const world = await worldWithoutSource([US, AP])
    await failOverFromSource(world, { lost: [AP] })
    expect(await failBack(world)).toMatchObject({ returned: [AP], givenUp: [US] })
  })

  test('is called given up in the record', async () => {
    const world = await worldWithoutSource([US])
    const at = isoTime(world.time.now())
    const facts = { reason: null, skipped: [], dryRun: false, host: 'host', timeline: [] }
    const record = recordRun(
      [],
      { ...facts, command: 'failback', startedAt: at, endedAt: at },
      [],
      [await failBack(world)],
      NO_GLOBAL_FLAGS,
    )
    expect(record.families[0]?.givenUp).toEqual([US])
    expect(renderIncidentPage(record)).toContain(`The failback (command 1) gave up ${US}`)
  })
})

/** Fails over from these Regions, and then removes the source's Region from lockstep.yaml. */
async function worldWithoutSource(lost: RegionName[]): Promise<World> {
  const world = await rotatedWorld({
    clusters: [US, EU, AP].map((region) => ({ region, hsms: 2 })),
  })
  await failOverFromSource(world, { lost })
  const [source, clone = source, ...others] = world.settings.members
  world.settings = {
    ...world.settings,
    regions: [EU, AP],
    members: [{ ...clone, role: 'source' }, ...others],
  }
  return world
}

function failBack(world: World, flags: Partial<FailbackRequest> = {}) {
  return world.run((family) => failBackOne(family, { confirm: world.confirm, ...flags }))
}
