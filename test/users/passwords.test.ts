import { describe, expect, test } from '@jest/globals'
import { permanentLines } from '../../src/cli/terminal/permanent-lines.js'
import { Progress } from '../../src/cli/terminal/progress.js'
import { renderSteps } from '../../src/cli/views/step.js'
import { renderPasswordPlan, renderPasswordResult } from '../../src/cli/views/user-change.js'
import { renderVerification } from '../../src/cli/views/users.js'
import { catchExpected } from '../../src/core/errors/errors.js'
import { Secret } from '../../src/core/text/secret.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { openClones } from '../../src/users/clones.js'
import { type SetPasswordRequest, setPassword } from '../../src/users/set-password.js'
import { verifyUser } from '../../src/users/verify-user.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen, stepText } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import {
  ADMIN,
  ADMIN_PASSWORD,
  AP,
  EU,
  FIRST_PASSWORD,
  type Layout,
  SECOND_ADMIN,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { World } from '../world/world.js'

const BATCH = { type: 'CU', name: 'app_batch' } as const
const FAMILY_USER = { type: 'CU', name: USER } as const
const OTHER_PASSWORD = new Secret('TEST-other-1')

describe('users verify', () => {
  test('each HSM gets one line, and at most one login', async () => {
    const world = newWorld({ clusters: [{ region: US, hsms: 5 }] })
    const [, refusing = '', locked, lacking, unreachable = ''] = world.hsms
      .in(US)
      .map(({ hsmId }) => hsmId)
    world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, refusing)
    world.hsms.lock(BATCH.name, locked)
    world.hsms.deleteUser(BATCH.name, lacking)
    world.hsms.setReachable(unreachable, false)
    expectScreen('users-verify.txt', renderVerification(await verify(world, FIRST_PASSWORD)))
    expect(world.calls.matching({ name: 'login' })).toHaveLength(2)
  })

  test("a cluster on which one HSM has locked the user isn't called accepting", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.lock(BATCH.name, 'hsm-aaaaaaaaaab')
    expectScreen(
      'users-verify-clusters.txt',
      renderVerification(await verify(world, FIRST_PASSWORD)),
    )
  })

  test("a family's user is verified although the state is damaged", async () => {
    const world = newWorld()
    for (const region of [US, EU, AP]) world.cloud.write(region, STATE, 'damaged')
    const { logins } = await verify(world, FIRST_PASSWORD, FAMILY_USER)
    expect(logins.map(({ outcome }) => outcome)).toEqual(Array(4).fill('accepted'))
  })

  test.each([
    ['was changed by hand', OTHER_PASSWORD, undefined, 'repair payments --current-password prompt'],
    ['one Region refuses', FIRST_PASSWORD, EU, 'check payments'],
    ['no HSM accepts', FIRST_PASSWORD, undefined, 'check payments'],
  ])("for a family's password that %s, the step is the family's", async (_, typed, place, step) => {
    const world = newWorld()
    await world.change('repair')
    world.hsms.setPassword(USER, OTHER_PASSWORD, place)
    const { next } = await verify(world, typed, FAMILY_USER)
    expect(commandsIn(next)).toEqual([`lockstep ${step}`])
  })

  test('a previous password that was put back by hand leads to check', async () => {
    const world = newWorld()
    await world.change('rotate')
    world.hsms.setPassword(USER, FIRST_PASSWORD)
    const { next } = await verify(world, FIRST_PASSWORD, FAMILY_USER)
    expect(world.acceptsPublished(US)).toBe(false)
    expect(commandsIn(next)).toEqual(['lockstep check payments'])
  })

  test("the inactive user's password that was set by hand leads to no command", async () => {
    const world = new World({ alternate: true })
    await world.change('rotate')
    world.hsms.setPassword(USER, OTHER_PASSWORD)
    const { next } = await verify(world, OTHER_PASSWORD, FAMILY_USER)
    expect(world.acceptsPublished(US)).toBe(true)
    expect(stepText(next)).toEqual(expect.stringContaining('only a rotation'))
  })

  test("a family's user who is locked everywhere leads to a repair", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    await world.change('repair')
    world.hsms.lock(USER)
    const { next } = await verify(world, FIRST_PASSWORD, FAMILY_USER)
    expect(commandsIn(next).at(-1)).toBe('lockstep repair payments')
    await world.change('repair')
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test("an admin's name needs no role", async () => {
    const { user } = await verify(newWorld(), ADMIN_PASSWORD, { type: 'CU', name: ADMIN })
    expect(user).toBe(`CO:${ADMIN}`)
  })

  test("a failed login that doesn't mention the password is quoted, and leads to no write", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli', switches: { errorTexts: 'nonsense' } })
    world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, EU)
    const { errors, next } = await verify(world, FIRST_PASSWORD)
    expect(errors[0]?.message).toContain('Twas brillig')
    expect(next).toBeNull()
  })

  test('a user who has MFA gets no login', async () => {
    const world = newWorld({
      clusters: [{ region: US, hsms: 1, users: [{ ...BATCH, twoFactor: true }] }],
    })
    expect((await errorOf(verify(world, FIRST_PASSWORD))).code).toBe('USER_NOT_ROTATABLE')
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })
})

