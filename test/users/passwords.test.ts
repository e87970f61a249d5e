import { describe, expect, test } from '@jest/globals'
import { renderSteps } from '../../src/cli/views/step.js'
import { renderPasswordPlan, renderPasswordResult } from '../../src/cli/views/user-change.js'
import { renderVerification } from '../../src/cli/views/users.js'
import { catchExpected } from '../../src/core/errors/errors.js'
import { Secret } from '../../src/core/text/secret.js'
import { PROMPT } from '../../src/family/settings/password-source.js'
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
const OWN_USER = { type: 'CU', name: USER } as const
const OTHER = new Secret('TEST-other-1')

describe('users verify', () => {
  test('each HSM gets one line, and at most one login', async () => {
    const world = newWorld({ clusters: [{ region: US, hsms: 5 }] })
    const [, refusing = '', locked, lacking, unreachable = ''] = world.hsms
      .in(US)
      .map(({ hsmId }) => hsmId)
    world.hsms.setPassword(BATCH.name, OTHER, refusing)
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
    const { logins } = await verify(world, FIRST_PASSWORD, OWN_USER)
    expect(logins.map(({ outcome }) => outcome)).toEqual(Array(4).fill('accepted'))
  })

  test.each([
    ['was changed by hand', OTHER, undefined, 'repair payments --current-password prompt'],
    ['one Region refuses', FIRST_PASSWORD, EU, 'check payments'],
    ['no HSM accepts', FIRST_PASSWORD, undefined, 'check payments'],
  ])("for a family's password that %s, the step is the family's", async (_, typed, place, step) => {
    const world = newWorld()
    await world.change('repair')
    world.hsms.setPassword(USER, OTHER, place)
    const { next } = await verify(world, typed, OWN_USER)
    expect(commandsIn(next)).toEqual([`lockstep ${step}`])
  })

  test('a previous password that was put back by hand leads to check', async () => {
    const world = newWorld()
    await world.change('rotate')
    world.hsms.setPassword(USER, FIRST_PASSWORD)
    const { next } = await verify(world, FIRST_PASSWORD, OWN_USER)
    expect([world.works(US), ...commandsIn(next)]).toEqual([false, 'lockstep check payments'])
  })

  test("the inactive user's password that was set by hand leads to no command", async () => {
    const world = new World({ alternate: true })
    await world.change('rotate')
    world.hsms.setPassword(USER, OTHER)
    const { next } = await verify(world, OTHER, OWN_USER)
    expect([world.works(US), stepText(next)]).toEqual([
      true,
      expect.stringContaining('only a rotation'),
    ])
  })

  test("a family's user who is locked everywhere leads to a repair", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    await world.change('repair')
    world.hsms.lock(USER)
    const { next } = await verify(world, FIRST_PASSWORD, OWN_USER)
    expect(commandsIn(next).at(-1)).toBe('lockstep repair payments')
    await world.change('repair')
    expect(world.works(US)).toBe(true)
  })

  test("an admin's name needs no role", async () => {
    const { user } = await verify(newWorld(), ADMIN_PASSWORD, { type: 'CU', name: ADMIN })
    expect(user).toBe(`CO:${ADMIN}`)
  })

  test("a failed login that doesn't mention the password is quoted, and leads to no write", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli', switches: { errorTexts: 'nonsense' } })
    world.hsms.setPassword(BATCH.name, OTHER, EU)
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

describe('users set-password', () => {
  test("it writes once to each HSM, logs in only afterward, and doesn't create the user", async () => {
    const world = newWorld()
    world.hsms.lock(BATCH.name, US)
    world.hsms.deleteUser(BATCH.name, AP)
    const result = await set(world)
    const names = world.calls.matching({ user: BATCH.name }).map(({ name }) => name)
    expect(names.join()).toBe(Array(3).fill('setPassword,login').join())
    expect([US, EU, AP].map((region) => accepts(world, OTHER, region))).toEqual([true, true, false])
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
    const { outcome, next } = await set(world, {}, [EU])
    expect([outcome, commandsIn(next)]).toEqual([
      'partial',
      ['lockstep users set-password payments --user app_batch'],
    ])
    expect([accepts(world, OTHER, AP), accepts(world, FIRST_PASSWORD, EU)]).toEqual([true, true])
  })

  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)("with %s, writes that a logged-in application blocks don't lock the user", async (utility) => {
    const world = newWorld({ utility })
    world.applications.start(US, [{ user: BATCH, password: FIRST_PASSWORD }])
    for (let tries = 0; tries < 5; tries++)
      expect((await set(world)).error?.code).toBe('USER_LOGGED_IN')
    expect(world.calls.matching({ name: 'login', user: BATCH.name })).toEqual([])
    expect(accepts(world, FIRST_PASSWORD)).toBe(true)
  })

  test("an application on one HSM doesn't stop an unlock of its cluster's other HSM", async () => {
    const world = newWorld({ utility: 'cloudhsm-cli' })
    world.hsms.lock(BATCH.name, 'hsm-aaaaaaaaaab')
    world.applications.startStray(US, [{ user: BATCH, password: FIRST_PASSWORD }])
    const { outcome } = await set(world, { password: world.sourceOf(FIRST_PASSWORD), to: [US] })
    expect([outcome, accepts(world, FIRST_PASSWORD)]).toEqual(['done', true])
  })

  test("for a family's admin, the plan says that admin-password must follow", async () => {
    const world = newWorld({
      secondAdmin: 'existing',
      settings: { users: [OWN_USER], adminState: undefined, secondAdmin: undefined },
    })
    const admin = { type: 'CO', name: SECOND_ADMIN } as const
    const { plan } = await set(world, {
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
  ] as const)('after the fault %s, the HSM is only called %s, and no more is sent', async (fault, known) => {
    const world = newWorld()
    world.calls.at({ name: 'setPassword', region: EU }, fault)
    const { outcome, sent, next } = await set(world)
    expect([outcome, ...Object.values(sent)]).toEqual(['partial', 'verified', 'verified', known])
    expect(accepts(world, FIRST_PASSWORD, AP)).toBe(true)
    expect(stepText(next)).toMatch(/--to hsm-b\w+,hsm-c\w+\.$/)
  })

  test("a reported success doesn't count if the login is refused", async () => {
    const world = newWorld()
    world.calls.onArrived = () => world.hsms.setPassword(BATCH.name, FIRST_PASSWORD)
    const { error, sent } = await set(world)
    expect([error?.code, ...Object.values(sent)]).toEqual(['LOGIN_REFUSED', 'unknown'])
  })

  test.each([
    false,
    true,
  ])("after a typo in the admin's password, only that is asked for again (admin-state: %s)", async (secondAdmin) => {
    const world = newWorld({ secondAdmin })
    world.typed.push(OTHER, new Secret('TEST-mistyped'), ADMIN_PASSWORD)
    await set(world, { password: PROMPT, adminPasswords: [{ clusterId: null, source: PROMPT }] })
    expect(accepts(world, OTHER)).toBe(true)
  })

  test.each<[string, SetPasswordRequest['user'], string]>([
    ["a user whose password the family's secret has", OWN_USER, 'USER_NOT_ROTATABLE'],
    ['the acting admin', { type: 'CO', name: ADMIN }, 'USER_NOT_ROTATABLE'],
    ["AWS's own user", { type: 'AU', name: 'app_user' }, 'USER_NOT_ROTATABLE'],
    ['a user who has MFA', BATCH, 'USER_NOT_ROTATABLE'],
    ['a mistyped user', { type: 'CU', name: 'app_bach' }, 'USER_NOT_FOUND'],
  ])('%s is refused before any login', async (_, user, code) => {
    const world = newWorld({
      clusters: [{ region: US, hsms: 1, users: [{ ...BATCH, twoFactor: true }] }],
    })
    expect((await errorOf(set(world, { user }))).code).toBe(code)
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })
})

describe.each([
  'cmu',
  'cloudhsm-cli',
] as const)('two passwords for one user, with %s', (utility) => {
  const password = { kind: 'secretsmanager', value: 'batch' } as const

  /** The secret `batch` has another password in `EU`, where the HSM doesn't have that yet. */
  function withSecrets(): World {
    const world = newWorld({ utility })
    for (const region of [US, EU, AP]) {
      const SecretString = (region === EU ? OTHER : FIRST_PASSWORD).reveal()
      world.cloud.send(region, 'CreateSecret', { Name: 'batch', SecretString })
    }
    return world
  }

  test.each([undefined, false, true])('--to makes them only after a yes (%s)', async (answer) => {
    const world = newWorld({ utility })
    world.hsms.lock(BATCH.name, US)
    const ending = catchExpected(set(world, { to: [EU] }))
    if (answer !== undefined)
      Object.assign(world.processes[0] ?? {}, { askYesNo: async () => answer })
    expect(await ending).toMatchObject(answer ? { outcome: 'done' } : { code: 'APPROVAL_NEEDED' })
    expect(accepts(world, OTHER, EU)).toBe(answer === true)
    expect(world.calls.matching({ name: 'login', user: BATCH.name, region: AP })).toHaveLength(1)
  })

  test("HSMs that --to leaves out don't stop an unlock by being down", async () => {
    const world = newWorld({ utility })
    for (const region of [US, AP]) world.hsms.setReachable(region, false)
    await set(world, { to: [EU] })
    expect(accepts(world, OTHER, EU)).toBe(true)
  })

  test.each([
    [[EU]],
    [undefined],
  ])("each Region gets its own secret's value (--to %s)", async (to) => {
    const world = withSecrets()
    await set(world, { password, to })
    expect([accepts(world, OTHER, EU), accepts(world, FIRST_PASSWORD, US)]).toEqual([true, true])
  })

  test("users verify tries each Region's own secret, and its only step sets that", async () => {
    const { next } = await withSecrets().run(async (family) =>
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
  expect((await errorOf(set(world, { to: [EU] }))).code).toBe('APPROVAL_NEEDED')
})

test('with CMU, the password of --to is tried on an HSM of the same cluster', async () => {
  const world = newWorld({ clusters: [US, EU].map((region) => ({ region, hsms: 2 })) })
  world.hsms.setPassword(BATCH.name, OTHER, US)
  const to = [world.hsms.in(EU)[0]?.hsmId ?? '']
  expect((await errorOf(set(world, { to }))).code).toBe('APPROVAL_NEEDED')
})

test.each([
  [[ADMIN_PASSWORD]],
  [[OTHER, ADMIN_PASSWORD]],
])("no user gets the admin's password, also after a typo in it (%#)", async (typed) => {
  const world = newWorld()
  world.typed.push(ADMIN_PASSWORD, ...typed)
  const { code } = await errorOf(
    set(world, { password: PROMPT, adminPasswords: [{ clusterId: null, source: PROMPT }] }),
  )
  expect([code, accepts(world, FIRST_PASSWORD)]).toEqual(['PASSWORD_UNUSABLE', true])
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
      return verifyUser(await openClones(family), { user: BATCH, password: world.sourceOf(OTHER) })
    })
    expect(logins.map((login) => login.outcome)).toEqual(['refused', 'refused', outcome, 'refused'])
    expect(accepts(world, FIRST_PASSWORD, EU)).toBe(!answer)
  })

  test("an admin's second typo isn't sent if the first has left only one try", async () => {
    const world = newWorld()
    setFailures(world, ADMIN, US, 3)
    world.typed.push(new Secret('TEST-mistyped-1'), new Secret('TEST-mistyped-2'))
    const error = await errorOf(
      set(world, { adminPasswords: [{ clusterId: null, source: PROMPT }] }),
    )
    expect([error.code, world.hsms.accept(ADMIN, ADMIN_PASSWORD)]).toEqual([
      'APPROVAL_NEEDED',
      true,
    ])
  })
})

function setFailures(world: World, name: string, place: string, failures: number): void {
  for (const { hsm } of world.hsms.in(place))
    Object.assign(hsm.findByName(name) ?? {}, { failures })
}

/** The HSMs also have `BATCH`, which isn't the family's. */
function newWorld(layout: Layout = {}): World {
  const users = [USER, BATCH.name] as const
  return new World({ utility: 'cmu', users, settings: { users: [OWN_USER] }, ...layout })
}

function verify(world: World, password: Secret, user: SetPasswordRequest['user'] = BATCH) {
  return world.run(async (family) =>
    verifyUser(await openClones(family), { user, password: world.sourceOf(password) }),
  )
}

function set(world: World, request: Partial<SetPasswordRequest> = {}, skip: string[] = []) {
  const usual = { user: BATCH, password: world.sourceOf(OTHER), confirm: async () => true }
  return world.run(async (family) =>
    setPassword(await openClones(family, { skip: skipping(...skip) }), { ...usual, ...request }),
  )
}

function accepts(world: World, password: Secret, place?: string): boolean {
  return world.hsms.accept(BATCH.name, password, place)
}
