import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../src/core/text/secret.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { hashRefusedPassword } from '../../src/family/state/refusals.js'
import { openClones } from '../../src/users/clones.js'
import { syncUser } from '../../src/users/sync-user.js'
import { errorOf } from '../assertions/errors.js'
import { stepText } from '../assertions/screens.js'
import { type ChangeName, type ChangeOptions, change } from '../world/changes.js'
import { TWO_REGIONS } from '../world/each-call.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  ADMIN_STATE,
  B,
  EU,
  FIRST_HSM,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const TYPO = new Secret('TEST-mistyped')
const EMPTY_ANSWER = new Secret('')
const TYPED_ADMIN = { adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }] }
const TYPED_FOR_CLONE = { adminPasswords: [{ clusterId: B, source: PROMPT_SOURCE }] }
const WITH_UNMANAGED_USER: Layout = {
  ...TWO_REGIONS,
  utility: 'cmu',
  users: [USER, 'unmanaged'],
  settings: { users: [{ type: 'CU', name: USER }] },
}
const AT_A_TERMINAL = { promptsForCurrentPassword: true }

describe.each([false, true])("the admin's typed password, with admin-state: %s", (secondAdmin) => {
  test('is asked for again after a typo', async () => {
    const world = new World({ secondAdmin })
    world.typed.push(TYPO, ADMIN_PASSWORD)
    expect((await changeAtPrompt(world, 'rotate')).outcome).toBe('done')
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
  })

  test("gets only two tries, and the typos aren't stored and don't block a job", async () => {
    const world = await rotatedWorld({ secondAdmin })
    world.typed.push(TYPO, new Secret('TEST-mistyped-too'), ADMIN_PASSWORD)
    expect(stepText((await errorOf(changeAtPrompt(world))).remedy)).not.toMatch(
      /admin-password|retry/,
    )
    expect(failedAdminLogins(world)).toBe(2)
    expect(JSON.stringify(world.state(US, secondAdmin ? ADMIN_STATE : STATE))).not.toContain('CO:')
    expect((await world.change('repair')).outcome).toBe('done')
  })

  test("isn't tried again if a person types the same one twice", async () => {
    const world = await rotatedWorld({ secondAdmin })
    world.typed.push(TYPO, TYPO)
    expect(stepText((await errorOf(changeAtPrompt(world))).remedy)).toContain('other HSMs')
    expect(failedAdminLogins(world)).toBe(1)
  })

  test("isn't asked for again if another cluster has accepted it", async () => {
    const world = await rotatedWorld({ secondAdmin })
    world.hsms.setPassword(ADMIN, TYPO, EU)
    world.typed.push(ADMIN_PASSWORD, TYPO)
    expect((await errorOf(changeAtPrompt(world))).code).toBe('ADMIN_REFUSED')
    expect(failedAdminLogins(world)).toBe(1)
    expect(world.typed.length).toBe(1)
  })
})

test.each([
  false,
  true,
])("typing the admin's password allows a try after a refusal, with admin-state: %s", async (secondAdmin) => {
  const world = await rotatedWorld({ secondAdmin })
  world.hsms.setPassword(ADMIN, TYPO)
  await errorOf(world.change('repair'))
  world.hsms.setPassword(ADMIN, ADMIN_PASSWORD)
  expect((await errorOf(world.change('repair'))).code).toBe('ADMIN_REFUSED')
  world.typed.push(ADMIN_PASSWORD)
  expect((await changeAtPrompt(world)).outcome).toBe('done')
})

test.each<[string, (family: FamilyContext) => Promise<{ outcome: string }>]>([
  ['a repair', (family) => change(family, 'repair', { confirm: async () => true })],
  ['users sync', syncUnmanagedUser],
])("after a typo for a clone's admin, %s logs in anew on the source", async (_, command) => {
  const world = await rotatedWorld(WITH_UNMANAGED_USER)
  world.typed.push(TYPO, ADMIN_PASSWORD)
  expect((await world.run(command, TYPED_FOR_CLONE)).outcome).toBe('done')
  expect(failedAdminLogins(world)).toBe(1)
})

test('users sync keeps no session open while a person reads its plan', async () => {
  const world = new World(WITH_UNMANAGED_USER)
  world.typed.push(ADMIN_PASSWORD)
  const sync = world.start((family) =>
    syncUnmanagedUser(family, () => world.time.wait(60_000).then(() => true)),
  )
  await world.time.pass(30_000)
  expect(sync.sessions.size).toBe(0)
  expect((await sync.result()).outcome).toBe('done')
})

test('the first rotation asks for the current password, again after a typo, and can be rolled back', async () => {
  const world = new World({ secrets: 'none' })
  world.typed.push(TYPO, FIRST_PASSWORD)
  await world.change('rotate', AT_A_TERMINAL)
  await world.change('rollback')
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
  // A further prompt would fail, since nothing is left to type.
  expect((await world.change('rotate', AT_A_TERMINAL)).outcome).toBe('done')
})

test('after a typo in both passwords, one run succeeds', async () => {
  const world = new World({ secrets: 'none' })
  world.typed.push(TYPO, new Secret('TEST-mistyped-too'), FIRST_PASSWORD, ADMIN_PASSWORD)
  const { outcome } = await changeAtPrompt(world, 'rotate', AT_A_TERMINAL)
  expect(outcome).toBe('done')
  expect(world.plans).toHaveLength(1)
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
})

