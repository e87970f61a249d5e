// Tests which next step the `users` commands suggest. The random scenarios test that following
// these steps ends the trouble.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import type { RerunResult } from '../../src/core/io/io.js'
import { Secret } from '../../src/core/text/secret.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { openClones } from '../../src/users/clones.js'
import { listUsers } from '../../src/users/list-users.js'
import { type SetPasswordRequest, setPassword } from '../../src/users/set-password.js'
import { syncUser } from '../../src/users/sync-user.js'
import { verifyUser } from '../../src/users/verify-user.js'
import { errorOf } from '../assertions/errors.js'
import { again, commandsIn, stepText } from '../assertions/screens.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  AP,
  B,
  C,
  EU,
  FIRST_PASSWORD,
  type Layout,
  SECOND_ADMIN,
  US,
  USER,
} from '../world/layout.js'
import { World } from '../world/world.js'

const BATCH = { type: 'CU', name: 'app_batch' } as const
const OTHER_PASSWORD = new Secret('TEST-other-1')
const [US_1, US_2, EU_1, AP_1] = [
  'hsm-aaaaaaaaaaa',
  'hsm-aaaaaaaaaab',
  'hsm-bbbbbbbbbbc',
  'hsm-ccccccccccd',
] as const
const SYNC = 'lockstep users sync payments --user app_batch'
const UNLOCK = 'lockstep users unlock payments --user app_batch'
const SET = 'lockstep users set-password payments --user app_batch'

describe('a user who is missing or locked', () => {
  test("a list has both steps for each such user, and none for AWS's own", async () => {
    const world = newWorld()
    world.hsms.deleteUser(BATCH.name, EU)
    world.hsms.lock(BATCH.name, US_1)
    world.hsms.lock(SECOND_ADMIN, AP)
    world.hsms.deleteUser('app_user', AP)
    expect(await listedCommands(world)).toEqual([
      `${SYNC} --from ${US_2} --to ${EU_1}`,
      UNLOCK,
      `lockstep users unlock payments --user CO:${SECOND_ADMIN}`,
    ])
  })

  test("an unlock names its HSMs if another one doesn't answer", async () => {
    const world = newWorld()
    world.hsms.lock(BATCH.name, US_1)
    world.hsms.setReachable(EU, false)
    expect(await listedCommands(world)).toEqual([`${UNLOCK} --to ${US_1}`])
  })

  test('with CloudHSM CLI, a cluster that partly has it gets no sync, which would overwrite it', async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.deleteUser(BATCH.name, US_1)
    expect(await listedCommands(world)).toEqual([
      `user create --username app_batch --role crypto-user --cluster-id ${A}`,
    ])
    world.hsms.deleteUser(BATCH.name, US)
    world.hsms.add(B)
    world.hsms.deleteUser(BATCH.name, EU_1)
    expect(await listedCommands(world)).toEqual([`${SYNC} --from ${C} --to ${A}`])
  })

  test('it is copied from its own cluster, since a clone may have another password', async () => {
    const world = newWorld({
      clusters: [
        { region: US, hsms: 1 },
        { region: EU, hsms: 2 },
      ],
    })
    world.hsms.deleteUser(BATCH.name, 'hsm-bbbbbbbbbbc')
    expect(await listedCommands(world)).toEqual([
      `${SYNC} --from hsm-bbbbbbbbbbb --to hsm-bbbbbbbbbbc`,
    ])
  })

  test("it is created with AWS's utility if no cluster has it on every HSM", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli', clusters: [{ region: US, hsms: 2 }] })
    world.hsms.deleteUser(BATCH.name, US_2)
    expect(await listedCommands(world)).toEqual([
      expect.stringMatching(/^user create --username app_batch/),
    ])
  })
})

describe('a typed password', () => {
  test('that no target accepts gets no command', async () => {
    const next = await stepAfterVerify(newWorld(), OTHER_PASSWORD)
    expect(commandsIn(next)).toEqual([])
    expect(stepText(next)).toEqual(expect.stringContaining('mistyped or outdated'))
  })

  test('that even a single HSM accepts is set on the others, or copied with CMU', async () => {
    const world = newWorld()
    world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, EU)
    const to = `--to ${US_1} --to ${US_2} --to ${AP_1}`
    expect(commandsIn(await stepAfterVerify(world, OTHER_PASSWORD))).toEqual([
      `${SET} ${to}`,
      `${SYNC} --from ${EU_1} ${to}`,
    ])
  })

  test("isn't copied with CloudHSM CLI", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, EU)
    expect(commandsIn(await stepAfterVerify(world, FIRST_PASSWORD))).toEqual([`${SET} --to ${B}`])
  })
})

