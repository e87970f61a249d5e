import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { changesTable } from '../../src/cli/views/history.js'
import { Secret } from '../../src/core/text/secret.js'
import { readStatus } from '../../src/status/status-report.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, stepText } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import type { ChangeOptions } from '../world/changes.js'
import { atEachCall, TWO_REGIONS } from '../world/each-call.js'
import { AP, EU, FIRST_PASSWORD, STATE, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const OTHER_PASSWORD = new Secret('another-password')
const DAY = 24 * 60 * 60_000

test("rotations drop old passwords, which would otherwise fill the state's secret", async () => {
  const world = new World(TWO_REGIONS)
  for (let count = 0; count < 6; count++) await world.change('rotate')
  expect(world.cloud.read(US, STATE)?.includes(FIRST_PASSWORD.reveal())).toBe(false)
  expect(world.state(US)?.generations.length).toBe(5)
})

describe('--new-password is refused without a login', () => {
  test('if a secret has it', () => expectRefusal(new World(), FIRST_PASSWORD))

  test('if the state has it from before the last rotation', async () => {
    await expectRefusal(await rotatedWorld(), FIRST_PASSWORD)
  })

  test('if --current-password has it', () => {
    const world = new World({ secrets: 'none' })
    const currentPasswords = [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }]
    return expectRefusal(world, FIRST_PASSWORD, { currentPasswords })
  })

  test("if it's another user's", async () => {
    const world = await rotatedWorld({ users: [USER, 'second'] })
    await expectRefusal(world, world.published(US)[1]?.password ?? OTHER_PASSWORD)
  })
})

test('the history says whether a password was generated or given', async () => {
  const world = await rotatedWorld()
  await world.change('rotate', withNewPassword(world, OTHER_PASSWORD))
  expect(await readHistory(world)).toEqual([
    'rotation to a generated password, done',
    'rotation to a given password, done',
  ])
  world.hsms.setPassword(USER, FIRST_PASSWORD, US)
  await world.change('repair', {
    currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }],
    pauseBefore: EU,
  })
  expect((await readHistory(world)).at(-1)).toBe('stored current password, unfinished')
})

test.each([
  'rotate',
  'rollback',
] as const)('the history calls a "%s" unfinished until it has ended everywhere', async (name) => {
  const world = await rotatedWorld({ hooks: true })
  await world.change(name, { pauseBefore: EU })
  expect((await readHistory(world)).at(-1)).toContain('unfinished')
  for (const next of ['resume', 'repair'] as const) {
    world.calls.failAfterChange(EU)
    await world.change(next, { restart: true })
    expect(world.state(EU)?.changing?.kind).toBe(name)
  }
  await world.change('resume')
  expect((await readHistory(world)).join()).not.toContain('unfinished')
})

test.each([
  'a Region',
  'an HSM',
])('a rotation that has skipped %s ends with the repair that updates it', async (what) => {
  const world = await rotatedWorld({
    clusters: [US, EU, AP].map((region) => ({ region, hsms: 2 })),
  })
  const skip = skipping(what === 'a Region' ? EU : (world.hsms.in(AP)[0]?.hsmId ?? ''))
  await world.change('rotate', { skip })
  await world.change('repair', { skip })
  expect(endTimesOf(world)[0]).toBeUndefined()
  await world.change('repair')
  const [endedAt] = endTimesOf(world)
  expect(endedAt).toBeDefined()
  await world.time.pass(DAY)
  await world.change('repair')
  expect(endTimesOf(world)).toEqual([endedAt, endedAt, endedAt])
})

test('a rotation whose last stage is undone counts as rolled back after its rollback, and never ends', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.at({ name: 'before-change', region: AP }, 'deny')
  expect((await world.change('rotate')).undone).toEqual([AP])
  await world.change('rollback')
  expect((await readHistory(world)).slice(1)).toEqual([
    'rotation to a generated password, rolled back',
    'rollback, done',
  ])
})

