import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderPlan } from '../../src/cli/views/plan.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { Secret } from '../../src/core/text/secret.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { includesCredentials } from '../../src/family/secrets/credentials.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { isHook } from '../world/calls.js'
import { type ChangeName, type ChangeOptions, change } from '../world/changes.js'
import { A, AP, EU, FIRST_PASSWORD, type Layout, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const ALL = [US, EU, AP]
const MANUAL_PASSWORD = new Secret('chosen-by-hand')
const MINUTE = 60_000

/** Returns the Regions that were stopped together, stage by stage. */
function stoppedStages(world: World): string[] {
  const stages = world.hooks.join().match(/(before-change [\w-]+,?)+/g) ?? []
  return stages.map((stage) => stage.replaceAll('before-change ', '').replace(/,$/, ''))
}

function runningRegions(world: World): string[] {
  return ALL.filter((region) => world.applicationsWork(region))
}

test('--pause-before pauses only after all earlier stages', async () => {
  const world = new World({ hooks: true })
  await world.change('rotate', { pauseBefore: AP })
  expect(stoppedStages(world)).toEqual([US, EU])
})

describe('the AWS credentials', () => {
  const endSoon = async () => MINUTE
  const failToRenew = () => Promise.reject(new LockstepError('AWS_SIGN_IN_FAILED', 'expired'))

  function changeWith(
    world: World,
    name: ChangeName,
    renew: () => Promise<number>,
    flags: Partial<ChangeOptions> = {},
  ) {
    return world.run((family) => {
      family.aws.renewAwsCredentials = renew
      return change(family, name, { confirm: world.confirm, ...flags })
    })
  }

  test("the first Region isn't stopped if they end soon", async () => {
    const world = new World({ hooks: true })
    expect((await errorOf(changeWith(world, 'rotate', endSoon))).code).toBe('AWS_SIGN_IN_FAILED')
    expect(world.hooks).toEqual([])
  })

  test.each([
    ['end soon', 'repair', endSoon],
    ["can't be renewed", 'failover', failToRenew],
  ] as const)('if they %s, a %s still unlocks a user', async (_, name, renew) => {
    const world = await rotatedWorld({ hooks: true })
    world.hsms.lock(USER, US)
    await world.run(checkFamily)
    await changeWith(world, name, renew)
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('if they end soon, a resume still starts a stopped Region', async () => {
    const world = new World({ hooks: true })
    world.calls.failAfterChange(US)
    await world.change('rotate')
    await changeWith(world, 'resume', endSoon)
    expect(world.applicationsWork(US)).toBe(true)
  })

  test("if they can't be renewed, a resume finishes a failed rollout, but repair --restart is refused", async () => {
    const world = new World({ hooks: true, alternate: true, keys: [{ label: 'key', owner: USER }] })
    world.calls.failAfterChange(US)
    await world.change('rotate')
    const rehearsal = changeWith(world, 'repair', failToRenew, { restart: true })
    expect((await errorOf(rehearsal)).code).toBe('AWS_SIGN_IN_FAILED')
    await changeWith(world, 'resume', failToRenew)
    expect(world.hooks).toEqual([`after-change ${US}`])
  })

  function expireIn(region: string, family: FamilyContext): void {
    family.aws.renewAwsCredentials = async (scope) => {
      if (scope.region === region) throw new LockstepError('AWS_SIGN_IN_FAILED', 'expired')
      return Infinity
    }
  }

  test("a Region isn't stopped if they can't be renewed for its stage", async () => {
    const world = await rotatedWorld({ hooks: true })
    const { error } = await world.run((family) => {
      expireIn(EU, family)
      return change(family, 'rotate', { confirm: world.confirm })
    })
    expect(error?.code).toBe('AWS_SIGN_IN_FAILED')
    expect(stoppedStages(world)).toEqual([US])
    expect(runningRegions(world)).toEqual(ALL)
  })

  test.each<[number, Layout, string | undefined]>([
    [14, { hooks: true }, 'AWS_SIGN_IN_FAILED'],
    [14, {}, 'AWS_SIGN_IN_FAILED'],
    [16, { hooks: true }, undefined],
    [14, { hooks: true, alternate: true }, undefined],
  ])('with %d minutes left and no renewal, and %j, the error is %s', async (minutes, layout, code) => {
    const world = await rotatedWorld(layout)
    const before = world.published(EU)
    const { error } = await world.run((family) => {
      family.aws.renewAwsCredentials = async ({ region }) =>
        region === EU ? minutes * MINUTE : Infinity
      return change(family, 'rotate', { confirm: world.confirm })
    })
    expect(error?.code).toBe(code)
    expect(includesCredentials(before, world.published(EU))).toBe(code !== undefined)
    if (code) expect(stoppedStages(world)).not.toContain(EU)
  })

  test('a stopped Region is started with the old credentials if they cannot be renewed', async () => {
    const world = await rotatedWorld({ hooks: true })
    world.calls.failAfterChange(AP)
    await world.change('rotate')
    await world.run((family) => {
      expireIn(AP, family)
      return change(family, 'repair', { confirm: world.confirm })
    })
    expect(runningRegions(world)).toEqual(ALL)
  })
})

describe('the stages', () => {
  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, the applications of all Regions but one work at every call', async (utility) => {
    const world = new World({ utility, hooks: true })
    const counts = new Set<number>()
    world.calls.onArrived = () => counts.add(runningRegions(world).length)
    await world.change('rotate')
    expect([...counts].sort()).toEqual([2, 3])
    expect(stoppedStages(world)).toEqual(ALL)
  })

  test.each<[string, Layout, string[]]>([
    [
      '"stages" come first, and the other Regions follow',
      { settings: { stages: [[AP]] } },
      [AP, US, EU],
    ],
    [
      'a stage may have several Regions',
      { settings: { stages: [[EU], [US, AP]] } },
      [EU, `${US},${AP}`],
    ],
    ['a family without a secret has one stage', { secrets: 'none' }, [`${ALL}`]],
    [
      'a family without a secret has several stages if it sets "stages"',
      { secrets: 'none', settings: { stages: [[US]] } },
      ALL,
    ],
    [
      'cold Regions share the last stage',
      {
        clusters: [1, 0, 1].map((hsms, index) => ({ region: ALL[index] ?? US, hsms })),
        backupRegions: ['eu-north-1' as typeof EU],
      },
      [US, AP, `${EU},eu-north-1`],
    ],
  ])('%s', async (_, layout, expected) => {
    const world = new World({ ...layout, hooks: true })
    await world.change('rotate')
    expect(stoppedStages(world)).toEqual(expected)
    expect(world.plans[0]?.stages.map((stage) => stage.map(({ region }) => region).join())).toEqual(
      expected,
    )
  })

  test('a stopped Region comes first, and then one that refuses its password', async () => {
    const world = await rotatedWorld({ hooks: true })
    world.calls.failAfterChange(AP)
    await world.change('rotate')
    world.hsms.lock(USER, EU)
    world.hooks.length = 0
    await world.change('rollback')
    expect(stoppedStages(world)).toEqual([AP, EU, US])
  })

  test('--pause-before stops nothing, and a resume sets every cluster again', async () => {
    const world = new World({ hooks: true })
    const { outcome, working, status } = await world.change('rotate', { pauseBefore: EU })
    expect(outcome).toBe('paused')
    expect(working).toEqual(ALL)
    expect(runningRegions(world)).toEqual(ALL)
    expect(status.regions.map(({ state }) => state)).toEqual(['current', 'pending', 'pending'])
    expect((await errorOf(world.change('rotate'))).code).toBe('UNFINISHED_CHANGE')

    world.hsms.setPassword(USER, MANUAL_PASSWORD, US)
    await world.change('repair')
    expect(runningRegions(world)).toEqual(ALL)
  })

  test.each([
    ['is in the first stage', US, []],
    ['is skipped', EU, [EU]],
  ])('--pause-before is a usage error for a Region that %s', async (_, pauseBefore, skip) => {
    const world = new World()
    expect(
      (await errorOf(world.change('rotate', { pauseBefore, skip: skipping(...skip) }))).code,
    ).toBe('USAGE')
    expect(world.state(US)).toBeNull()
  })

  test('a stage ends although another Region is lost, and the pause ends with the failover', async () => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 20 * MINUTE } })
    world.calls.at({ name: 'before-change' }, () => world.setLost(AP))
    const { working, stopped, status, next } = await world.change('rotate')
    expect(stoppedStages(world)).toEqual([US])
    expect(working).toEqual([US, EU])
    expect(stopped).toEqual([])
    expect(status.regions.map(({ state }) => state)).toEqual(['current', 'pending', 'unknown'])
    expect(commandsIn(next)[0]).toBe(`lockstep dr failover payments --lost ${AP}`)
  })

  test("a Region whose HSM has become unreachable during an earlier stage isn't stopped", async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'after-change' }, () => world.hsms.setReachable(EU, false))
    const { error, working } = await world.change('rotate')
    expect(error?.code).toBe('HSM_UNREACHABLE')
    expect(stoppedStages(world)).toEqual([US])
    expect(working).toEqual([US, AP])
  })

  test('a session that was dropped during an earlier stage is opened again', async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'after-change' }, () =>
      world.calls.at({ name: 'listUsers', region: EU }, 'drop-before'),
    )
    expect((await world.change('rotate')).outcome).toBe('done')
  })
})

