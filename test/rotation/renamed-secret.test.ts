import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderCheck } from '../../src/cli/views/check.js'
import { renderPlans } from '../../src/cli/views/plan.js'
import { isoTime } from '../../src/core/io/clock.js'
import { Secret } from '../../src/core/text/secret.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { commandsIn, expectScreen, stepText } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { AP, EU, FIRST_PASSWORD, type Layout, STATE, US, USER } from '../world/layout.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const DAY = 24 * 60 * 60_000
const FORMER = 'hsm/pay'
const RENAMED = 'hsm/renamed'
const SETTINGS = { secret: FORMER, everyMs: DAY }

describe('after a secret was renamed and filled', () => {
  test.each<[string, Layout]>([
    ['CloudHSM CLI', {}],
    ['CMU', { utility: 'cmu' }],
    [
      'alternating users',
      { alternate: true, keys: [{ label: 'signing', type: 'aes', owner: USER }] },
    ],
    [
      'a cold cluster',
      {
        clusters: [
          { region: US, hsms: 2 },
          { region: EU, hsms: 0 },
        ],
      },
    ],
  ])('jobs wait until a person has rotated, with %s', async (_, layout) => {
    const world = await renamedWorld(layout)
    expect((await runJob(world)).outcome).toBe('not-due')
    expect(await errorCodes(world)).toEqual(['SECRET_RENAMED'])
    const { outcome, next } = await runDueJob(world)
    expect(outcome).toBe('blocked')
    expect(commandsIn(next)).toEqual(['lockstep rotate start payments'])
    expect(acceptsFormer(world, US)).toBe(true)

    await world.change('rotate')
    expect(await errorCodes(world)).toEqual([])
    expect((await runDueJob(world)).outcome).toBe('done')
    expect(world.calls.all.filter(({ secret }) => secret === FORMER)).toEqual([])
  })

  test('the check and the plan name the former secret', async () => {
    const world = await renamedWorld({ hooks: true })
    const families = [await world.run(checkFamily)]
    expectScreen(
      'check-renamed-secret.txt',
      renderCheck({ checkedAt: isoTime(world.time.now()), families }),
    )
    await world.change('rotate', { dryRun: true })
    expectScreen('plan-renamed-secret.txt', renderPlans(world.plans.slice(-1)))
  })

  test('jobs go on if the former name is put back', async () => {
    const world = await renamedWorld()
    world.settings = { ...world.settings, secret: FORMER }
    expect((await runDueJob(world)).outcome).toBe('done')
    expect(acceptsFormer(world, US)).toBe(true)
  })

  test('a rotation that was undone and rolled back keeps the finding', async () => {
    const world = await renamedWorld({ hooks: true, clusters: [{ region: US, hsms: 2 }] })
    world.calls.at({ name: 'setPassword', region: US }, 'deny')
    expect((await world.change('rotate')).undone).toEqual([US])
    await world.change('rollback')
    expect(acceptsFormer(world, US)).toBe(true)
    expect(await errorCodes(world)).toEqual(['SECRET_RENAMED'])
  })

  test('a Region that the rotation has skipped keeps the finding until it has caught up', async () => {
    const world = await renamedWorld()
    await world.change('rotate', { skip: skipping(EU) })
    expect(await errorCodes(world)).toContain('SECRET_RENAMED')
    await world.change('repair')
    expect(world.plans.at(-1)?.notes).toContainEqual({ type: 'former-secrets', names: [FORMER] })
    expect(await errorCodes(world)).toEqual([])
  })

  test('a failover and a failback succeed, and jobs still wait afterward', async () => {
    const world = await renamedWorld()
    const { confirm } = world
    world.hsms.lock(USER, EU)
    const failover = await world.run((family) => failOverOne(family, { lost: [US], confirm }))
    expect(failover.outcome).toBe('done')
    expect(acceptsFormer(world, EU)).toBe(true)
    expect((await world.run((family) => failBackOne(family, { confirm }))).outcome).toBe('done')
    expect((await runDueJob(world)).outcome).toBe('blocked')
  })
})

test("a job doesn't lock the first user out after a second one has brought {user} into the name", async () => {
  const world = new World({ users: [USER, 'batch'], settings: { everyMs: DAY } })
  const { users } = world.settings
  world.settings = { ...world.settings, users: [users[0]] }
  rename(world, FORMER)
  await world.change('rotate')
  world.settings = { ...world.settings, users }
  rename(world, `${FORMER}/{user}`)
  const currentPasswords = [{ user: 'batch', source: world.sourceOf(FIRST_PASSWORD) }]
  const repair = await world.change('repair', { currentPasswords })
  expect(repair.outcome).toBe('done')
  expect(stepText(repair.next)).toContain(FORMER)

  expect((await runDueJob(world)).outcome).toBe('blocked')
  expect([US, EU, AP].filter((region) => !acceptsFormer(world, region))).toEqual([])
  expect(await errorCodes(world)).toContain('SECRET_RENAMED')
})