describe('after a refused write', () => {
  test('the step names the cause, and the same command for what is left', async () => {
    const next = await stepAfterRefusedSync(() => again({ from: US, to: [EU, AP, US] }))
    expect(stepText(next)).toContain('Stop whatever logs in as app_batch')
    expect(commandsIn(next)).toEqual([`lockstep again --from ${US_1} --to ${EU_1} --to ${AP_1}`])
  })

  test("the step names the flags to change if the command can't be shown", async () => {
    const next = await stepAfterRefusedSync(() => ({ type: 'unsafe-to-suggest' }))
    expect(stepText(next)).toContain(`--from ${US_1} --to ${EU_1},${AP_1}`)
  })

  /** Copies from a Region in which one HSM has the user, until an application blocks a write. */
  async function stepAfterRefusedSync(rerun: () => RerunResult) {
    const world = newWorld({ switches: { syncUserOntoLoggedIn: 'deny' } })
    world.applications.start(EU, [{ user: BATCH, password: FIRST_PASSWORD }])
    world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, US)
    world.hsms.deleteUser(BATCH.name, US_2)
    const { next } = await world.run(async (family) => {
      family.io.rerun = rerun
      return syncUser(await openClones(family), {
        user: BATCH,
        from: US,
        confirm: async () => true,
      })
    })
    return next
  }
})

describe("an admin's password that one HSM refuses", () => {
  test('is set there by another admin, after which the stored one needs no --retry', async () => {
    const world = newWorld()
    world.hsms.setPassword(ADMIN, OTHER_PASSWORD, EU)
    expect(commandsIn((await errorOf(runSetPassword(world))).remedy)).toEqual([
      `lockstep users set-password payments --user CO:admin --to ${EU_1} --admin ${SECOND_ADMIN}`,
    ])
    world.typed.push(new Secret('password-of-second'))
    const [user, admin] = [
      { type: 'CO', name: ADMIN },
      { type: 'CO', name: SECOND_ADMIN },
    ] as const
    await runSetPassword(world, {
      user,
      admin,
      to: [EU_1],
      password: world.sourceOf(ADMIN_PASSWORD),
    })
    expect((await runSetPassword(world)).outcome).toBe('done')
  })

  test("gets AWS's dialog if the other admin has a failed login there", async () => {
    const world = newWorld()
    world.hsms.setPassword(ADMIN, OTHER_PASSWORD, EU)
    Object.assign(world.hsms.in(EU)[0]?.hsm.findByName(SECOND_ADMIN) ?? {}, { failures: 1 })
    const { remedy } = await errorOf(runSetPassword(world))
    expect(stepText(remedy)).toMatch(/loginHSM.*changePswd CO admin -hpswd.*replace that HSM/s)
  })

  test("isn't tried twice on the first HSM, and is verified on the others", async () => {
    const world = newWorld()
    world.hsms.setPassword(ADMIN, OTHER_PASSWORD, US_1)
    world.typed.push(ADMIN_PASSWORD, ADMIN_PASSWORD)
    const { remedy } = await errorOf(
      runSetPassword(world, { adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }] }),
    )
    expect(commandsIn(remedy)).toEqual(['lockstep users verify payments --user CO:admin'])
    expect(world.calls.matching({ name: 'login' })).toHaveLength(1)
  })
})

describe('an admin for whom CMU counts five failed logins', () => {
  test.each([false, true])('makes the family not ready (admin login: %s)', async (adminLogin) => {
    const world = newWorld()
    await world.change('rotate')
    world.hsms.lock(ADMIN, EU)
    const report = await world.run((family) => checkFamily(family, { adminLogin }))
    expect(JSON.stringify(report)).toContain('admin is locked on')
    expect(report.state).toBe('not-ready')
  })

  test("is called locked once a change's login has failed, and no typo is suspected", async () => {
    const world = newWorld()
    world.hsms.lock(ADMIN)
    const error = await errorOf(world.change('rotate'))
    expect(error.message).toContain('admin is locked on')
  })

  test('is still tried by a change, in case the HSM allows more', async () => {
    const world = newWorld()
    Object.assign(world.hsms.in(EU)[0]?.hsm.findByName(ADMIN) ?? {}, { failures: 5 })
    await world.change('rotate')
    expect(world.hsms.accept(USER, FIRST_PASSWORD, EU)).toBe(false)
  })
})

/** Returns a world whose HSMs also have `BATCH` and a second admin, which aren't the family's. */
function newWorld(layout: Layout = {}): World {
  return new World({
    utility: 'cmu',
    users: [USER, BATCH.name],
    secondAdmin: 'existing',
    settings: {
      users: [{ type: 'CU', name: USER }],
      secondAdmin: undefined,
      adminState: undefined,
    },
    ...layout,
  })
}

async function listedCommands(world: World): Promise<string[]> {
  const { steps } = await world.run(async (family) => listUsers(await openClones(family)))
  return steps.flatMap((entry) => entry.steps).flatMap(commandsIn)
}

async function stepAfterVerify(world: World, password: Secret) {
  const request = { user: BATCH, password: world.sourceOf(password) }
  return (await world.run(async (family) => verifyUser(await openClones(family), request))).next
}

function runSetPassword(world: World, request: Partial<SetPasswordRequest> = {}) {
  const defaults = {
    user: BATCH,
    password: world.sourceOf(OTHER_PASSWORD),
    confirm: async () => true,
  }
  return world.run(async (family) =>
    setPassword(await openClones(family), { ...defaults, ...request }),
  )
}