test.each([
  ['the current password', [ADMIN_PASSWORD, TYPO, TYPO]],
  ["the admin's password", [TYPO, FIRST_PASSWORD, TYPO]],
])("a change doesn't blame %s unless the utility does, and quotes it", async (_, typed) => {
  const world = new World({ secrets: 'none', switches: { errorTexts: 'nonsense' } })
  world.typed.push(...typed)
  const { message } = await errorOf(changeAtPrompt(world, 'rotate', AT_A_TERMINAL))
  expect(message).toMatch(/^the login of .* failed on .*\n {2}\| Twas brillig/)
})

test("an admin's typo doesn't cost a user another failed login", async () => {
  const world = await rotatedWorld({ clusters: [{ region: US, hsms: 1 }] })
  // A new HSM explains the refusal, so the repair goes on.
  world.hsms.setPassword(USER, TYPO, world.hsms.add(A).hsmId)
  world.typed.push(TYPO, ADMIN_PASSWORD)
  expect((await changeAtPrompt(world, 'repair', { retry: true })).outcome).toBe('done')
  expect(world.calls.matching({ user: USER, outcome: 'login-refused' })).toHaveLength(1)
})

test("a user that is locked everywhere isn't taken for a typo", async () => {
  const world = new World({ secrets: 'none' })
  for (const region of world.settings.regions) world.hsms.lock(USER, region)
  world.typed.push(FIRST_PASSWORD)
  expect(stepText((await errorOf(world.change('rotate', AT_A_TERMINAL))).remedy)).toContain(
    'locked',
  )
})

test("if a secret's password is locked everywhere, a repair names the flag that adopts it", async () => {
  const world = new World()
  for (const region of world.settings.regions) world.hsms.lock(USER, region)
  expect(stepText((await errorOf(world.change('repair'))).remedy)).toContain('--current-password')
})

test.each([
  false,
  true,
])('if a typed password is refused, a repair offers to set it only without alternate: %s', async (alternate) => {
  const world = new World({ alternate })
  world.typed.push(TYPO, TYPO)
  const currentPasswords = [{ user: USER, source: PROMPT_SOURCE }]
  const { remedy } = await errorOf(world.change('repair', { currentPasswords }))
  expect(stepText(remedy).includes('--new-password')).toBe(!alternate)
})

test('a typo stays out of the state, but an earlier refusal stays in it', async () => {
  const world = new World({ secrets: 'none' })
  const stored = new Secret('TEST-outdated')
  const currentPasswords = [{ user: null, source: world.sourceOf(stored) }]
  await errorOf(world.change('rotate', { currentPasswords }))
  world.typed.push(TYPO, stored)
  await errorOf(world.change('rotate', AT_A_TERMINAL))
  expect(world.state(US)?.clusters[A]?.users[`CU:${USER}`]?.refused).toEqual([
    { passwordHash: hashRefusedPassword(stored, A) },
  ])
})

test("two swapped prompts leave the admin's password in no version of the state", async () => {
  const world = new World()
  world.typed.push(FIRST_PASSWORD, ADMIN_PASSWORD, ADMIN_PASSWORD)
  const currentPasswords = [{ user: USER, source: PROMPT_SOURCE }]
  const error = await errorOf(
    world.run(
      (family) => change(family, 'repair', { confirm: world.confirm, currentPasswords }),
      TYPED_ADMIN,
    ),
  )
  expect(error.code).toBe('LOGIN_REFUSED')
  const versions = world.settings.regions.flatMap((region) => world.cloud.versionsOf(region, STATE))
  expect(JSON.stringify(versions).includes(hashRefusedPassword(ADMIN_PASSWORD, A))).toBe(true)
  expect(JSON.stringify(versions).includes(ADMIN_PASSWORD.reveal())).toBe(false)
})

test('an empty answer rotates without a rollback', async () => {
  const world = new World({ secrets: 'none' })
  world.typed.push(EMPTY_ANSWER)
  expect((await world.change('rotate', AT_A_TERMINAL)).outcome).toBe('done')
  expect((await errorOf(world.change('rollback'))).code).toBe('PASSWORD_UNKNOWN')
})

test('an empty answer changes the other alternating user, so that plan is shown too', async () => {
  const world = new World({ alternate: true, secrets: 'empty' })
  world.typed.push(EMPTY_ANSWER)
  await world.change('rotate', AT_A_TERMINAL)
  expect(world.plans.map(({ users }) => users.join())).toEqual([`CU:${INACTIVE}`, `CU:${USER}`])
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
})

test('the second plan after an empty answer gives the admin no further tries', async () => {
  const world = new World({ alternate: true, secrets: 'empty' })
  world.typed.push(
    TYPO,
    EMPTY_ANSWER,
    ...[1, 2, 3].map((number) => new Secret(`TEST-typo-${number}`)),
  )
  await errorOf(changeAtPrompt(world, 'rotate', AT_A_TERMINAL))
  expect(failedAdminLogins(world)).toBe(2)
})

function failedAdminLogins(world: World): number {
  return world.calls.matching({ user: ADMIN, outcome: 'login-refused' }).length
}

/** Runs a change with `--admin-password prompt`. */
function changeAtPrompt(
  world: World,
  name: ChangeName = 'repair',
  request: Partial<ChangeOptions> = {},
) {
  return world.run(
    (family) => change(family, name, { ...request, confirm: world.confirm }),
    TYPED_ADMIN,
  )
}

async function syncUnmanagedUser(family: FamilyContext, confirm = async () => true) {
  return syncUser(await openClones(family), {
    user: { type: 'CU', name: 'unmanaged' },
    from: FIRST_HSM,
    ...TYPED_FOR_CLONE,
    confirm,
  })
}