test('a secret counts even if lockstep has only adopted its password', async () => {
  const world = new World({ settings: SETTINGS })
  await world.change('repair')
  rename(world)
  await world.change('repair')
  expect((await runDueJob(world)).outcome).toBe('blocked')
})

test('removing "secret" holds jobs until a person has rotated', async () => {
  const world = await rotatedWorld({ settings: SETTINGS })
  world.settings = { ...world.settings, secret: undefined }
  await world.change('repair')
  expect((await runDueJob(world)).outcome).toBe('blocked')
  await world.change('rotate')
  expect((await runDueJob(world)).outcome).toBe('done')
})

test("removing a user, and spelling out the other's secret, holds no job", async () => {
  const world = await rotatedWorld({ users: [USER, 'batch'], settings: { everyMs: DAY } })
  world.settings = { ...world.settings, users: [world.settings.users[0]], secret: world.secretOf() }
  expect((await runDueJob(world)).outcome).toBe('done')
})

describe("if a secret is renamed during a job's rotation", () => {
  test("the next job doesn't lock out the other Regions, even if one is stopped", async () => {
    const world = await rotatedWorld({ hooks: true, settings: SETTINGS })
    await world.time.pass(DAY)
    world.calls.at({ name: 'setPassword', region: US }, 'kill-after')
    await world.start((family) => rotateIfDue(family, { confirm: world.confirm })).stopped()
    rename(world)
    expect((await runDueJob(world)).outcome).toBe('blocked')
    expect(acceptsFormer(world, EU)).toBe(true)
  })

  test('the next job leaves it to a person while every Region works', async () => {
    const world = await rotatedWorld({ hooks: true, settings: SETTINGS })
    world.calls.at({ name: 'setPassword', region: US }, 'deny')
    expect((await runDueJob(world)).outcome).toBe('paused')
    rename(world)
    const { outcome, next } = await runDueJob(world)
    expect(outcome).toBe('blocked')
    expect(stepText(next)).toContain(FORMER)
    expect(acceptsFormer(world, US)).toBe(true)
  })
})

test("a failover before the repair doesn't ask for the password, which the state has", async () => {
  const world = await rotatedWorld({ hooks: true, settings: SETTINGS })
  rename(world)
  const { next } = await world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm }),
  )
  expect(commandsIn(next)).toEqual(['lockstep repair payments'])
})

test('a forged name is shown without its control characters', async () => {
  const world = await rotatedWorld({ settings: SETTINGS })
  const publishedTo = { [`CU:${USER}`]: 'forged\u001b[2J' }
  world.cloud.write(EU, STATE, JSON.stringify({ ...world.state(EU), publishedTo }))
  const { reason, next } = await runDueJob(world)
  expect(reason).toContain('forged')
  expect(`${reason} ${next?.instruction}`).not.toContain('\u001b')
})

/** Returns a rotated world whose secret was then renamed, and filled by a repair. */
async function renamedWorld(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ ...layout, settings: SETTINGS })
  rename(world)
  expect((await world.change('repair')).outcome).toBe('done')
  return world
}

/** Edits `secret`, and creates its empty secrets as `init` does. */
function rename(world: World, secret = RENAMED): void {
  world.settings = { ...world.settings, secret }
  const names = new Set(world.settings.users.map(({ name }) => world.secretOf(name)))
  for (const region of world.settings.regions)
    for (const Name of names) world.cloud.send(region, 'CreateSecret', { Name })
}

/** Tells whether an application that still reads the former secret could log in. */
function acceptsFormer(world: World, region: string): boolean {
  const { username, password } = JSON.parse(world.cloud.read(region, FORMER) ?? '')
  return world.hsms.accept(username, new Secret(password), region)
}

async function errorCodes(world: World): Promise<string[]> {
  const { findings } = await world.run(checkFamily)
  return findings.filter(({ severity }) => severity === 'error').map(({ code }) => code)
}

function runJob(world: World) {
  return world.run((family) => rotateIfDue(family, { confirm: world.confirm }))
}

async function runDueJob(world: World) {
  await world.time.pass(DAY)
  return runJob(world)
}
