import { describe, expect, test } from '@jest/globals'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import type { RegionName } from '../../../src/core/ids.js'
import { errorOf } from '../../assertions/errors.js'
import { commandsIn, textOf } from '../../assertions/screens.js'
import { AP, EU, FIRST_PASSWORD, type Layout, US, USER } from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, World } from '../../world/world.js'
import { killInStage, TWO_BY_TWO } from '../outage-steps.js'

function failBack(world: World, keys = true) {
  return world.run((family) => failBackOne(family, { keys, confirm: world.confirm }))
}

/** Returns a world that has failed over from these Regions, and back. */
async function failedBack(lost: RegionName[], layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ hooks: true, ...layout })
  await world.run((family) => failOverOne(family, { lost, confirm: world.confirm }))
  await failBack(world)
  world.calls.all.length = 0
  return world
}

describe('a repeated failback fails, and suggests a check, if the Region that has returned', () => {
  test.each<[string, string, (world: World) => unknown]>([
    ['has locked its user', 'LOGIN_REFUSED', (world) => world.hsms.lock(USER, EU)],
    [
      'has a DEGRADED HSM',
      'CLUSTER_UNUSABLE',
      (world) => Object.assign(world.hsms.in(EU)[1] ?? {}, { state: 'DEGRADED' }),
    ],
    [
      "has HSMs that don't answer",
      'HSM_UNREACHABLE',
      (world) => world.hsms.setReachable(EU, false),
    ],
    [
      'has a user with two IDs',
      'KEYS_MISSING',
      (world) => Object.assign(world.hsms.in(EU)[1]?.hsm.findByName(USER) ?? {}, { id: 99 }),
    ],
    [
      'was left stopped by a run whose lease has expired',
      'UNFINISHED_CHANGE',
      async (world) => {
        await killInStage(world, EU)
        await world.time.pass(3_600_000)
      },
    ],
  ])('%s', async (_, code, harm) => {
    const world = await failedBack([EU], { utility: 'cmu', clusters: TWO_BY_TWO })
    await harm(world)
    const error = await errorOf(failBack(world))
    expect(error.code).toBe(code)
    expect(commandsIn(error.remedy)).toEqual(['lockstep check payments'])
  })
})

test('a failback checks the source if no outage was ever recorded', async () => {
  const world = await rotatedWorld()
  world.hsms.lock(USER, US)
  expect((await errorOf(failBack(world))).code).toBe('LOGIN_REFUSED')
})

test('a repeated failback logs in only where the last outage was, and says that it compared no keys', async () => {
  const world = await failedBack([US])
  await world.run((family) => failOverOne(family, { lost: [EU, AP], confirm: world.confirm }))
  await failBack(world)
  world.hsms.lock(USER, US)
  world.calls.all.length = 0
  const result = await failBack(world)
  expect(result.outcome).toBe('up-to-date')
  const logins = world.calls.matching({ name: 'login' })
  expect(new Set(logins.map(({ region }) => region))).toEqual(new Set([EU, AP]))
  expect(world.calls.matching({ name: 'listKeys' })).toEqual([])
  expect(textOf(renderResults([result], failbackView()))).toContain('compared no keys')
})

describe('a failback without an outage passes', () => {
  test('with --retry, if a password that was refused works now', async () => {
    const world = await rotatedWorld()
    world.hsms.setPassword(USER, FIRST_PASSWORD, US)
    expect((await errorOf(failBack(world))).code).toBe('LOGIN_REFUSED')
    world.hsms.setPassword(USER, world.published(US)[0]?.password ?? FIRST_PASSWORD, US)
    const request = { retry: true, confirm: world.confirm }
    expect((await world.run((family) => failBackOne(family, request))).outcome).toBe('up-to-date')
  })

  test('while another run has stopped the Region', async () => {
    const world = await failedBack([US])
    world.calls.at({ name: 'setPassword', region: US }, 'suspend')
    await world.startChange('rotate').stopped()
    expect((await failBack(world)).outcome).toBe('up-to-date')
  })

  test("if lockstep doesn't know the password yet", async () => {
    expect((await failBack(new World({ secrets: 'none' }))).outcome).toBe('up-to-date')
  })

  test('with --no-keys on a host that has no route to the HSMs', async () => {
    const world = await rotatedWorld()
    world.hsms.setReachable(US, false)
    expect((await failBack(world, false)).outcome).toBe('up-to-date')
  })
})
