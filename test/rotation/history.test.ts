import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { readStatus } from '../../src/check/status-report.js'
import { Secret } from '../../src/common/secret.js'
import { historyRows } from '../../src/ui/views/status.js'
import { errorOf } from '../helpers/errors.js'
import { commandsIn, stepText } from '../helpers/screens.js'
import { skipping } from '../helpers/skip.js'
import type { ChangeOptions } from '../world/changes.js'
import { AP, EU, FIRST_PASSWORD, US, USER } from '../world/layout.js'
import { rotated, World } from '../world/world.js'

const OTHER = new Secret('another-password')
const DAY = 24 * 60 * 60_000

describe('--new-password is refused without a login', () => {
  test('if a secret has it', () => expectRefusal(new World(), FIRST_PASSWORD))

  test('if the state has it from before the last rotation', async () => {
    await expectRefusal(await rotated(), FIRST_PASSWORD)
  })

  test('if --current-password has it', () => {
    const world = new World({ secrets: 'none' })
    const currentPasswords = [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }]
    return expectRefusal(world, FIRST_PASSWORD, { currentPasswords })
  })

  test("if it's another user's", async () => {
    const world = await rotated({ users: [USER, 'second'] })
    await expectRefusal(world, world.published(US)[1]?.password ?? OTHER)
  })
})

test('the history says whether a password was generated or given', async () => {
  const world = await rotated()
  await world.change('rotate', withNew(world, OTHER))
  expect(await historyOf(world)).toEqual([
    'took over the current password',
    'rotation to a generated password',
    'rotation to a given password, finished',
  ])
  await world.change('repair', {
    currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }],
    pauseBefore: EU,
  })
  expect((await historyOf(world)).at(-1)).toBe('chose a previous password, unfinished')
})

test.each([
  'rotate',
  'rollback',
] as const)('the history calls a "%s" unfinished until it has ended everywhere', async (name) => {
  const world = await rotated({ hooks: true })
  await world.change(name, { pauseBefore: EU })
  expect((await historyOf(world)).at(-1)).toContain('unfinished')
  for (const next of ['resume', 'repair'] as const) {
    world.calls.failAfterChange(EU)
    await world.change(next, { restart: true })
    expect(world.state(EU)?.changing?.kind).toBe(name)
  }
  await world.change('resume')
  expect((await historyOf(world)).join()).not.toContain('unfinished')
})

test("the history doesn't call a rotation done that has skipped a Region, even if that one is unreachable", async () => {
  const world = await rotated()
  await world.change('rotate', { skip: skipping(EU) })
  expect((await historyOf(world)).at(-1)).toContain('unfinished')
  world.setLost(EU)
  expect((await historyOf(world)).at(-1)).toBe('rotation to a generated password')
})

test("the history doesn't call a rotation done that has skipped an HSM", async () => {
  const world = await rotated()
  await world.change('rotate', { skip: skipping(world.hsms.in(US)[0]?.hsmId ?? '') })
  expect((await historyOf(world)).at(-1)).toBe('rotation to a generated password')
})

test('without a rollback, the next step brings back a password that a secret still has', async () => {
  const world = new World({ hooks: true })
  world.hsms.lock(USER)
  await world.change('rotate', { pauseBefore: AP })
  const { remedy } = await errorOf(world.change('rollback'))
  expect(commandsIn(remedy).join()).toBe('lockstep repair payments --current-password prompt')
  await world.change('repair', {
    currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }],
  })
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
})

test("an unfinished repair doesn't make the last rotation unfinished, or suggest rolling it back", async () => {
  const world = await rotated({ hooks: true })
  world.calls.failAfterChange(US)
  const result = await world.change('repair', { restart: true })
  expect(world.state(US)?.changing?.kind).toBe('repair')
  expect(
    [result, await world.run(readStatus)].map(({ next }) => stepText(next)).join(),
  ).not.toContain('rollback')
  expect((await historyOf(world)).join()).not.toContain('unfinished')
})

test("a check counts the password's age from the last rotation that has reached every Region", async () => {
  const world = await rotated({ settings: { everyMs: 90 * DAY } })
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
  const world = await rotated({ settings: { bakeTimeMs: 60_000 } })
  await world.change('rollback', flags)
  expect((await world.change('resume')).outcome).toBe('done')
  expect(world.plans.at(-1)?.bakeTimeMs).toBe(0)
  expect(world.events).not.toContainEqual(expect.objectContaining({ phase: 'bake' }))
})

test('a dry run changes nothing, whatever the answer to its plan is', async () => {
  const world = new World()
  const { outcome, plan } = await world.change('rotate', { dryRun: true })
  expect([outcome, plan, world.state(US)]).toEqual(['planned', world.plans[0], null])
})

function withNew(world: World, password: Secret): Partial<ChangeOptions> {
  return { newPasswords: [{ user: USER, source: world.sourceOf(password) }] }
}

async function expectRefusal(
  world: World,
  password: Secret,
  options: Partial<ChangeOptions> = {},
): Promise<void> {
  const before = world.state(US)
  const { code } = await errorOf(
    world.change('rotate', { ...options, ...withNew(world, password) }),
  )
  expect([code, world.calls.matching({ name: 'login' })]).toEqual(['PASSWORD_UNUSABLE', []])
  expect(world.state(US) === before).toBe(true)
}

async function historyOf(world: World): Promise<unknown[]> {
  return historyRows((await world.run(readStatus)).history).map(([, what]) => what)
}