test.each([
  'regional',
  'none',
] as const)('with the secrets "%s", a rotation that is killed at any call is done only if every Region has it, and always if nothing is left to do', async (secrets) => {
  await atEachCall({ ...TWO_REGIONS, secrets, hooks: true }, async (world, nth) => {
    world.calls.at({}, 'kill-before', nth)
    await world.startChange('rotate').stopped()
    const {
      state,
      history: [last],
    } = await world.run(readStatus)
    const isEverywhere = [US, EU].every(
      (region) =>
        world.applicationsWork(region) &&
        world
          .credentialsOf(region, last?.generation)
          .some(({ password }) => world.hsms.accept(USER, password, region)),
    )
    const isRight = last?.result === 'done' ? isEverywhere : state !== 'current'
    expect({ nth, isRight }).toEqual({ nth, isRight: true })
  })
})

test('a decision has ended if any Region says so', async () => {
  const world = await rotatedWorld()
  for (const region of [US, AP]) {
    const text = JSON.stringify(world.state(region), (key, value) =>
      key === 'endedAt' ? undefined : value,
    )
    world.cloud.write(region, STATE, text)
  }
  expect(await readHistory(world)).toEqual(['rotation to a generated password, done'])
})

test('without a rollback, the next step brings back a password that a secret still has', async () => {
  const world = new World({ hooks: true })
  world.hsms.lock(USER)
  await world.change('rotate', { pauseBefore: AP, answersYes: true })
  const { remedy } = await errorOf(world.change('rollback'))
  expect(commandsIn(remedy).join()).toBe('lockstep repair payments --current-password prompt')
  await world.change('repair', {
    currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }],
  })
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
})

test("an unfinished repair doesn't make the last rotation unfinished, or suggest rolling it back", async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(US)
  const result = await world.change('repair', { restart: true })
  expect(world.state(US)?.changing?.kind).toBe('repair')
  expect(
    [result, await world.run(readStatus)].map(({ next }) => stepText(next)).join(),
  ).not.toContain('rollback')
  expect((await readHistory(world)).join()).not.toContain('unfinished')
})

test("a check counts the password's age from the last rotation that has reached every Region", async () => {
  const world = await rotatedWorld({ settings: { everyMs: 90 * DAY } })
  const { password } = await world.run(checkFamily)
  await world.time.pass(DAY)
  await world.change('rotate', { pauseBefore: EU })
  expect((await world.run(checkFamily)).password).toEqual(password)
  await world.change('resume')
  expect((await world.run(checkFamily)).password).not.toEqual(password)
})

test.each([
  { pauseBefore: EU },
  { skip: skipping(EU) },
])("a rollback with %j doesn't wait for the bake time when it's resumed either", async (flags) => {
  const world = await rotatedWorld({ settings: { bakeTimeMs: 60_000 } })
  await world.change('rollback', flags)
  expect((await world.change('resume')).outcome).toBe('done')
  expect(world.plans.at(-1)?.bakeTimeMs).toBe(0)
  expect(world.events).not.toContainEqual(expect.objectContaining({ phase: 'bake' }))
})

test('a dry run changes nothing, whatever the answer to its plan is', async () => {
  const world = new World()
  const { outcome, plan } = await world.change('rotate', { dryRun: true })
  expect(outcome).toBe('planned')
  expect(plan).toEqual(world.plans[0])
  expect(world.state(US)).toBeNull()
})

function withNewPassword(world: World, password: Secret): Partial<ChangeOptions> {
  return { newPasswords: [{ user: USER, source: world.sourceOf(password) }] }
}

/** Expects a rotation to refuse this new password, without a login or a change of the state. */
async function expectRefusal(
  world: World,
  password: Secret,
  options: Partial<ChangeOptions> = {},
): Promise<void> {
  const before = world.state(US)
  const { code } = await errorOf(
    world.change('rotate', { ...options, ...withNewPassword(world, password) }),
  )
  expect(code).toBe('PASSWORD_UNUSABLE')
  expect(world.calls.matching({ name: 'login' })).toEqual([])
  expect(world.state(US) === before).toBe(true)
}

/** Returns when the last decision ended, according to each Region's state. */
function endTimesOf(world: World): unknown[] {
  return [US, EU, AP].map((region) => world.state(region)?.decisions.at(-1)?.endedAt)
}

/** Returns what was done and how it ended, oldest first. */
async function readHistory(world: World): Promise<unknown[]> {
  const { rows } = changesTable((await world.run(readStatus)).history)
  return rows.map(([, what, result]) => `${what}, ${result}`).reverse()
}
