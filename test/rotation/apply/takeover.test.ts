import { expect, test } from '@jest/globals'
import { LockstepError } from '../../../src/core/errors/errors.js'
import { Skip } from '../../../src/core/model/skip.js'
import { UTILITIES } from '../../../src/core/model/utility.js'
import { sha256Hex } from '../../../src/core/sha256.js'
import { readRegionsWaitingForLost } from '../../../src/family/regions/read-family.js'
import { readableRegions } from '../../../src/family/regions/region.js'
import { Leases } from '../../../src/rotation/apply/leases.js'
import { Retries } from '../../../src/rotation/apply/retries.js'
import { errorOf } from '../../assertions/errors.js'
import { skipping } from '../../harness/skip.js'
import { HSM_WRITES, isHook } from '../../world/calls.js'
import { change } from '../../world/changes.js'
import { atEachCall, TWO_REGIONS } from '../../world/each-call.js'
import { EU, STATE, US } from '../../world/layout.js'
import type { Process } from '../../world/process.js'
import { RESPONSE_TIMEOUT_MS, rotatedWorld, type World } from '../../world/world.js'

/** A little more than the 5 s for which a run trusts a confirmation of its lease. */
const LONGER_THAN_TRUSTED_MS = 6000

test.each(
  UTILITIES,
)('with %s, a rotation that is frozen at any call, and is rolled back meanwhile, does nothing more', async (utility) => {
  await atEachCall({ ...TWO_REGIONS, utility, hooks: true }, async (world, nth) => {
    world.calls.at({}, 'suspend', nth)
    const frozen = await world.startChange('rotate').stopped()
    await world.time.pass(LONGER_THAN_TRUSTED_MS)
    const outcome = await rollBack(world, frozen)
    const stored = hashOfContents(world)
    // Until a run has read the states, it's simply a later rotation.
    const hasRead =
      world.calls.matching({ pid: frozen.pid, name: 'GetSecretValue', secret: STATE }).length > 0
    world.calls.all.length = 0
    await frozen.resume().stopped()
    await world.time.pass(RESPONSE_TIMEOUT_MS)

    const works = [US, EU].map(
      (region) => world.acceptsPublished(region) && world.applicationsWork(region),
    )
    expect({ nth, outcome, works }).toEqual({ nth, outcome: 'done', works: [true, true] })
    if (!hasRead) return
    const changes = world.calls.all.filter((call) => isHook(call) || HSM_WRITES.includes(call.name))
    expect({
      nth,
      changes: changes.map(({ name }) => name),
      stored: hashOfContents(world),
    }).toEqual({ nth, changes: [], stored })
  })
})

test('a run that is taken over late in its bake time logs in no more', async () => {
  const world = await rotatedWorld({
    ...TWO_REGIONS,
    hooks: true,
    settings: { bakeTimeMs: 59_000 },
  })
  const rotation = world.startChange('rotate')
  await world.time.pass(10_000)
  world.calls.all.length = 0
  await world.change('rollback', { takeOver: true })
  expect((await errorOf(rotation.result())).code).toBe('IN_USE')
  expect(world.calls.matching({ pid: rotation.pid, name: 'login' })).toEqual([])
})

test("a run that is taken over while it waits to sign in for before-change doesn't run that hook", async () => {
  const world = await rotatedWorld({ ...TWO_REGIONS, hooks: true })
  let canSignIn = false
  const rotation = world.start((family) => {
    family.aws.variablesForHook = async () => {
      if (canSignIn) return {}
      throw new LockstepError('AWS_UNREACHABLE', "STS doesn't answer")
    }
    return change(family, 'rotate', { confirm: world.confirm })
  })
  await world.time.pass(10_000)
  await world.change('resume', { takeOver: true })
  canSignIn = true
  expect((await errorOf(rotation.result())).code).toBe('IN_USE')
  expect(world.calls.matching({ pid: rotation.pid, name: 'before-change' })).toEqual([])
})

test("a lease isn't trusted if its confirmation has grown old while another Region's was awaited", async () => {
  const world = await rotatedWorld(TWO_REGIONS)
  const frozen = world.start(async (family) => {
    const leases = new Leases(family, RESPONSE_TIMEOUT_MS, new Retries(family))
    await leases.take(readableRegions(await readRegionsWaitingForLost(family, Skip.NOTHING)))
    await family.clock.wait(LONGER_THAN_TRUSTED_MS)
    // The source's Region answers first, and the run freezes until it has the clone's answer.
    world.calls.latencyMs = ({ region }) => (region === US ? 10 : 50)
    world.calls.at({ region: EU }, 'suspend')
    await leases.confirm([US, EU])
  })
  await frozen.stopped()
  await world.time.pass(LONGER_THAN_TRUSTED_MS)
  await world.change('repair', { takeOver: true, skip: skipping(EU) })
  expect((await errorOf(frozen.resume().result())).code).toBe('IN_USE')
})

/**
 * Takes over with a rollback, and returns its outcome. If the frozen run is logged in as the user,
 * it blocks writes, so this drops its connections and tries again.
 */
async function rollBack(world: World, frozen: Process): Promise<string> {
  const { outcome, error } = await world.change('rollback', { takeOver: true })
  if (error?.code !== 'USER_LOGGED_IN') return outcome
  frozen.dropConnections()
  return (await world.change('rollback')).outcome
}

/**
 * Returns a hash of both Regions' states and secrets. A run that has read only some states may
 * still take and release a lease, so revisions don't count.
 */
function hashOfContents(world: World): string {
  const contents = [US, EU].map((region) => [
    { ...world.state(region), revision: 0 },
    world.cloud.versionsOf(region, world.secretOf()),
  ])
  return sha256Hex(JSON.stringify(contents))
}