describe('users unlock', () => {
  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, it warns of no lost password, and ends with "Unlocked"', async (utility) => {
    const world = newWorld({ utility })
    world.hsms.lock(BATCH.name, 'hsm-aaaaaaaaaab')
    const result = await runSetPassword(world, {
      unlocks: true,
      password: world.sourceOf(FIRST_PASSWORD),
    })
    expect(accepts(world, FIRST_PASSWORD)).toBe(true)
    expectScreen(`users-unlock-${utility}.txt`, [
      ...renderPasswordPlan(result.plan),
      '',
      ...renderPasswordResult(result),
    ])
  })

  test("if --to names an HSM that hasn't locked the user, it has the plan of set-password", async () => {
    const world = newWorld()
    world.hsms.lock(BATCH.name, 'hsm-aaaaaaaaaab')
    const unlock = await runSetPassword(world, { unlocks: true, to: [US], dryRun: true })
    const set = await runSetPassword(world, { to: [US], dryRun: true })
    expect(renderPasswordPlan(unlock.plan)).toEqual(renderPasswordPlan(set.plan))
  })
})

describe('users set-password', () => {
  test.each([
    ['names --skip', {}, true],
    ['names --skip in an unlock', { unlocks: true }, true],
    ["doesn't skip a place of --to", { to: [US, EU] }, false],
  ])("if a cluster doesn't answer, the step %s", async (_, request, skips) => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.setReachable(EU, false)
    const { code, remedy } = await errorOf(runSetPassword(world, request))
    expect(code).toBe('HSM_UNREACHABLE')
    expect(stepText(remedy).includes(`--skip ${EU}`)).toBe(skips)
  })

  test("it writes once to each HSM, logs in only afterward, and doesn't create the user", async () => {
    const world = newWorld()
    world.hsms.lock(BATCH.name, US)
    world.hsms.deleteUser(BATCH.name, AP)
    const result = await runSetPassword(world)
    const names = world.calls.matching({ user: BATCH.name }).map(({ name }) => name)
    expect(names.join()).toBe(Array(3).fill('setPassword,login').join())
    expect([US, EU, AP].map((region) => accepts(world, OTHER_PASSWORD, region))).toEqual([
      true,
      true,
      false,
    ])
    expect(result.outcome).toBe('partial')
    expectScreen('users-set-password.txt', [
      ...renderPasswordPlan(result.plan),
      '',
      ...renderPasswordResult(result),
      '',
      ...renderSteps(result.next),
    ])
  })

  test('a skipped Region keeps its password', async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.setLost(EU)
    const { outcome, next } = await runSetPassword(world, {}, [EU])
    expect(outcome).toBe('partial')
    expect(commandsIn(next)).toEqual(['lockstep users set-password payments --user app_batch'])
    expect(accepts(world, OTHER_PASSWORD, AP)).toBe(true)
    expect(accepts(world, FIRST_PASSWORD, EU)).toBe(true)
  })

  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)("with %s, writes that a logged-in application blocks don't lock the user", async (utility) => {
    const world = newWorld({ utility })
    world.applications.start(US, [{ user: BATCH, password: FIRST_PASSWORD }])
    for (let tries = 0; tries < 5; tries++)
      expect((await runSetPassword(world)).error?.code).toBe('USER_LOGGED_IN')
    expect(world.calls.matching({ name: 'login', user: BATCH.name })).toEqual([])
    expect(accepts(world, FIRST_PASSWORD)).toBe(true)
  })

  test("an application on one HSM doesn't stop an unlock of its cluster's other HSM", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.lock(BATCH.name, 'hsm-aaaaaaaaaab')
    world.applications.startStray(US, [{ user: BATCH, password: FIRST_PASSWORD }])
    const { outcome } = await runSetPassword(world, {
      password: world.sourceOf(FIRST_PASSWORD),
      to: [US],
    })
    expect(outcome).toBe('done')
    expect(accepts(world, FIRST_PASSWORD)).toBe(true)
  })

  test("for a family's admin, the plan says that admin-password must follow", async () => {
    const world = newWorld({
      secondAdmin: 'existing',
      settings: { users: [FAMILY_USER], adminState: undefined, secondAdmin: undefined },
    })
    const admin = { type: 'CO', name: SECOND_ADMIN } as const
    const { plan } = await runSetPassword(world, {
      user: { type: 'CO', name: ADMIN },
      admin,
      confirm: async () => false,
    })
    expect(plan.notes.join()).toContain('admin-password must have')
  })

  test.each([
    ['deny', 'unknown'],
    ['drop-after', 'unknown'],
    ['signal', 'confirmed'],
  ] as const)('after the fault %s, the HSM is only called %s, and no more is sent', async (fault, status) => {
    const world = newWorld()
    world.calls.at({ name: 'setPassword', region: EU }, fault)
    const { outcome, sent, next } = await runSetPassword(world)
    expect(outcome).toBe('partial')
    expect(Object.values(sent)).toEqual(['verified', 'verified', status])
    expect(accepts(world, FIRST_PASSWORD, AP)).toBe(true)
    expect(stepText(next)).toMatch(/--to hsm-b\w+,hsm-c\w+\.$/)
  })

  test('the progress has a row for each write, including the one that failed', async () => {
    const world = newWorld()
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    await runSetPassword(world)
    const progress = new Progress()
    const lines = world.events.flatMap((event) => {
      progress.apply(event)
      return permanentLines(progress, event)
    })
    expectScreen('users-set-password-progress.txt', lines)
  })

  test("a reported success doesn't count if the login is refused", async () => {
    const world = newWorld()
    world.calls.onArrived = () => world.hsms.setPassword(BATCH.name, FIRST_PASSWORD)
    const { error, sent } = await runSetPassword(world)
    expect(error?.code).toBe('LOGIN_REFUSED')
    expect(Object.values(sent)).toEqual(['unknown'])
  })

  test.each([
    false,
    true,
  ])("after a typo in the admin's password, only that is asked for again (admin-state: %s)", async (secondAdmin) => {
    const world = newWorld({ secondAdmin })
    world.typed.push(OTHER_PASSWORD, new Secret('TEST-mistyped'), ADMIN_PASSWORD)
    await runSetPassword(world, {
      password: PROMPT_SOURCE,
      adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }],
    })
    expect(accepts(world, OTHER_PASSWORD)).toBe(true)
  })

  test.each<[string, SetPasswordRequest['user'], string]>([
    ["a user whose password the family's secret has", FAMILY_USER, 'USER_NOT_ROTATABLE'],
    ['the acting admin', { type: 'CO', name: ADMIN }, 'USER_NOT_ROTATABLE'],
    ["AWS's own user", { type: 'AU', name: 'app_user' }, 'USER_NOT_ROTATABLE'],
    ['a user who has MFA', BATCH, 'USER_NOT_ROTATABLE'],
    ['a mistyped user', { type: 'CU', name: 'app_bach' }, 'USER_NOT_FOUND'],
  ])('%s is refused before any login', async (_, user, code) => {
    const world = newWorld({
      clusters: [{ region: US, hsms: 1, users: [{ ...BATCH, twoFactor: true }] }],
    })
    expect((await errorOf(runSetPassword(world, { user }))).code).toBe(code)
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })
})