describe('the canary', () => {
  test('applications that restart with a cached password pause the rotation, and the repair too', async () => {
    const world = new World({ hooks: true })
    const cached = world.published(US)
    world.calls.onArrived = ({ name, region = '' }) => {
      if (name === 'after-change') world.applications.start(region, cached)
    }
    for (const action of ['rotate', 'repair'] as const) {
      const { error, working } = await world.change(action)
      expect(error?.code).toBe('LOGIN_REFUSED')
      expect(working).toEqual([EU, AP])
    }
    expect(runningRegions(world)).toEqual([EU, AP])
  })

  test('applications run during the bake time, and pause the rotation if they lock the user', async () => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 5 * MINUTE } })
    const rotation = world.startChange('rotate')
    await world.time.pass(MINUTE)
    expect(runningRegions(world)).toEqual(ALL)
    world.hsms.lock(USER, US)
    const { error, status } = await rotation.result()
    expect(error?.code).toBe('LOGIN_REFUSED')
    expect(status.regions[0]?.clusters[0]?.verified).toBeNull()
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(true)
  })

  test.each([
    ['its own stage', 10, [US]],
    ['a later stage', 70, [US, EU]],
  ])('a lock during the bake time of %s pauses the rotation within a minute', async (_, minutes, stopped) => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 60 * MINUTE } })
    const rotation = world.startChange('rotate')
    await world.time.pass(minutes * MINUTE)
    world.hsms.lock(USER, US)
    await world.time.pass(MINUTE + 1000)
    expect(rotation.end).toMatchObject({ value: { error: { code: 'LOGIN_REFUSED' } } })
    expect(stoppedStages(world)).toEqual(stopped)
    expect(world.calls.matching({ outcome: 'login-refused' }).length).toBe(1)
  })

  test("a Region that doesn't answer for a part of the bake time pauses nothing", async () => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 10 * MINUTE } })
    world.time.after(MINUTE / 2, () => world.hsms.setReachable(US, false))
    world.time.after(3 * MINUTE, () => world.setLost(US))
    world.time.after(6 * MINUTE, () => world.setLost(US, false))
    expect((await world.change('rotate')).outcome).toBe('done')
  })

  test.each([
    [2, [US, EU]],
    [3, ALL],
  ])('if the first Region locks its user only during stage %d, the rotation pauses after that', async (nth, stopped) => {
    const world = new World({ hooks: true })
    world.calls.latencyMs = (call) => (isHook(call) ? 2500 : 50)
    world.calls.at({ name: 'before-change' }, () => world.hsms.lock(USER, US), nth)
    const { error, working } = await world.change('rotate')
    expect(error?.code).toBe('LOGIN_REFUSED')
    expect(stoppedStages(world)).toEqual(stopped)
    expect(working).toEqual([EU, AP])
  })

  test('a resume repeats a bake time that was killed, and a rollback has none', async () => {
    const world = new World({ hooks: true, settings: { bakeTimeMs: 5 * MINUTE } })
    const rotation = world.startChange('rotate')
    await world.time.pass(MINUTE)
    rotation.kill()
    const bakes = []
    for (const action of ['repair', 'rollback'] as const) {
      await world.change(action, { takeOver: true })
      bakes.push(
        world.events.filter((event) => event.type === 'phase-ended' && event.phase === 'bake')
          .length,
      )
    }
    expect(bakes).toEqual([3, 0])
  })
})

