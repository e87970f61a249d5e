import { expect, test } from '@jest/globals'
import { Secret } from '../../src/common/secret.js'
import { PROMPT } from '../../src/family/password-source.js'
import { runChange } from '../../src/rotation/run-change.js'
import { errorOf } from '../helpers/errors.js'
import { ADMIN, ADMIN_PASSWORD, FIRST_PASSWORD, STANDBY, US, USER } from '../world/layout.js'
import { rotated, World } from '../world/world.js'

const TYPO = new Secret('TEST-mistyped')
const NOTHING = new Secret('')
const AT_A_TERMINAL = { asksForCurrent: true }

test("a typo in the admin's password blocks neither the next prompt nor a job", async () => {
  const world = await rotated()
  world.typed.push(TYPO)
  expect((await errorOf(repairAtPrompt(world))).hints.join()).not.toMatch(/admin-password|retry/)
  expect((await world.change('repair')).outcome).toBe('done')
})

test.each([
  false,
  true,
])("typing the admin's password allows a try after a refusal, with admin-state: %s", async (secondAdmin) => {
  const world = await rotated({ secondAdmin })
  world.hsms.setPassword(ADMIN, TYPO)
  await errorOf(world.change('repair'))
  world.hsms.setPassword(ADMIN, ADMIN_PASSWORD)
  expect((await errorOf(world.change('repair'))).code).toBe('ADMIN_REFUSED')
  world.typed.push(ADMIN_PASSWORD)
  expect((await repairAtPrompt(world)).outcome).toBe('done')
})

test('the first rotation asks for the current password, again after a typo, and can be rolled back', async () => {
  const world = new World({ secrets: 'none' })
  world.typed.push(TYPO, FIRST_PASSWORD)
  expect((await errorOf(world.change('rotate', AT_A_TERMINAL))).code).toBe('LOGIN_REFUSED')
  expect(JSON.stringify(world.state(US))).not.toContain(TYPO.reveal())
  await world.change('rotate', AT_A_TERMINAL)
  await world.change('rollback')
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(true)
  // A further prompt would fail, since nothing is left to type.
  expect((await world.change('rotate', AT_A_TERMINAL)).outcome).toBe('done')
})

test('an empty answer rotates without a rollback', async () => {
  const world = new World({ secrets: 'none' })
  world.typed.push(NOTHING)
  expect((await world.change('rotate', AT_A_TERMINAL)).outcome).toBe('done')
  expect((await errorOf(world.change('rollback'))).code).toBe('PASSWORD_UNKNOWN')
})

test('an empty answer changes the other alternating user, so that plan is shown too', async () => {
  const world = new World({ alternate: true, secrets: 'empty' })
  world.typed.push(NOTHING)
  await world.change('rotate', AT_A_TERMINAL)
  expect(world.plans.map(({ users }) => users.join())).toEqual([`CU:${STANDBY}`, `CU:${USER}`])
  expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
})

function repairAtPrompt(world: World) {
  return world.run((family) => runChange(family, { action: 'repair', confirm: world.confirm }), {
    adminPasswords: [{ clusterId: null, source: PROMPT }],
  })
}