describe.each([
  'cmu',
  'cloudhsm-cli',
] as const)('two passwords for one user, with %s', (utility) => {
  const password = { kind: 'secretsmanager', value: 'batch' } as const

  /** Returns a world whose secret `batch` has another password in `EU` than the HSM there. */
  function worldWithSecrets(): World {
    const world = newWorld({ utility })
    for (const region of [US, EU, AP]) {
      const SecretString = (region === EU ? OTHER_PASSWORD : FIRST_PASSWORD).reveal()
      world.cloud.send(region, 'CreateSecret', { Name: 'batch', SecretString })
    }
    return world
  }

  test.each([undefined, false, true])('--to makes them only after a yes (%s)', async (answer) => {
    const world = newWorld({ utility })
    world.hsms.lock(BATCH.name, US)
    const result = catchExpected(runSetPassword(world, { to: [EU] }))
    if (answer !== undefined)
      Object.assign(world.processes[0] ?? {}, { askYesNo: async () => answer })
    expect(await result).toMatchObject(answer ? { outcome: 'done' } : { code: 'APPROVAL_NEEDED' })
    expect(accepts(world, OTHER_PASSWORD, EU)).toBe(answer === true)
    expect(world.calls.matching({ name: 'login', user: BATCH.name, region: AP })).toHaveLength(1)
  })

  test("HSMs that --to leaves out don't stop an unlock by being down", async () => {
    const world = newWorld({ utility })
    for (const region of [US, AP]) world.hsms.setReachable(region, false)
    await runSetPassword(world, { to: [EU] })
    expect(accepts(world, OTHER_PASSWORD, EU)).toBe(true)
  })

  test.each([
    [[EU]],
    [undefined],
  ])("each Region gets its own secret's value (--to %s)", async (to) => {
    const world = worldWithSecrets()
    await runSetPassword(world, { password, to })
    expect(accepts(world, OTHER_PASSWORD, EU)).toBe(true)
    expect(accepts(world, FIRST_PASSWORD, US)).toBe(true)
  })

  test("users verify tries each Region's own secret, and its only step sets that", async () => {
    const { next } = await worldWithSecrets().run(async (family) =>
      verifyUser(await openClones(family), { user: BATCH, password }),
    )
    expect(commandsIn(next)).toEqual([
      expect.stringMatching(/app_batch --to \w+-b\w+ --password secretsmanager:batch$/),
    ])
  })
})