describe('the last probe of a Region', () => {
  test("a login that is under five seconds old isn't repeated before a stage, but at the end", async () => {
    const world = await rotatedWorld({ hooks: true })
    await world.change('rotate')
    const calls = world.calls.matching({ region: US }).map(({ name }) => name)
    expect(
      calls.slice(calls.indexOf('after-change')).filter((name) => name === 'login'),
    ).toHaveLength(2)
  })

  test.each([
    [2, [US, EU]],
    [3, ALL],
  ])("if the first Region's HSMs stop answering during stage %d, the rotation pauses after that", async (nth, stopped) => {
    const world = new World({ hooks: true })
    world.calls.latencyMs = (call) => (isHook(call) ? 2500 : 50)
    world.calls.at({ name: 'before-change' }, () => world.hsms.setReachable(US, false), nth)
    const { error, working, next } = await world.change('rotate')
    expect(error?.code).toBe('HSM_UNREACHABLE')
    expect(stoppedStages(world)).toEqual(stopped)
    expect(working).toEqual([EU, AP])
    expect(commandsIn(next)[0]).toBe(`lockstep dr failover payments --lost ${US}`)
  })

  test("a connection that was dropped while it was idle doesn't hide a lock", async () => {
    const world = new World({ hooks: true })
    const rotation = world.startChange('rotate')
    world.calls.at({ name: 'after-change', region: AP }, () => {
      rotation.dropConnections()
      world.hsms.lock(USER, US)
    })
    expect(await rotation.result()).toMatchObject({
      error: { code: 'LOGIN_REFUSED' },
      working: [EU, AP],
    })
  })

  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, an HSM that AWS has replaced since its stage pauses nothing', async (utility) => {
    const world = new World({ utility, hooks: true, switches: { addedHsmUsers: 'sibling' } })
    world.calls.at({ name: 'before-change', region: EU }, () => {
      world.hsms.add(A)
      world.hsms.remove(world.hsms.in(US)[0]?.hsmId ?? '')
    })
    expect(await world.change('rotate')).toMatchObject({ outcome: 'done', working: ALL })
  })

  test("a check doesn't say that a cluster works which stops answering after the login", async () => {
    const world = await rotatedWorld()
    world.calls.at({ name: 'quorum', region: EU }, () => world.hsms.setReachable(EU, false))
    const { regions } = await world.run(checkFamily)
    expect(regions.map(({ works }) => works)).toEqual([true, null, true])
  })
})

test("the plan doesn't promise that applications keep running where one HSM refuses them", async () => {
  const world = await rotatedWorld({ utility: 'cmu', hooks: true })
  world.hsms.lock(USER, world.hsms.in(US)[1]?.hsmId)
  await world.change('repair')
  const plan = textOf(renderPlan(world.plans.at(-1) as PlanSummary))
  expect(stoppedStages(world)).toEqual([US])
  expect(plan).toEqual(expect.stringMatching(/us-east-1 .* stop if needed/))
})

test('without a secret, applications restart if only some HSMs have the first stored password', async () => {
  const world = new World({ utility: 'cmu', secrets: 'none', hooks: 'only-after' })
  const byHand = new Secret('chosen-by-hand')
  for (const region of ALL) world.applications.stop(region)
  world.hsms.setPassword(USER, byHand, world.hsms.in(US)[0]?.hsmId)
  await world.change('repair', {
    currentPasswords: [{ user: null, source: world.sourceOf(byHand) }],
  })
  expect(runningRegions(world)).toEqual(ALL)
})