test('--to also asks if the user is locked on all the other HSMs', async () => {
  const world = newWorld({})
  world.hsms.lock(BATCH.name)
  expect((await errorOf(runSetPassword(world, { to: [EU] }))).code).toBe('APPROVAL_NEEDED')
})

test('with CMU, the password of --to is tried on an HSM of the same cluster', async () => {
  const world = newWorld({ clusters: [US, EU].map((region) => ({ region, hsms: 2 })) })
  world.hsms.setPassword(BATCH.name, OTHER_PASSWORD, US)
  const to = [world.hsms.in(EU)[0]?.hsmId ?? '']
  expect((await errorOf(runSetPassword(world, { to }))).code).toBe('APPROVAL_NEEDED')
})

test.each([
  [[ADMIN_PASSWORD]],
  [[OTHER_PASSWORD, ADMIN_PASSWORD]],
])("no user gets the admin's password, also after a typo in it (%#)", async (typed) => {
  const world = newWorld()
  world.typed.push(ADMIN_PASSWORD, ...typed)
  const { code } = await errorOf(
    runSetPassword(world, {
      password: PROMPT_SOURCE,
      adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }],
    }),
  )
  expect(code).toBe('PASSWORD_UNUSABLE')
  expect(accepts(world, FIRST_PASSWORD)).toBe(true)
})

describe('the last login before a lock', () => {
  test.each([
    ['there is no terminal', undefined, 'no-answer'],
    ['the answer is no', false, 'no-answer'],
    ['the answer is yes', true, 'refused'],
  ])('it is made only after a yes: %s', async (_, answer, outcome) => {
    const world = newWorld()
    setFailures(world, BATCH.name, EU, 4)
    const { logins } = await world.run(async (family) => {
      if (answer !== undefined) family.io.askYesNo = async () => answer
      return verifyUser(await openClones(family), {
        user: BATCH,
        password: world.sourceOf(OTHER_PASSWORD),
      })
    })
    expect(logins.map((login) => login.outcome)).toEqual(['refused', 'refused', outcome, 'refused'])
    expect(accepts(world, FIRST_PASSWORD, EU)).toBe(!answer)
  })

  test("an admin's second typo isn't sent if the first has left only one try", async () => {
    const world = newWorld()
    setFailures(world, ADMIN, US, 3)
    world.typed.push(new Secret('TEST-mistyped-1'), new Secret('TEST-mistyped-2'))
    const error = await errorOf(
      runSetPassword(world, { adminPasswords: [{ clusterId: null, source: PROMPT_SOURCE }] }),
    )
    expect(error.code).toBe('APPROVAL_NEEDED')
    expect(world.hsms.accept(ADMIN, ADMIN_PASSWORD)).toBe(true)
  })
})

function setFailures(world: World, name: string, place: string, failures: number): void {
  for (const { hsm } of world.hsms.in(place))
    Object.assign(hsm.findByName(name) ?? {}, { failures })
}

/** Returns a world whose HSMs also have `BATCH`, a user who isn't the family's. */
function newWorld(layout: Layout = {}): World {
  const users = [USER, BATCH.name] as const
  return new World({ utility: 'cmu', users, settings: { users: [FAMILY_USER] }, ...layout })
}

function verify(world: World, password: Secret, user: SetPasswordRequest['user'] = BATCH) {
  return world.run(async (family) =>
    verifyUser(await openClones(family), { user, password: world.sourceOf(password) }),
  )
}

function runSetPassword(
  world: World,
  request: Partial<SetPasswordRequest> = {},
  skip: string[] = [],
) {
  const defaults = {
    user: BATCH,
    password: world.sourceOf(OTHER_PASSWORD),
    confirm: async () => true,
  }
  return world.run(async (family) =>
    setPassword(await openClones(family, { skip: skipping(...skip) }), { ...defaults, ...request }),
  )
}

function accepts(world: World, password: Secret, place?: string): boolean {
  return world.hsms.accept(BATCH.name, password, place)
}
